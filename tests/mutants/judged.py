"""I7 and I12 broken, as the judge of the stage has to notice."""

from __future__ import annotations

from tests.mutants.mutant import Edit, Mutant, mutant

STORIES = "tests/sim/test_upkeep_on_stage.py::test_"
STRANGER = f"{STORIES}a_stranger_gets_nothing_done_and_costs_little"
UNHASHED = Edit("eco/snapshots/trailer.py", "if told and self._digest.digest() != told:", "if False:")

JUDGED = (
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
