"""What random plays have found (docs/decisions/0015), with each mend reverted."""

from __future__ import annotations

from tests.mutants.mutant import Edit, Mutant, mutant

STAGE, RECOVERIES = "tests/sim/test_stage.py::test_", "tests/sim/test_traces_of_recoveries.py::test_"
UNLISTED = "tests/sim/test_unlisted_voters.py::test_"
UPKEEP = "tests/sim/test_upkeep_on_stage.py::test_"
EXCHANGED = "tests/sim/test_exchanged_disks.py::test_"
ODD = "tests/sim/test_data_that_differs.py::test_leadership_is_not_handed_to_the_odd_one"
ORDINARY = "tests/sim/test_ordinary_life.py::test_"
NEWEST = "tests/sim/test_newest_snapshots.py::test_"
BIRTHS = "tests/sim/test_traces_of_births.py::test_"
ABROAD = "tests/sim/test_another_clusters_store.py::test_"
UNRECORDED = "tests/sim/test_members_off_the_record.py::test_"

NEVER_SERVED = (
    Edit("eco/core/seeding.py", "quorate = len(begun) >= majority(len(charter.founders))", "quorate = False"),
    Edit("eco/core/vetting.py", "if voters and begun >= majority(len(voters)) and not accepted:", "if False:"),
)
"""Choice and vetting both take a generation without a sign of life for one that died at once."""

FOUND = (
    mutant(
        "found: snapshots are taken into another cluster's store",
        "eco/agent/backup.py",
        "or self._abroad\n",
        "\n",
        f"{ABROAD}it_leaves_neither_a_snapshot_nor_a_sign_of_life_there",
    ),
    mutant(
        "found: the final snapshot goes into another cluster's store",
        "eco/agent/backup.py",
        "if self._abroad:",
        "if False:",
        f"{ABROAD}it_leaves_neither_a_snapshot_nor_a_sign_of_life_there",
    ),
    mutant(
        "found: a sign of life is written into another cluster's store",
        "eco/agent/chores.py",
        " or view.abroad:",
        ":",
        f"{ABROAD}it_leaves_neither_a_snapshot_nor_a_sign_of_life_there",
    ),
    mutant(
        "found: another cluster's snapshot outranks a survivor",
        "eco/core/survivors.py",
        "return ours or s.generation < first or s.key in chosen",
        "return True",
        f"{ABROAD}its_snapshots_are_neither_restored_over_a_survivor_nor_deleted",
    ),
    mutant(
        "found: a voter that was removed by hand stays on record",
        "eco/core/membership.py",
        "for v in voters if v.member_id not in ids]",
        "for v in voters if False]",
        f"{UNRECORDED}voters_that_were_removed_by_hand_are_no_lost_majority",
    ),
    mutant(
        "found: a silent learner is not awaited",
        "eco/core/claims.py",
        "if name in memory.last_learners]",
        "if False]",
        f"{UNRECORDED}a_learner_that_reboots_is_awaited_where_the_logs_prove_nothing",
    ),
    mutant(
        "found: a comparison outlives the leadership in which it was made",
        "eco/agent/comparing.py",
        "self.care.note(compared=())",
        "pass",
        "tests/sim/test_data_that_differs.py::test_who_leads_again_does_not_go_by_what_it_found_when_it_led_before",
    ),
    mutant(
        "found: a member is asked where its old peer URL is",
        "eco/agent/look.py",
        "if any(i.name == member.name and",
        "if any(False and",
        f"{EXCHANGED}two_voters_that_have_each_others_address_are_listed_there_in_the_end",
    ),
    mutant(
        "found: who finishes a swap stamps its own name",
        "eco/agent/claiming.py",
        "charter.founders[0].name if charter is not None else disk.stamp.name",
        "o.me",
        f"{EXCHANGED}who_finishes_the_swap_of_another_does_not_vote_under_that_name",
    ),
    mutant(
        "found: a swap is begun under the name of the old data",
        "eco/sim/disk.py",
        "name=then.name, ",
        "",
        f"{EXCHANGED}who_gets_its_disk_back_in_the_swap_of_another_does_not_vote_under_that_name",
    ),
    mutant(
        "found: a first stamp tells no generation",
        "eco/agent/claiming.py",
        "generation=charter.number, token",
        "token",
        f"{EXCHANGED}data_without_a_stamp_that_was_frozen_and_set_aside_counts_in_the_next_recovery",
    ),
    mutant(
        "found: a listing outlives a silent machine",
        "eco/agent/look.py",
        "}, listed, orders",
        "}, orders",
        f"{NEWEST}a_slow_listing_does_not_pass_over_the_last_snapshot_of_a_silent_machine",
    ),
    mutant(
        "found: data without a stamp is not frozen",
        "eco/core/reseeding.py",
        "(disk.stamped or view.my_charter)",
        "disk.stamped",
        f"{EXCHANGED}a_founder_that_has_lost_all_but_its_old_data_begins_from_that_again",
    ),
    mutant(
        "found: who freezes data without a stamp makes it its own",
        "eco/agent/claiming.py",
        "name=voter.name, ",
        "",
        f"{EXCHANGED}damaged_data_without_a_stamp_is_frozen_and_stays_whose_it_is",
    ),
    mutant(
        "found: the join of another keeps a voter from being replaced",
        "eco/core/situation.py",
        "view.disk or view.o.disk.value",
        "view.o.disk.value",
        f"{EXCHANGED}a_voter_that_is_left_with_the_join_of_another_is_replaced",
    ),
    mutant(
        "found: nobody lets go of its old peer URL",
        "eco/core/lifecycle.py",
        "if taken and heir",
        "if False and heir",
        f"{EXCHANGED}two_voters_that_have_each_others_address_are_listed_there_in_the_end",
    ),
    mutant(
        "found: a learner is taken for who has its old address",
        "eco/core/view.py",
        "return running or self",
        "return self",
        f"{EXCHANGED}a_learner_that_has_swapped_addresses_with_a_voter_gets_its_vote",
    ),
    mutant(
        "found: a listing that takes long is old when it is there",
        "eco/agent/look.py",
        "answer = await _sight(LISTING, restorable, self.world.archive)\n        return self.world.now(), answer",
        "return self.world.now(), await _sight(LISTING, restorable, self.world.archive)",
        f"{NEWEST}a_store_that_is_slow_to_list_its_snapshots_is_recovered_from",
    ),
    mutant(
        "found: a listing ends before the next one is there",
        "eco/agent/look.py",
        "UNBROKEN = 15.0",
        "UNBROKEN = 0.0",
        f"{NEWEST}a_slow_listing_lasts_for_both_looks_of_a_founding_beside_a_silent_machine",
    ),
    mutant(
        "found: the beat is read before the records",
        "eco/registry/__init__.py",
        "        if self._seen is None or self._seen[0] != keys:\n",
        "        if self._seen is None or self._seen[0] != keys:\n            await self._beat(keys)\n",
        f"{NEWEST}a_store_that_takes_a_second_for_every_request_is_recovered_from",
    ),
    mutant(
        "found: a slow disk is a successor like any other",
        "eco/core/membership.py",
        "round(report.sync or 0.0, 1)",
        "0.0",
        f"{UPKEEP}who_is_to_be_started_anew_does_not_hand_over_to_a_slow_disk",
    ),
    mutant(
        "found: a slow leader waits for the store",
        "eco/core/lifecycle.py",
        "if mine is None or isinstance(mine, Hold):",
        "if mine is None:",
        f"{UPKEEP}a_slow_leader_hands_over_while_a_learner_awaits_the_store",
    ),
    mutant(
        "found: a rewriting is told that a follower's settings hold up",
        "eco/core/upkeep.py",
        "waits if outdated else",
        "waits if view.outdated else",
        f"{UPKEEP}a_full_database_that_awaits_the_settings_of_a_follower_says_so",
    ),
    mutant(
        "found: a doubt that is first heard as the leader waits for the next comparison",
        "eco/agent/comparing.py",
        "not self._settled and disputed(view)",
        "not view.leading and disputed(view)",
        "tests/sim/test_data_that_differs.py::test_the_odd_leader_is_removed_by_a_successor_that_has_compared_lately",
    ),
    mutant(
        "found: the judge expects agents to know of a machine that has vanished",
        "eco/sim/judge.py",
        " and cluster.members[i].name in told]",
        "]",
        f"{ORDINARY}a_learner_is_promoted_while_a_voter_has_vanished_and_nobody_says_so",
    ),
    mutant(
        "found: the judge expects agents to see a quorum that answers too late",
        "eco/sim/judge.py",
        "if steady and not unseen:",
        "if steady:",
        f"{ORDINARY}members_that_have_moved_and_confirm_no_read_in_time_recover_without_loss",
    ),
    mutant(
        "found: the join of another node is started",
        "eco/core/view.py",
        'disk.stamp.join.name not in ("", self.o.me)',
        "False",
        f"{EXCHANGED}a_voter_does_not_start_on_the_join_of_another",
    ),
    Mutant(
        "found: a founder starts on the empty disk of another",
        (
            Edit(
                "eco/core/situation.py",
                "(view.o.me, disk.stamp.incarnation) not in {(v.name, v.incarnation) for v in charter.founders}",
                "disk.stamp.incarnation not in {v.incarnation for v in charter.founders}",
            ),
            Edit("eco/core/vetting.py", "named = step.charter is None or me in", "named = True or me in"),
        ),
        (f"{EXCHANGED}a_founder_does_not_start_on_the_empty_disk_of_another",),
    ),
    mutant(
        "found: who stops hands leadership to the odd one",
        "eco/core/membership.py",
        "return heir.id in doubted(view), ",
        "return False, ",
        f"{ODD}[a stop]",
    ),
    mutant(
        "found: who has a slow disk hands leadership to the odd one",
        "eco/core/upkeep.py",
        "view.healthy - doubted(view)",
        "view.healthy",
        f"{ODD}[a slow disk]",
    ),
    mutant(
        "found: each goes by its own data in who has moved",
        "eco/core/survivors.py",
        "report.known_at if report is not None else ()",
        "view.disk.peer_urls.get(voter.member_id, ()) if view.disk else ()",
        f"{RECOVERIES}who_has_missed_that_another_is_at_home_again_does_not_stay_frozen_for_it",
    ),
    mutant(
        "found: who has found a snapshot corrupt is awaited to restore it",
        "eco/core/reseeding.py",
        "if source.key in report.condemned}",
        "if False}",
        "tests/sim/test_newest_snapshots.py::test_a_survivor_founds_once_the_snapshot_that_is_ahead_of_it_is_found_corrupt",
    ),
    mutant(
        "found: more images start than the intact disks need",
        "eco/core/forgetting.py",
        "needed = in_turn[: max(majority(len(voters)) - len(others), 0)]",
        "needed = in_turn if len(others) < majority(len(voters)) else []",
        "tests/sim/test_drawn_images.py::test_old_images_do_not_elect_who_lacks_the_last_write",
    ),
    mutant(
        "found: a recovery overtakes the snapshot that is being stored",
        "eco/core/view.py",
        "return sorted([*mine, *(name for name, report in self.reports.items() if report.saving)])",
        "return []",
        "tests/sim/test_newest_snapshots.py::test_a_recovery_awaits_the_snapshot_that_is_on_its_way",
    ),
    mutant(
        "found: the snapshots were listed before the last one was stored",
        "eco/agent/look.py",
        "writers = self._writers(registry, peers)",
        "writers = None",
        "tests/agent/test_agent_look.py::test_a_listing_ends_when_a_peer_is_back_that_may_have_left_a_last_snapshot",
    ),
    mutant(
        "found: what shows that a founder had no log goes aside before it is noted",
        "eco/agent/act.py",
        'self.world.data.stamp("aside.stillborn", old)',
        "pass",
        f"{BIRTHS}a_founder_that_is_killed_while_it_begins_anew_still_knows_that_it_had_no_log[aside.stamp]",
    ),
    Mutant(
        "found: a generation without a sign of life has never served",
        NEVER_SERVED,
        (f"{BIRTHS}a_cluster_that_served_unseen_by_the_store_is_not_born_again",),
    ),
    mutant(
        "found: data that was deleted counts as never made",
        "eco/core/model.py",
        "return self.blank and self.stamp.started",
        "return self.stamp.started",
        f"{BIRTHS}a_cluster_that_served_unseen_by_the_store_is_not_born_again",
    ),
    mutant(
        "found: a manifest that meant nothing once is never read again",
        "eco/snapshots/archive.py",
        "if isinstance(fault, Newer)}",
        "if isinstance(fault, Corrupt)}",
        f"{UPKEEP}a_manifest_that_was_read_wrongly_once_costs_no_snapshot",
    ),
    mutant(
        "found: the loss is said to begin after entries that nobody acknowledged",
        "eco/core/reseeding.py",
        "unsure=unsure",
        "unsure=0",
        "tests/sim/test_ordinary_life.py::test_a_deposed_leader_that_alone_survives_tells_that_its_last_entries_may_hide_others",
    ),
    mutant(
        "found: a question that fails leaves who asked it cancelled, as a task group does before Python 3.13",
        "eco/together.py",
        "    finally:\n",
        "    except Exception:\n"
        "        asyncio.current_task().cancel()\n"
        "        with __import__('contextlib').suppress(asyncio.CancelledError):\n"
        "            await asyncio.sleep(0)\n"
        "        raise\n"
        "    finally:\n",
        "tests/snapshots/test_looking.py::test_who_could_not_read_a_manifest_is_not_left_cancelled",
    ),
    mutant(
        "found: one etcd that takes a peer for inactive keeps everybody out",
        "eco/agent/act.py",
        "or not urls[1:]:",
        "or True:",
        "tests/sim/test_ordinary_life.py::test_members_come_and_go_while_all_but_one_etcd_take_a_peer_for_inactive",
    ),
    mutant(
        "found: an image and one that was off each take themselves for the first to start",
        "eco/core/forgetting.py",
        "not in runs, v.member_id in view.reverted,",
        "not in runs, False,",
        "tests/sim/test_images_of_all_ages.py::test_who_was_off_and_an_image_wait_for_no_damaged_disk",
    ),
    mutant(
        "found: who leaves starts etcd on a database that is being rewritten",
        "eco/core/stopping.py",
        "if view.o.upkeep.rewriting:",
        "if False:",
        f"{UPKEEP}who_is_to_leave_while_its_database_is_rewritten_starts_no_etcd_on_that",
    ),
    mutant(
        "found: a database that is full again waits for its rest to end",
        "eco/agent/upkeep.py",
        "self._world.care.hurry()",
        "pass",
        f"{UPKEEP}a_database_that_runs_full_again_and_again_gets_room_each_time",
    ),
    mutant(
        "found: a plight is looked at four times a second for as long as it lasts",
        "eco/agent/loop.py",
        "still = min((self.world.now() - self._moved_at) * PROLONGED, RESIGNED)",
        "still = 0.0",
        f"{STAGE}who_waits_for_long_looks_seldom_and_goes_on_soon",
    ),
    mutant(
        "found: nobody says that a disk holds the data of another",
        "eco/core/claims.py",
        "return strange and holding not in {Holding.EMPTY, Holding.LATE}",
        "return False",
        "tests/core/test_recovery_disks.py::test_a_voter_whose_disk_holds_the_data_of_another_is_awaited_by_that_name",
    ),
    mutant(
        "found: survivors that have moved wait for those that are lost",
        "eco/core/survivors.py",
        "len(here) == len(left) and len(voters) > 1",
        "len(here) == len(voters) > 1",
        f"{RECOVERIES}survivors_that_have_moved_recover_although_the_others_are_lost",
    ),
    mutant(
        "found: a learner goes on catching up with a dead leader",
        "eco/core/situation.py",
        "stands for election.\n    if recovery.due(view, memory, policy):",
        "stands for election.\n    if False:",
        "tests/sim/test_scenarios.py::test_a_scenario_goes_as_it_is_written[a_quorum_is_lost_while_one_joins]",
    ),
    mutant(
        "found: who is alone and has moved looks for others",
        "eco/core/survivors.py",
        "len(here) == len(left) and len(voters) > 1",
        "len(here) == len(left)",
        "tests/core/test_recovery_evidence.py::test_who_is_alone_is_not_given_up_for_another_address",
    ),
    mutant(
        "found: an address that is not this machine's counts against the data",
        "eco/etcd/exits.py",
        "address already in use|cannot assign requested address",
        "address already in use",
        "tests/etcd/test_exits.py::test_the_line_etcd_died_of_tells_why",
    ),
    mutant(
        "found: a voter that the provider omits is not asked",
        "eco/agent/look.py",
        "if not served and (unlisted := omitted(registry, group)):",
        "if unlisted := ():",
        f"{UNLISTED}a_voter_that_the_provider_omits_is_asked_where_the_records_say_it_is",
    ),
    mutant(
        "found: patience with a voter runs out while it is heard",
        "eco/core/memory.py",
        "heard=_heard(view, memory),",
        "",
        f"{UNLISTED}a_voter_that_reboots_late_in_an_outage_gets_all_the_patience",
    ),
    mutant(
        "found: a dead voter stays in a group that has shrunk",
        "eco/core/view.py",
        "return whole and self.presence(voter.name) is None",
        "return False",
        f"{UNLISTED}dead_voters_are_removed_once_the_group_has_shrunk_without_them",
    ),
)
