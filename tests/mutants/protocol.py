"""Breakages of how steps are taken and of what lies in the registry and on the disk."""

from __future__ import annotations

from tests.mutants.mutant import mutant

CLAIMING, LOOP, ACT = "eco/agent/claiming.py", "eco/agent/loop.py", "eco/agent/act.py"
REGISTRY, DATADIR = "eco/registry/__init__.py", "eco/etcd/datadir.py"

CLAIMS = "tests/agent/test_agent_claiming.py::test_"
ACTS = "tests/agent/test_agent_act.py::test_"
TURNS = "tests/agent/test_agent_loop.py::test_"
FOUNDINGS = "tests/registry/test_founding.py::test_"

PROTOCOL = (
    mutant(
        "who comes second to a number believes to have founded it",
        REGISTRY,
        "        if is_mine:\n",
        "        if is_mine or True:\n",
        f"{FOUNDINGS}the_loser_of_a_number_is_given_the_winners_charter",
    ),
    mutant(
        "a create without an answer has won",
        REGISTRY,
        "        except Unavailable as lost:\n",
        "        except Unavailable as lost:\n            return record\n",
        f"{FOUNDINGS}a_lost_reply_to_a_create_that_lost_is_no_victory",
    ),
    mutant(
        "a hole among the charters is looked over",
        REGISTRY,
        "if hole := _hole(_founded(charters), (charter.number for charter in charters)):",
        "if hole := None:",
        "tests/registry/test_registry_records.py::test_a_hole_that_may_hide_a_founding_is_not_looked_over",
    ),
    mutant(
        "a stale report is trusted",
        "eco/status/peers.py",
        "if _age(response) > STALE:",
        "if False:",
        "tests/status/test_status_peers.py::test_a_page_of_an_agent_that_does_not_look_any_more_is_no_report",
    ),
    mutant(
        "whoever has a certificate may speak for a node",
        "eco/status/callers.py",
        "return identity(certificate) == Identity(cluster, Role.NODE, node)",
        "return identity(certificate) is not None",
        "tests/status/test_status_callers.py::test_a_report_forged_or_sent_again_by_another_holder_of_a_certificate_is_corrupt",
    ),
    mutant(
        "data is pledged before etcd has ended",
        CLAIMING,
        "await self.world.child.stop(BRIEF)",
        'self.world.data.stamp("early", replace(stamp, pledge=Pledge(2))) or await self.world.child.stop(BRIEF)',
        f"{CLAIMS}who_cannot_stop_etcd_pledges_nothing",
    ),
    mutant(
        "a generation begins where the one before may have been",
        CLAIMING,
        "highest_revision(view, step.number, BUMP)",
        "highest_revision(view)",
        f"{CLAIMS}a_generation_has_a_span_of_revisions_that_no_other_can_have_reached",
    ),
    mutant(
        "a pledge is cleared on a time-out",
        CLAIMING,
        'raise Refused(f"the registry has no charter {step.number}: nothing of it is forgotten")',
        "return str(self.world.data.discard(replace(stamp, pledge=None)))",
        f"{CLAIMS}nothing_is_released_without_a_charter_that_was_read",
    ),
    mutant(
        "whoever asks for it has pledged data started",
        ACT,
        "if stamp.pledge is not None and not joins:",
        "if False:",
        f"{CLAIMS}pledged_data_is_not_started",
    ),
    mutant(
        "etcd is executed before the stamp says that it was",
        ACT,
        "            volume=view.my_volume or disk.stamp.volume,\n            started=True,",
        "            volume=view.my_volume or disk.stamp.volume,\n            started=False,",
        f"{ACTS}the_stamp_says_started_before_etcd_is_first_executed",
    ),
    mutant(
        "what cannot be undone is done at the first look",
        LOOP,
        "if isinstance(decision.step, IRREVERSIBLE):",
        "if False:",
        f"{TURNS}what_cannot_be_undone_is_looked_at_again_and_dropped_when_it_is_not_so_any_more",
    ),
    mutant(
        "a paused agent finishes its old thought",
        LOOP,
        "if age > PLAN_AGE:",
        "if False:",
        f"{TURNS}a_plan_that_grew_old_before_its_act_is_dropped_and_made_anew",
    ),
    mutant(
        "old data is deleted before its replacement serves",
        DATADIR,
        'self._durable.rename(f"{label}.member", self._member, aside / "member")',
        'self._durable.remove_tree(f"{label}.member", self._member)',
        "tests/etcd/test_datadir_recovery.py::test_the_swap_puts_the_new_data_in_and_keeps_the_old",
    ),
    mutant(
        "a snapshot's data is deleted before its manifest",
        "eco/snapshots/archive.py",
        "await self._store.delete(self._at(naming.manifest_key(snapshot.key)))",
        "await self._store.delete(self._at(snapshot.key))",
        "tests/snapshots/test_looking.py::test_the_manifest_goes_before_the_data",
    ),
    mutant(
        "a snapshot whose key is missing counts as corrupt, and an older one is restored",
        "eco/snapshots/keys.py",
        'raise Unavailable(f"this snapshot is encrypted',
        'raise Corrupt(f"this snapshot is encrypted',
        "tests/snapshots/test_encrypted.py::test_no_older_snapshot_takes_the_place_of_one_whose_key_is_missing",
    ),
    mutant(
        "an encrypted snapshot that was cut off between two chunks opens",
        "eco/snapshots/sealing.py",
        'self._number.to_bytes(11, "big") + bytes([last])',
        'self._number.to_bytes(12, "big")',
        "tests/snapshots/test_sealing.py::test_what_ends_between_two_chunks_is_not_whole",
    ),
)
