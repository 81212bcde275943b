"""Shrinking a plan by real runs, here against a system whose failures are a function of the plan."""

import itertools

from splitbrain.faults.plan import Plan, PlannedFault, Trigger
from splitbrain.search.shrink.real import PlanShrinker, compact

KINDS = ("kill", "pause", "partition", "slow", "lossy")
PLAN = Plan(
    1,
    30.0,
    faults=tuple(PlannedFault(kind, kind, 4.0, at=3.0 + 5 * n, target="all") for n, kind in enumerate(KINDS)),
)


def lasting(plan, kind):
    return sum(each.lasts for each in plan.faults if each.fault == kind)


def test_one_fault_is_left_on_one_node_and_no_longer_than_it_has_to_be():
    shrunk = PlanShrinker(lambda plan: lasting(plan, "partition") > 0.7).shrink(PLAN)
    assert shrunk.plan.faults == (PlannedFault("partition", "partition", 1.0, at=1.0, target="one"),)
    assert (shrunk.plan.duration, shrunk.failed, shrunk.of, shrunk.complete) == (2.5, 5, 5, True)


def test_two_faults_are_kept_if_it_takes_both():
    shrunk = PlanShrinker(lambda plan: bool(lasting(plan, "kill") and lasting(plan, "slow"))).shrink(PLAN)
    assert [each.fault for each in shrunk.plan.faults] == ["kill", "slow"]


def test_a_failure_that_needs_no_fault_is_left_with_none():
    assert PlanShrinker(lambda _: True).shrink(PLAN).plan.faults == ()


def test_the_likeliest_cause_is_tried_first():
    shrunk = PlanShrinker(lambda plan: lasting(plan, "lossy") > 0, suspects=["lossy"], runs=2).shrink(PLAN)
    assert ([each.id for each in shrunk.plan.faults], shrunk.runs, shrunk.complete) == (["lossy"], 2, False)


def test_a_plan_that_failed_by_luck_is_given_up_for_one_that_fails_reliably():
    outcomes = itertools.chain([True], itertools.repeat(False))
    shrunk = PlanShrinker(lambda plan: len(plan.faults) == 5 or next(outcomes)).shrink(PLAN)
    assert (len(shrunk.plan.faults), shrunk.failed, shrunk.of) == (5, 5, 5)


def test_a_failure_that_never_returns_is_reported_as_such():
    shrunk = PlanShrinker(lambda _: False).shrink(PLAN)
    assert (shrunk.plan, shrunk.failed, shrunk.of) == (PLAN, 0, 10)


def test_no_smaller_plan_is_tried_before_the_original_has_failed_again():
    tried = []

    def fails(plan):
        tried.append(plan)
        return len(tried) > 5 and lasting(plan, "kill") > 0

    shrunk = PlanShrinker(fails).shrink(PLAN)
    assert (tried[:6], shrunk.original) == ([PLAN] * 6, (1, 6))
    assert [each.fault for each in shrunk.plan.faults] == ["kill"]


def test_the_budget_is_kept_and_part_of_it_measures_the_result():
    now = [0.0]

    def fails(plan):
        now[0] += plan.duration + plan.recovery
        return lasting(plan, "kill") > 0

    shrunk = PlanShrinker(fails, seconds=90, clock=lambda: now[0]).shrink(PLAN)
    assert now[0] <= 90
    assert (len(shrunk.plan.faults), shrunk.failed, shrunk.complete) == (1, 5, False)


def test_a_series_at_any_crash_point_ends_as_a_short_one_at_the_point_that_matters():
    def series(effect, after=3.0, until=19.0):
        return PlannedFault("cut", "power-cut", 0.1, when=Trigger(effect, after=after, until=until))

    def fails(plan):
        waits = [each.when for each in plan.faults if each.when.effect != "write log"]
        return any(each.until - each.after > 3 for each in waits)

    shrinker = PlanShrinker(fails, points=[series("write log"), series("fsync log")])
    shrunk = shrinker.shrink(Plan(1, 20.0, faults=(series("crash-point"),))).plan
    assert (shrunk.faults, shrunk.duration) == ((series("fsync log", 1.0, 5.0),), 5.5)


def test_compacting_keeps_overlaps_and_time_to_recover():
    faults = [PlannedFault(name, "kill", 2.0, at=at) for name, at in (("a", 10.0), ("b", 11.0), ("c", 25.0))]
    plan = compact(Plan(1, 30.0), faults, 3.0)
    assert ([each.at for each in plan.faults], plan.duration) == ([1.0, 2.0, 7.0], 9.5)


def test_the_load_alone_is_run_once_and_every_fault_that_is_left_matters():
    tried = []

    def fails(plan):
        tried.append(len(plan.faults))
        return bool(lasting(plan, "kill") and lasting(plan, "slow"))

    assert PlanShrinker(fails).shrink(PLAN).is_minimal
    assert tried.count(0) == 1


def test_a_run_that_decided_nothing_does_not_show_that_a_fault_is_needed():
    assert not PlanShrinker(lambda plan: bool(lasting(plan, "kill")) or None).shrink(PLAN).is_minimal


def test_a_failure_that_came_before_any_fault_is_repeated_briefly_and_without_them():
    tried = []
    shrunk = PlanShrinker(lambda plan: not tried.append(plan), seen_before_faults=0.4).shrink(PLAN)
    assert tried == [Plan(1, 2.0, 0.0)] * 6
    assert shrunk.is_minimal
