"""Breakages of the upkeep of databases, and of what compares them."""

from __future__ import annotations

from tests.mutants.mutant import Edit, Mutant, mutant

UPKEEP_, AGREEMENT, VETTING = "eco/core/upkeep.py", "eco/core/agreement.py", "eco/core/vetting.py"
RULES = "tests/core/test_upkeep.py::test_"

UPKEEP = (
    mutant(
        "every database is held against the leader's quota",
        UPKEEP_,
        "view.quota_of(name)",
        "view.quota",
        f"{RULES}each_database_is_held_against_the_quota_of_its_own_node",
    ),
    mutant(
        "an etcd that skips a minor version is started after a crash",
        "eco/core/view/serving.py",
        "return leap(self.disk.stamp.etcd, self.o.setup.value.etcd)",
        'return ""',
        "tests/sim/test_upkeep_on_stage.py::test_an_etcd_that_skips_a_minor_version_is_not_started_after_a_crash_either",
    ),
    mutant(
        "an etcd without which there is no quorum is stopped for room",
        VETTING,
        "if not (has_quorum([m.id for m in view.voters], others) or view.full or view.o.upkeep.asked):",
        "if False:",
        f"{RULES}the_vetting_refuses_to_stop_an_etcd_for_room_where_it_is_needed",
    ),
    mutant(
        "an etcd is stopped for room while another is down",
        VETTING,
        "if not view.serving or not voters <= view.healthy.union(missing):",
        "if not view.serving:",
        f"{RULES}the_vetting_refuses_to_stop_an_etcd_for_room_where_it_is_needed",
    ),
    Mutant(
        "a database is rewritten though nobody can stand in for its member",
        (
            Edit(UPKEEP_, "return view.full or view.o.upkeep.asked or has_quorum(", "return True or has_quorum("),
            Edit(VETTING, "if not (has_quorum([m.id for m in view.voters], others) or", "if not (True or"),
        ),
        (f"{RULES}a_database_is_left_alone_where_little_is_free_or_something_else_is_at_stake",),
    ),
    mutant(
        "etcd is started on a database that is being rewritten",
        VETTING,
        "if disk is None or not isinstance(view.o.process, Stopped) or busy:",
        "if disk is None or not isinstance(view.o.process, Stopped):",
        f"{RULES}nothing_starts_etcd_on_a_database_that_is_being_rewritten",
    ),
    mutant(
        "a member whose database is being rewritten loses its place",
        VETTING,
        "comes_back = report is not None and (report.paused or report.rewriting)",
        "comes_back = report is not None and report.paused",
        f"{RULES}a_member_whose_database_is_rewritten_for_long_keeps_its_place",
    ),
    mutant(
        "members whose data was deleted under them are replaced while others are only coming",
        "eco/core/adrift.py",
        "if not whole or not {member.id for member in view.voters} <= view.healthy:",
        "if False:",
        "tests/core/test_adrift.py::test_nobody_is_taken_out_while_another_is_missing_or_only_coming",
    ),
    mutant(
        "one comparison is enough to replace a member",
        AGREEMENT,
        "if len(compared) < TWICE:",
        "if not compared:",
        f"{RULES}the_odd_one_out_is_named_twice_against_a_majority",
    ),
    mutant(
        "of two members that differ the second is wrong",
        AGREEMENT,
        "if not ranked or ranked[0][1] < majority(len(voters)):",
        "if not ranked:",
        f"{RULES}the_odd_one_out_is_named_twice_against_a_majority",
    ),
    mutant(
        "whoever cannot tell what it holds agrees",
        AGREEMENT,
        "return Agreement.SAME if voters and told.keys() == voters else Agreement.UNKNOWN",
        "return Agreement.SAME",
        f"{RULES}members_agree_only_when_all_have_told_and_differ_when_two_do",
    ),
    mutant(
        "a full cluster awaits a member that is dead",
        VETTING,
        "if _missing(view, memory, policy, m)} if view.needs_room else set()",
        "if _missing(view, memory, policy, m) and not view.needs_room}",
        f"{RULES}a_full_cluster_awaits_no_dead_member",
    ),
    mutant(
        "another version of etcd is started without a snapshot",
        VETTING,
        "if upkeep.saves and (upkeep.saved is None or view.o.now - upkeep.saved >= policy.upgrade_snapshot):",
        "if False:",
        f"{RULES}another_version_of_etcd_is_started_after_a_snapshot",
    ),
    mutant(
        "another version of etcd is started in a cluster with an alarm",
        VETTING,
        "if view.corrupt:",
        "if False:",
        f"{RULES}another_version_of_etcd_is_not_started_in_a_cluster_with_an_alarm",
    ),
)
