"""Breakages of what the core decides and vets, each caught by a test of the pure core."""

from __future__ import annotations

from tests.mutants.mutant import mutant

VETTING, PROOF = "eco/core/vetting.py", "eco/core/proof.py"
RESEEDING, SURVIVORS = "eco/core/reseeding.py", "eco/core/survivors.py"
MEMBERSHIP, MEMORY = "eco/core/membership.py", "eco/core/memory.py"

LIVES = "tests/core/test_traces.py::test_"
ENDS = "tests/core/test_recovery_traces.py::test_"
WRONG_STEPS = "tests/core/test_vetting.py::test_a_wrong_step_is_refused_by_its_rule"
PROOFS = "tests/core/test_proof.py::test_"
WRONG_CLAIMS = f"{PROOFS}a_wrong_step_is_refused_by_its_rule"
SOURCES = "tests/core/test_recovery_sources.py::test_"

FACTS = (
    mutant(
        "who is not heard of is gone",
        "eco/core/view/evidence.py",
        "if report is None and self.gone(voter):",
        "if report is None:",
        f"{ENDS}who_survives_of_the_last_recorded_voters_does_not_claim_while_a_planned_set_may_live",
    ),
    mutant(
        "a deleted claim proves that its volume is lost",
        "eco/core/view/instances.py",
        "if self.deleted(voter) and (self.presence(voter.name) is None or voter.medium is Medium.EPHEMERAL):",
        "if self.deleted(voter):",
        "tests/core/test_deleted_volumes.py::test_a_claim_may_be_made_anew_on_the_volume_of_then",
    ),
    mutant(
        "who is not on my list is off everybody's",
        "eco/core/view/instances.py",
        "if not self.wanted or name in self.wanted:",
        "if True:",
        f"{LIVES}a_leader_with_yesterdays_list_removes_nobody_whom_others_have_on_theirs",
    ),
    mutant(
        "a provider's word counts against an etcd that answers",
        "eco/core/view/evidence.py",
        "if self._answers(voter):",
        "if self._answers(voter) and not self.gone(voter):",
        f"{LIVES}a_provider_that_calls_a_living_voter_gone_is_not_believed_for_one_unanswered_look",
    ),
    mutant(
        "whoever answers is healthy, whichever leader it follows",
        "eco/core/view/serving.py",
        "if s.leader and s.leader == cluster.mine.leader}",
        "}",
        f"{LIVES}a_member_that_follows_another_leader_counts_for_no_quorum",
    ),
    mutant(
        "a node moves to a registry that no member of its cluster belongs to",
        "eco/core/view/facts.py",
        "return len(ours) == 1 and any(",
        "return len(ours) == 1 or any(",
        "tests/core/test_apart.py::test_nobody_moves_to_a_registry_that_no_member_of_its_cluster_belongs_to",
    ),
    mutant(
        "a cluster is registered again in a store that is not shared",
        VETTING,
        "if view.elsewhere and not _wanted_back(step, view):",
        "if False:",
        "tests/core/test_apart.py::test_a_cluster_that_a_peer_has_registered_elsewhere_is_not_registered_again",
    ),
    mutant(
        "a newer generation that only a peer knows of does not count",
        "eco/core/view/generations.py",
        "known += [r.generation for r in self.reports.values() if ours and r.registry_id == ours]",
        "",
        f"{LIVES}a_machine_that_was_off_for_months_does_not_start_its_old_generation",
    ),
    mutant(
        "a burnt number is claimed again",
        "eco/core/view/generations.py",
        "return 1 + max(charter.number for charter in self.registry.charters)",
        "return 1 + (self.charter.number if self.charter else 0)",
        f"{ENDS}who_was_frozen_for_a_burnt_number_is_not_frozen_for_the_next",
    ),
    mutant(
        "learners count for a quorum",
        "eco/core/view/serving.py",
        "return tuple(m for m in self.cluster.members if not m.is_learner) if self.cluster else ()",
        "return self.cluster.members if self.cluster else ()",
        f"{LIVES}the_roster_is_written_before_the_learner_is_promoted",
    ),
    mutant(
        "half of the voters are a quorum",
        "eco/core/quorum.py",
        "return voters // 2 + 1",
        "return (voters + 1) // 2",
        f"{ENDS}one_broken_voter_set_is_enough_to_freeze_and_none_may_be_open_to_claim",
    ),
    mutant(
        "patience that went by unwatched counts",
        MEMORY,
        "if memory.looked is None or now - memory.looked <= PAUSE:",
        "if True:",
        f"{ENDS}a_founding_planned_before_a_long_pause_is_not_finished_after_it",
    ),
)

CHOICES = (
    mutant(
        "a learner in the middle of a big snapshot is removed",
        MEMORY,
        "report.progress if report is not None and report.member_id == learner.id else 0,",
        "0,",
        f"{LIVES}a_learner_in_the_middle_of_a_big_snapshot_is_not_removed",
    ),
    mutant(
        "a learner that has caught up is removed",
        MEMORY,
        "if earlier is not None and reached <= earlier[0] and not close",
        "if earlier is not None and reached <= earlier[0]",
        f"{LIVES}a_learner_that_has_caught_up_is_not_removed_for_one_unanswered_look",
    ),
    mutant(
        "a learner is promoted however far it is behind",
        MEMBERSHIP,
        "if lag > policy.learner_lag * (4 if written else 1) or not",
        "if not",
        f"{LIVES}a_planned_change_that_nobody_wants_any_more_is_written_off",
    ),
    mutant(
        "a silent voter is removed though nobody waits to replace it",
        MEMBERSHIP,
        " and (view.waiting or view.surplus(view.record_of(member))):",
        ":",
        f"{LIVES}a_late_voter_is_not_taken_for_a_wiped_one",
    ),
    mutant(
        "a leader that stops does not hand over",
        "eco/core/stopping.py",
        'return MoveLeader(heir.id, view.name_of(heir), "told to stop: hand leadership over first")',
        'return Stop("told to stop", then_exit=True)',
        f"{LIVES}a_leader_hands_over_to_one_that_stays_before_it_stops",
    ),
    mutant(
        "a snapshot is as good as a log that reaches further",
        SURVIVORS,
        "return snapshot if beyond(snapshot, log) else log",
        "return snapshot",
        f"{ENDS}an_entry_behind_the_commit_and_behind_every_snapshot_is_kept",
    ),
    mutant(
        "the longest log wins, whoever followed it",
        SURVIVORS,
        "terms = last_entry(one)[1] > 0 < last_entry(other)[1]",
        "terms = False",
        f"{SOURCES}a_log_that_ends_in_what_nobody_followed_is_no_match_for_a_later_terms_snapshot",
    ),
    mutant(
        "a log counts with what it promised, whatever came of it",
        SURVIVORS,
        "if side is not None and restored is not None and restored.dropped and restored.number == number:",
        "if False:",
        f"{SOURCES}what_a_log_did_not_give_is_looked_for_elsewhere",
    ),
    mutant(
        "a member that is sent much is restarted over it",
        "eco/core/memory.py",
        "if idle and view.progress > memory.reached else idle_since",
        "if False else idle_since",
        "tests/core/test_slow_members.py::test_a_voter_that_is_sent_a_large_database_is_left_to_it",
    ),
    mutant(
        "a damaged log hides the database beside it",
        "eco/etcd/salvage.py",
        "applied if ends else (0, 0)",
        "(0, 0)",
        "tests/etcd/test_datadir_recovery.py::test_a_damaged_logs_data_reaches_as_far_as_its_database",
    ),
    mutant(
        "what the second look saw is forgotten",
        "eco/agent/loop.py",
        "self.memory = again.memory",
        "_ = again.memory",
        "tests/agent/test_agent_loop.py::test_a_member_that_is_healthy_again_is_not_removed_by_an_agent_that_was_paused",
    ),
    mutant(
        "a damaged log proves that nothing is missing",
        SURVIVORS,
        "        and not s.damage\n",
        "",
        WRONG_CLAIMS,
    ),
    mutant(
        "what may be lost is not said",
        RESEEDING,
        "if not side.bump and not restored.dropped:",
        "if True:",
        f"{ENDS}what_of_the_tail_could_not_be_kept_is_said_in_the_charter",
    ),
    mutant(
        "the last snapshots expire",
        "eco/core/retention.py",
        "kept = {snapshot.key for snapshot in ours[-max(policy.keep, 1) :]}",
        "kept = set()",
        "tests/core/test_retention.py::test_an_idle_cluster_keeps_its_last_snapshots_whatever_their_age",
    ),
)

REFUSALS = (
    mutant("a learner's address is updated", VETTING, 'if mine.is_learner else ""', 'if False else ""', WRONG_STEPS),
    mutant(
        "voters are changed two at a time",
        VETTING,
        "if len(now ^ then) > 1 or len(then) != len(step.voters):",
        "if False:",
        WRONG_STEPS,
    ),
    mutant(
        "a change of voters may leave no quorum",
        VETTING,
        "if not has_quorum(after, view.healthy):",
        "if False:",
        WRONG_STEPS,
    ),
    mutant(
        "an etcd that serves is stopped",
        VETTING,
        'if view.serving:\n        return "I9',
        'if False:\n        return "I9',
        WRONG_STEPS,
    ),
    mutant(
        "an etcd without which there is no quorum is restarted",
        VETTING,
        "if not has_quorum([m.id for m in view.voters], view.healthy - view.stumbling - {view.my_id}):",
        "if False:",
        WRONG_STEPS,
    ),
    mutant(
        "data is set aside before the join was accepted",
        VETTING,
        "if not accepted or join is None or join.member_id not in {m.id for m in view.learners}:",
        "if False:",
        WRONG_STEPS,
    ),
    mutant(
        "data of another cluster is started",
        VETTING,
        "if stamp.cluster and stamp.cluster != view.o.cluster:",
        "if False:",
        WRONG_STEPS,
    ),
    mutant(
        "an etcd port that was not probed is free",
        PROOF,
        "if any(not isinstance(p, Known) or p.value for",
        "if any(isinstance(p, Known) and p.value for",
        WRONG_STEPS,
    ),
    mutant(
        "an ordinary election freezes the survivors",
        PROOF,
        "    if leaderless < policy.leaderless:",
        "    if False:",
        f"{PROOFS}nothing_is_done_in_what_may_be_an_ordinary_election",
    ),
    mutant(
        "a generation is founded beside an etcd that runs on data said to be lost",
        PROOF,
        "if any(view.evidence(v) in spoken and v.name not in silent for v in everyone):",
        "if False:",
        WRONG_CLAIMS,
    ),
    mutant(
        "a recovery takes the place of the disk that it awaits",
        PROOF,
        "is Evidence.UNKNOWN and v.name != view.o.me for v in free)",
        "is Evidence.UNKNOWN for v in free)",
        f"{PROOFS}an_available_recovery_does_not_go_on_without_the_disk_that_would_hide_it_when_it_comes",
    ),
    mutant(
        "a registry that was rolled back is believed",
        PROOF,
        "newer = view.charter.number < view.newest or generation_told(view) >= view.next_number",
        "newer = False",
        WRONG_CLAIMS,
    ),
    mutant(
        "a provider's word is enough to claim at once",
        PROOF,
        "if alone and watched < policy.alive_watch:",
        "if False:",
        f"{PROOFS}the_word_of_a_provider_counts_after_the_registry_was_watched_unless_a_disk_speaks",
    ),
    mutant(
        "revisions are not raised after a loss",
        PROOF,
        'return "" if side.bump or proven else',
        'return "" if True else',
        WRONG_CLAIMS,
    ),
)

CORE = (*FACTS, *CHOICES, *REFUSALS)
