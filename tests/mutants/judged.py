"""Backups, upkeep and the status port broken, as the judge of the stage has to notice."""

from __future__ import annotations

from tests.mutants.mutant import Edit, Mutant, mutant

STORIES = "tests/sim/test_upkeep_on_stage.py::test_"
STRANGER = f"{STORIES}a_stranger_gets_nothing_done_and_costs_little"
HEALS = "tests/sim/test_chaos.py::test_a_play_that_heals_ends_alike_and_backed_up"
UNHASHED = Edit("eco/snapshots/trailer.py", "if told and self._digest.digest() != told:", "if False:")

JUDGED = (
    mutant("I10: nobody compares", "eco/agent/upkeep.py", "self._comparing.seen(o)", "pass", f"{HEALS}[alter]"),
    mutant(
        "I10: nobody backs up",
        "eco/agent/backup.py",
        "if not receipt and not self.schedule.on:",
        "if True:",
        f"{HEALS}[garble]",
    ),
    mutant(
        "I6: every snapshot expires",
        "eco/agent/backup.py",
        "in self._expired():",
        "in self._listed.snapshots:",
        f"{HEALS}[garble]",
    ),
    mutant(
        "I7: a manifest says more",
        "eco/snapshots/writing.py",
        "_database.revision,",
        "_database.revision + 1,",
        f"{HEALS}[garble]",
    ),
    mutant(
        "I2: less is told than is lost",
        "eco/core/reseeding.py",
        "restored.revision, says",
        "restored.revision + 1, says",
        f"{STORIES}a_snapshot_with_one_wrong_bit_is_not_restored",
    ),
    Mutant(
        "I7: what etcd sends is stored unseen",
        (UNHASHED,),
        (f"{STORIES}a_snapshot_that_is_garbled_on_its_way_is_not_stored",),
    ),
    Mutant(
        "I7: what the store sends is restored unseen",
        (UNHASHED, Edit("eco/snapshots/reading.py", "if found != said:", "if False:")),
        (f"{STORIES}a_snapshot_with_one_wrong_bit_is_not_restored",),
    ),
    mutant(
        "I12: the token counts from afar", "eco/status/callers.py", "request.here and self._has", "self._has", STRANGER
    ),
    mutant("I12: strangers read in spite of TLS", "eco/status/callers.py", "None if self.tls else ", "", STRANGER),
    mutant(
        "I12: anybody wakes the loop at will", "eco/agent/loop.py", "len(self._asked) < HEARD_MOST", "True", STRANGER
    ),
)
