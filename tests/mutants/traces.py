"""The rules of the traces (docs/design.md, section 13), each switched off: then its story on the stage ends badly.

A rule that the vetting asks for once more takes an edit there, too, and what an act refuses to do a third: what is
played is what would become of the data if none of them held.
"""

from __future__ import annotations

from tests.mutants.found import NEVER_SERVED
from tests.mutants.mutant import Edit, Mutant, mutant

VETTING, PROOF = "eco/core/vetting.py", "eco/core/proof.py"
CLAIMS, RESEEDING, SURVIVORS = "eco/core/claims.py", "eco/core/reseeding.py", "eco/core/survivors.py"
BREACHES, OUTSIDERS = "eco/core/breaches.py", "eco/core/outsiders.py"
SEEDING, MEMBERSHIP, SITUATION = "eco/core/seeding.py", "eco/core/membership.py", "eco/core/situation.py"
CLAIMING, REGISTRY, MEMORY = "eco/agent/claiming.py", "eco/registry/__init__.py", "eco/core/memory.py"

BIRTHS = "tests/sim/test_traces_of_births.py::test_"
MEMBERS = "tests/sim/test_traces_of_members.py::test_"
RECOVERIES = "tests/sim/test_traces_of_recoveries.py::test_"
RESTORED = "tests/sim/test_restored_stores.py::test_"
REVERTS = "tests/sim/test_reverts_and_more.py::test_"
TIMES = "tests/sim/test_other_times.py::test_"
REACHED = "tests/sim/test_who_had_come_how_far.py::test_"
DRAWN = "tests/sim/test_drawn_images.py::test_"
IMAGES = "tests/sim/test_two_images.py::test_"
SET_BACK = "tests/sim/test_set_back.py::test_"
BY_HAND = "tests/sim/test_restored_by_hand.py::test_"

TRUSTED = (
    Edit(CLAIMS, "silent = unvouched(view, memory)", "silent = []"),
    Edit(PROOF, "unheard = unvouched(view, memory)", "unheard = []"),
)
"""Who is silent holds no newer generation: a rule of later, which catches some of what follows, too."""

TRACES = (
    Mutant(
        "1, 2: the founders are the voters for ever, whatever the rosters say",
        (
            Edit("eco/core/view/rosters.py", "base = confirmed[-1] if confirmed else (", "base = ("),
            Edit(
                "eco/core/view/rosters.py",
                "for voters in (base, *(r.voters for r in self.pending)) if voters)",
                "for voters in (base,) if voters)",
            ),
            Edit(CLAIMS, "        or _removed(view, memory, policy)\n", ""),  # it would take today's voters for removed
            *TRUSTED,
        ),
        (
            f"{RECOVERIES}a_machine_that_was_off_for_months_does_not_found_over_its_successors_trace01",
            f"{MEMBERS}a_survivor_of_the_first_three_does_not_found_what_the_later_two_may_continue_trace02",
        ),
    ),
    Mutant(
        "2: voters are changed, and the roster is not written first",
        (
            Edit(
                MEMBERSHIP,
                '    return WriteRoster(view.charter.number, seq, then, f"before',
                '    return change.step or WriteRoster(view.charter.number, seq, then, f"before',
            ),
            Edit(
                VETTING, "if not view.pending or {v.member_id for v in view.pending[-1].voters} != after:", "if False:"
            ),
        ),
        (f"{MEMBERS}a_survivor_of_the_first_three_does_not_found_what_the_later_two_may_continue_trace02",),
    ),
    Mutant(
        "3: whose registry it is does not matter",
        (
            Edit(
                "eco/core/view/generations.py",
                "and self.registry.is_foreign_to(",
                "and False and self.registry.is_foreign_to(",
            ),
            Edit(REGISTRY, "if theirs and owner != theirs:", "if False:"),
        ),
        (f"{BIRTHS}staging_on_the_store_of_a_production_founds_nothing_trace03[staging]",),
    ),
    Mutant(
        "3: a leader's pulse in the registry is no veto",
        (
            Edit(
                CLAIMS,
                "if moved is not None and moved > began + policy.leaderless and view.o",
                "if False and view.o",
            ),
            Edit(
                PROOF,
                "if moved is not None and moved > began + policy.leaderless and now - moved < policy.alive_watch:",
                "if False:",
            ),
            Edit("eco/core/decision.py", "(self.leaderless_since, self.watched_since)", "(self.leaderless_since,)"),
        ),
        (f"{BIRTHS}staging_on_the_store_of_a_production_founds_nothing_trace03[]",),
    ),
    Mutant(
        "4: an empty directory is an empty disk, whichever volume it is on",
        (
            Edit(
                "eco/core/view/evidence.py",
                "return last.medium is Medium.EPHEMERAL or mine or self.deleted(last) or given_up",
                "return True",
            ),
            Edit(
                "eco/core/view/evidence.py",
                'return last.medium is Medium.EPHEMERAL or volume == last.volume != ""',
                "return True",
            ),
        ),
        (f"{RECOVERIES}volumes_that_mount_late_are_no_lost_disks_trace04",),
    ),
    Mutant(
        "5: learners do not freeze, and nobody awaits them",
        (
            Edit(
                RESEEDING,
                "if disk is None or disk.data is Data.ABSENT or not (disk.stamped or view.my_charter):",
                "if disk is None or disk.stamp.member_id not in view.recorded:",
            ),
            Edit(CLAIMS, "        or _unfrozen(view)\n", ""),
            Edit(
                PROOF,
                'return f"I1: {min(loose)} holds data that is not frozen" if loose else',
                'return "" if loose else',
            ),
        ),
        (f"{RECOVERIES}the_log_of_a_learner_counts_trace05",),
    ),
    mutant(
        "5: what was set aside is never looked at again",
        SURVIVORS,
        "sets = [*disk.aside]",
        "sets: list[DataSet] = []",
        f"{RECOVERIES}data_that_was_set_aside_counts_trace05",
    ),
    Mutant(
        "6: of the generations before the newest nobody is asked",
        (
            Edit(CLAIMS, "        or _earlier(view)\n", ""),
            Edit(PROOF, "if view.registry is None or reached >= view.newest:", "if True:"),
            *TRUSTED,
        ),
        (f"{RECOVERIES}where_a_generation_died_at_birth_the_voters_before_it_are_awaited_trace06",),
    ),
    mutant(
        "7: every voter set has to be broken before anybody freezes",
        BREACHES,
        "    for voters in view.voter_sets:\n        lost = [",
        "    for voters in view.voter_sets[-1:]:\n        lost = [",
        f"{RECOVERIES}a_voter_set_that_was_planned_and_never_came_does_not_keep_the_survivors_from_recovering_trace07",
    ),
    Mutant(
        "8: a learner is promoted while a voter is lost",
        (
            Edit(
                MEMBERSHIP,
                "for member, evidence in lost.items():",
                "for member, evidence in () if view.learners else lost.items():",
            ),
            Edit(MEMBERSHIP, "for member in view.learners if not lost else ():", "for member in view.learners:"),
            Edit(VETTING, "if view.lost & {m.id for m in view.voters}:", "if False:"),
            Edit(VETTING, "if then - now and view.lost & now:", "if False:"),
        ),
        (f"{MEMBERS}nobody_is_promoted_while_a_voter_is_lost_trace08",),
    ),
    mutant(
        "9: a pledge is a pledge, for whichever number",
        "eco/core/view/generations.py",
        "return number != 0 and (number == self.next_number or founded)",
        "return number != 0",
        f"{RECOVERIES}a_pledge_for_a_burnt_number_does_not_count_for_the_next_trace09",
    ),
    Mutant(
        "10: a log counts as read though its node may go on writing",
        (
            Edit(
                "eco/core/view/evidence.py",
                "told = report is not None and self.binds(report.frozen, report.generation)",
                "told = report is not None",
            ),
            Edit(CLAIMS, "        or _unfrozen(view)\n", ""),
            Edit(
                PROOF,
                'return f"I1: {min(loose)} holds data that is not frozen" if loose else',
                'return "" if loose else',
            ),
        ),
        (f"{RECOVERIES}a_log_that_was_read_before_its_node_froze_does_not_count_trace10",),
    ),
    mutant(
        "11: an extraction keeps what was applied (the stage's)",
        "eco/sim/ports.py",
        "log, dropped, because = files.log, None",
        "log, dropped, because = files.applied or files.log, None",
        f"{RECOVERIES}a_write_whose_commit_the_survivor_has_not_heard_of_is_kept_trace11",
    ),
    mutant(
        "11: an extraction ends with what was known to be committed",
        "eco/etcd/tail.py",
        'int(log.vote or "0", 16), index)',
        'int(log.vote or "0", 16), log.commit)',
        "tests/etcd/test_tail.py::test_one_record_makes_any_log_committed_and_removes_what_was_torn",
    ),
    mutant(
        "12: only an etcd that answers is begun from",
        SURVIVORS,
        "if (disk.data is Data.PRESENT and view.pledged) or view.spoiled:",
        "if view.mine is not None:",
        f"{RECOVERIES}a_last_survivor_that_reboots_needs_no_answer_of_its_etcd_trace12",
    ),
    Mutant(
        "13: a founder whose log is gone starts as if it had never started",
        (
            Edit(
                SITUATION,
                "if disk is None or charter is None or disk.data is not Data.ABSENT or disk.stamp.started:",
                "if disk is None or charter is None or disk.data is not Data.ABSENT:",
            ),
            Edit(VETTING, "if disk.data is not Data.ABSENT or stamp.started:", "if disk.data is not Data.ABSENT:"),
        ),
        (f"{RECOVERIES}a_member_whose_log_was_deleted_does_not_vote_with_an_empty_one_trace13",),
    ),
    Mutant(
        "14: those that report are enough for a birth",
        (
            Edit(
                SEEDING,
                "if i.presence is Presence.PRESENT and i.name not in without)",
                "if i.name in {view.o.me, *view.reports})",
            ),
            Edit(SEEDING, "    if missing > 0:", "    if missing > group.desired // 2 + 1:"),
            Edit(
                PROOF,
                "listed = {i.name for i in group.instances if i.presence is Presence.PRESENT} - without",
                "listed = {view.o.me, *view.reports}",
            ),
            Edit(PROOF, "or len(listed | without) < group.desired:", "or not listed:"),
        ),
        (f"{BIRTHS}the_new_nodes_of_an_old_cluster_join_it_and_found_no_other_trace14",),
    ),
    Mutant(
        "15: nobody reads the others' nonces back",
        (
            Edit(SEEDING, "        or _unseen_greeting(view)\n", ""),
            Edit(
                PROOF,
                'return f"I3: {unseen[0]} was not seen in this registry: it may look at another" if unseen else ""',
                'return ""',
            ),
        ),
        (f"{BIRTHS}nodes_that_do_not_share_their_store_found_nothing_until_they_do_trace15",),
    ),
    Mutant(
        "15: a cluster registers itself again in whatever empty store it sees",
        (Edit("eco/core/view/members.py", "return len(seen) < majority(len(self.voters))", "return False"),),
        (
            "tests/agent/test_agent_unmounted_store.py::test_an_empty_directory_that_the_others_do_not_see_is_no_registry",
        ),
    ),
    Mutant(
        "16: a founding that was not confirmed is another's",
        (
            Edit(
                RESEEDING,
                "return founds and side.incarnation in {v.incarnation for v in charter.founders}",
                "return False",
            ),
            Edit(RESEEDING, "if stamp.side is not None and stamp.side.number == number:", "if stamp.side is not None:"),
            Edit(
                PROOF, "if side is not None and side.number == step.number and side.incarnation in mine:", "if False:"
            ),
            Edit(
                CLAIMING,
                "if not burnt and (not mine or (side is not None and charter.token == side.token)):",
                "if False:",
            ),
        ),
        (f"{RECOVERIES}a_founding_whose_create_got_no_answer_is_known_for_ones_own_trace16",),
    ),
    mutant(
        "17: who can be spared by his own reckoning stops",
        "eco/core/stopping.py",
        "if report is not None and report.ticket == view.o.me:",
        "if report is not None and affordable(view, view.o.me):",
        f"{MEMBERS}of_two_that_are_told_to_stop_one_waits_for_the_other_trace17",
    ),
    Mutant(
        "18: a plan is never too old",
        (
            Edit("eco/agent/loop.py", "if isinstance(decision.step, IRREVERSIBLE):", "if False:"),
            Edit("eco/agent/loop.py", "if age > PLAN_AGE:", "if False:"),
            Edit("eco/agent/act.py", "async with asyncio.timeout(DEADLINE):", "async with asyncio.timeout(None):"),
        ),
        (f"{MEMBERS}an_agent_paused_for_long_does_not_finish_the_removal_that_it_had_begun_row7_trace18",),
    ),
    mutant(
        "19: who is frozen stays frozen until his number is founded",
        RESEEDING,
        "if not breach(view, frozenset(pledge.lost)) and not view.orders:",
        "if False:",
        f"{RECOVERIES}a_frozen_node_lets_go_when_what_was_lost_comes_back_trace19",
    ),
    mutant(
        "20: a side directory is nothing",
        "eco/core/view/evidence.py",
        "if report.side and report.side_incarnation == voter.incarnation:",
        "if False:",
        f"{RECOVERIES}a_generation_that_lies_beside_an_empty_disk_is_not_lost_trace20",
    ),
    Mutant(
        "21: what was made ready once is good for every number",
        (
            Edit(
                RESEEDING,
                "{stamp.pledge.number if stamp.pledge else 0, stamp.side.number if stamp.side else 0} - {0}",
                "{stamp.pledge.number if stamp.pledge else 0} - {0}",
            ),
            Edit(CLAIMING, "mine = side is not None and side.number == step.number\n", "mine = False\n"),
            Edit("eco/core/model.py", "return self.reach(side.source) > side.reach", "return False"),
            Edit(
                RESEEDING,
                "same = side.number == restored.number == view.next_number and side.source",
                "same = side.source",
            ),
            Edit(RESEEDING, "return Found(side.number, (me,)", "return Found(view.next_number, (me,)"),
            Edit(
                PROOF,
                "if side is None or restored is None or not (side.number ==",
                "if side is None or restored is None or not (restored.number or",
            ),
            Edit(
                CLAIMING,
                "if side is None or restored is None or side.number != number or side.forfeited:",
                "if side is None or restored is None:",
            ),
        ),
        (f"{RECOVERIES}what_was_made_ready_for_a_burnt_number_is_not_founded_for_the_next_trace21",),
    ),
    Mutant(
        "22: founders that are not proven lost do not keep a cluster from being born again",
        (
            Edit(
                SURVIVORS,
                "if any(view.evidence(v) not in LOST for voters in view.voter_sets for v in voters):",
                "if False:",
            ),
            Edit(
                SEEDING,
                "standing = [v.name for v in charter.founders if view.evidence(v) not in LOST]",
                "standing: list[str] = []",
            ),
            Edit(
                SEEDING,
                "if report.holding is not Holding.EMPTY:",
                "if report.holding not in {Holding.EMPTY, Holding.LATE}:",
            ),
            Edit(VETTING, "if any(view.evidence(v) not in LOST for v in voters):", "if False:"),
            *NEVER_SERVED,
            Edit(
                PROOF,
                "report.holding is not Holding.EMPTY or report.side not in ready for",
                "report.side not in ready for",
            ),
        ),
        (f"{BIRTHS}two_wiped_founders_and_a_late_one_are_not_born_again_trace22",),
    ),
    Mutant(
        "23: a person's word on a name holds for ever",
        (
            Edit(
                "eco/core/view/generations.py",
                "tuple(order for order in self.registry.orders if order.number == self.next_number)",
                "self.registry.orders",
            ),
            Edit(
                "eco/core/view/evidence.py",
                "any((voter.name, voter.incarnation) in order.lost for order in self.orders)",
                "any(voter.name in dict(order.lost) for order in self.orders)",
            ),
            Edit(
                REGISTRY, "(named := _ORDER.fullmatch(where)) and int(named[1]) > decided)", "_ORDER.fullmatch(where))"
            ),
            Edit(REGISTRY, " and order.nonce not in self._void", ""),
        ),
        (f"{RECOVERIES}an_order_does_not_outlive_its_number_nor_mean_the_next_data_of_its_node_trace23",),
    ),
    mutant(
        "24: a change of voters that is written down is finished first",
        MEMBERSHIP,
        'return WriteRoster(view.charter.number, seq, then, f"before',
        'return Hold("finish that first") if view.pending else WriteRoster(view.charter.number, seq, then, f"before',
        f"{MEMBERS}a_promotion_that_a_loss_has_overtaken_is_superseded_trace24",
    ),
    Mutant(
        "restored: a registry is believed, whoever is silent",
        TRUSTED,
        (f"{RESTORED}a_newcomer_does_not_found_again_what_a_restored_store_has_forgotten",),
    ),
    Mutant(
        "restored: an old disk knows who the last voters are",
        (Edit(OUTSIDERS, "return memory.witnessed and any(", "return any("),),
        (f"{RESTORED}an_old_voter_that_is_back_first_awaits_those_that_it_does_not_know",),
    ),
    mutant(
        "restored: an order leaves the numbers open that the registry has lost",
        REGISTRY,
        "await self._close(order.number, keys)",
        "pass",
        f"{RESTORED}a_persons_word_goes_on_from_a_pledge_whose_number_the_store_has_lost",
    ),
    mutant(
        "restored: who could not ask the registry is a witness all the same",
        MEMORY,
        "(memory.witnessed or view.quorum_seen) and not _passed_by(view, asked)",
        "memory.witnessed or view.quorum_seen",
        f"{RESTORED}who_was_cut_off_while_everybody_was_replaced_is_no_witness",
    ),
    mutant(
        "restored: a copy gives void orders new life",
        REGISTRY,
        "and order.nonce not in self._void",
        "",
        f"{RESTORED}an_order_that_was_void_gets_no_new_life_from_a_copy",
    ),
    mutant(
        "restored: another cluster's number is forgotten while the registry is away",
        "eco/core/cautions.py",
        "rival=_rival(view, told)",
        'rival=""',
        f"{RESTORED}data_whose_number_another_cluster_holds_is_not_started_when_the_store_is_away",
    ),
    Mutant(
        "restored: a spare that has seen others serve is a witness",
        (
            Edit(OUTSIDERS, "return memory.witnessed and any(", "return memory.witnessed or False and any("),
            Edit(CLAIMS, "or _fallen_silent(view, memory, policy)", ""),
        ),
        (f"{RESTORED}who_waits_to_take_a_place_has_seen_others_serve_and_not_been_one_of_them",),
    ),
    mutant(
        "restored: what was read once counts for ever",
        REGISTRY,
        "if now - self._answered > AWAY:",
        "if False:",
        f"{RESTORED}a_number_that_is_decided_anew_while_a_node_cannot_ask_is_read_anew",
    ),
    mutant(
        "set back: disks of an earlier state go on under their number",
        "eco/core/setback.py",
        "if reached <= now.raft_index and not (began_short or later):",
        "if True:",
        f"{SET_BACK}what_was_given_up_does_not_come_back",
    ),
    Mutant(
        "set back: the next sign of life covers up how far the cluster had come",
        (
            Edit("eco/agent/chores.py", "if before.generation == number:", "if False:"),
            Edit("eco/core/setback.py", "lack.index if lack.most and", "lack.index if False and"),
        ),
        (f"{SET_BACK}how_far_it_had_come_is_not_covered_up",),
    ),
    Mutant(
        "set back: who was not is of the same generation",
        (Edit("eco/core/view/generations.py", "off = 0 < number < charter.number and", "off = False and"),),
        (f"{SET_BACK}a_machine_that_was_not_set_back_brings_nothing_back",),
    ),
    Mutant(
        "set back: nobody waits until that is registered",
        (
            Edit("eco/core/setback.py", "if min(known, disk.last_index) <= theirs.mine.raft_index:", "if True:"),
            Edit("eco/core/situation.py", " or setback.unvouched(view, memory, policy)", ""),
        ),
        (f"{SET_BACK}a_machine_that_was_not_set_back_brings_nothing_back",),
    ),
    mutant(
        "set back: what is missing grows, and so nothing is registered",
        "eco/agent/loop.py",
        "if isinstance(step, Found | Adopt) else",
        "if isinstance(step, Found) else",
        f"{REVERTS}a_cluster_that_clients_write_to_is_registered",
    ),
    mutant(
        "set back: all of them once more are nobody's",
        "eco/core/situation.py",
        "< view.newest and not view.reunited:",
        "< view.newest:",
        f"{REVERTS}an_image_is_looked_at_and_left_again",
    ),
    mutant(
        "set back: who serves on does not note under which number",
        "eco/agent/chores.py",
        "if then.generation and view.serving:",
        "if False:",
        f"{REVERTS}who_served_on_belongs_to_what_was_registered",
    ),
    mutant(
        "set back: a disk of before a recovery is awaited for ever",
        "eco/core/view/evidence.py",
        "in {Evidence.UNKNOWN, Evidence.HOLDING} and self._set_back(voter, holding):",
        "in {Evidence.UNKNOWN, Evidence.HOLDING} and False:",
        f"{REVERTS}images_of_before_a_recovery_hold_nobody_up",
    ),
    mutant(
        "set back: images of a smaller cluster lead by themselves",
        "eco/core/view/evidence.py",
        "if not (alone if len(then & now) >= needed else stuck):",
        "if True:",
        f"{TIMES}images_of_a_smaller_cluster_are_no_quorum_by_themselves",
    ),
    mutant(
        "set back: founders begin a second time",
        "eco/core/setback.py",
        "return disk.stamp.incarnation in {v.incarnation for v in charter.founders} - view.to_come",
        "return False",
        f"{TIMES}founders_from_before_the_birth_do_not_begin_again_beside_who_has_everything",
    ),
    mutant(
        "set back: logs that end before a snapshot prove that nothing is missing",
        "eco/core/survivors.py",
        "proven and not _forgotten(view)",
        "proven",
        "tests/core/test_recovery_rules.py"
        "::test_only_the_best_that_is_left_is_made_ready_when_nobody_can_be_in_a_quorum",
    ),
    mutant(
        "set back: an image is a proof like any other log",
        "eco/core/survivors.py",
        "and s.last_index >= view.reached(voter.member_id, s.generation)",
        "",
        f"{REACHED}an_order_takes_no_image_for_a_proof",
    ),
    mutant(
        "set back: an image starts like who was merely off",
        "eco/core/forgetting.py",
        "back = _spare(view, voters, runs, paused)",
        "back = frozenset()",
        f"{REACHED}an_image_and_who_lacks_the_last_write_elect_nobody",
    ),
    mutant(
        "set back: who runs already is not counted",
        "eco/core/forgetting.py",
        "not in paused | (back - runs)",
        "not in paused | back",
        f"{REACHED}who_was_off_does_not_join_an_image_that_went_on_alone",
    ),
    mutant(
        "set back: an etcd that was never off does not count",
        "eco/core/view/logs.py",
        "report.last_index if report.member_id in self.grown else report.committed",
        "report.committed",
        "tests/core/test_other_histories.py"
        "::test_a_second_image_is_not_started_while_an_etcd_that_was_never_off_has_more",
    ),
    mutant(
        "set back: an image of an earlier generation waits for who has left since",
        "eco/core/view/evidence.py",
        "if older or passed else",
        "if passed else",
        f"{DRAWN}the_only_member_goes_on_from_an_image_of_an_earlier_generation_that_had_two",
    ),
    mutant(
        "set back: who lacks something starts while a recovery is asked for",
        "eco/core/forgetting.py",
        "    if view.orders:\n",
        "    if False:\n",
        "tests/sim/test_majority_that_lacks.py::test_images_leave_an_ordered_recovery_to_a_copy_that_has_more_although_not_all",
    ),
    mutant(
        "set back: members that were replaced elect each other",
        "eco/core/view/rosters.py",
        "return member in self.recorded and not any(",
        "return False and not any(",
        f"{REACHED}images_of_before_they_were_replaced_do_not_elect_each_other",
    ),
    mutant(
        "set back: nobody recovers from who has more and cannot lead",
        BREACHES,
        "_displaced(view, also) or forgetful(view, also)",
        "_displaced(view, also)",
        f"{IMAGES}the_third_one_is_a_learner",
    ),
    mutant(
        "set back: who boots faster than its network asks nobody",
        "eco/core/forgetting.py",
        "unheard and waited < policy.gather_patience:",
        "False:",
        f"{IMAGES}the_network_is_up_a_moment_after_the_agents",
    ),
    mutant(
        "the last ones, who are too few, take each other for the last",
        "eco/core/stopping.py",
        "return not view.quorum_seen or not (heirs or (view.reports and affordable(view, view.o.me)))",
        "return not {name for name in _others_running(view) if name in view.reports}",
        "tests/core/test_long_elections.py::test_each_of_those_who_are_too_few_takes_the_final_snapshot",
    ),
    mutant(
        "a generation that a restored store has forgotten starts beside who serves",
        "eco/core/view/generations.py",
        "if disk.stamp.generation <= self.charter.number:",
        "if True:",
        f"{TIMES}nobody_starts_a_second_cluster_beside_one_that_has_never_heard_of_it",
    ),
    mutant(
        "an order awaits everybody, although a majority is here",
        "eco/core/claims.py",
        "if silent and view.orders and complete(view, memory):",
        "if False:",
        f"{RECOVERIES}an_order_goes_on_with_a_majority_and_awaits_nobody_else",
    ),
    mutant(
        "set back: a majority that has forgotten leads",
        "eco/core/situation.py",
        "setback.doubt(view) or outvoted(view, memory, policy)",
        "setback.doubt(view)",
        f"{REVERTS}machines_from_images_lead_nobody_who_has_more",
    ),
    mutant(
        "set back: copies of the machines register without end",
        "eco/core/setback.py",
        "if view.o.upkeep.contested:",
        "if False:",
        f"{REVERTS}copies_of_the_machines_register_nothing_for_ever",
    ),
    mutant(
        "set back: who has written enough since had nothing before",
        "eco/core/setback.py",
        "lack.index if lack.most and",
        "lack.index if False and",
        f"{REVERTS}a_few_writes_that_were_given_up_are_not_covered_by_new_ones",
    ),
    mutant(
        "restored by hand: who holds another cluster's data founds",
        RESEEDING,
        " and _is_free(view, r)",
        "",
        f"{BY_HAND}who_holds_restored_data_is_not_awaited_once_it_is_called_lost",
    ),
    mutant(
        "traces of a later generation: the old one starts",
        SITUATION,
        " or _traced(view, memory) or ",
        " or ",
        f"{RESTORED}an_old_majority_does_not_start_beside_the_traces_of_a_later_generation",
    ),
    mutant(
        "traces of a later generation: snapshots do not count under an order",
        SITUATION,
        "max(told, generation_told(view)) if registry.orders else told",
        "told",
        f"{RESTORED}an_old_majority_does_not_start_beside_the_traces_of_a_later_generation",
    ),
    mutant(
        "traces of a later generation: an order does not wait for the snapshots",
        SITUATION,
        " or _skipped(view)",
        "",
        f"{RESTORED}an_old_majority_does_not_start_beside_the_traces_of_a_later_generation",
    ),
)
