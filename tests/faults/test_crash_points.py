"""Series of strikes: which faults of a drawn plan become one, and how the nemesis carries one out."""

import itertools

import pytest

from splitbrain.backends.base import Arm, Release, Restart
from splitbrain.backends.events import Triggered
from splitbrain.errors import UsageError
from splitbrain.faults.crash_points import Series, as_series, faults_at_crash_points
from splitbrain.faults.plan import Plan, PlannedFault, Trigger, validate_plan
from splitbrain.faults.scenes.planner import Abilities
from splitbrain.faults.targets import Cluster
from splitbrain.plugins.registry import find
from splitbrain.systems.node import Node
from splitbrain.systems.topology import Role, members_of
from tests.faults.test_random_plan import draw


def cluster_of(size):
    return Cluster(members_of({"server": Role(Node, size)}, {}))


def drawn(size, *names):
    faults = {name: find("faults", name).value() for name in names}
    abilities = Abilities(at_crash_points=faults_at_crash_points(faults, may_mount=False))
    plan = draw(faults, there=cluster_of(size), duration=60, recovery=2, abilities=abilities)
    validate_plan(plan, faults, cluster_of(size))
    return plan


def test_on_a_single_node_strikes_go_on_from_the_basics_to_the_end():
    plan = drawn(1, "power-cut", "kill", "disk-error")
    assert sum(each.when.until - each.when.after for each in plan.faults if each.when) > 48


def test_in_a_cluster_some_power_cuts_stay_long_outages():
    cuts = [each for each in drawn(3, "power-cut", "pause").faults if each.fault == "power-cut"]
    assert any(each.when and each.when.on_disk for each in cuts)
    assert any(each.when is None and each.lasts >= 1 for each in cuts)


def test_kills_stay_blind_where_no_disk_is_mounted():
    assert all(each.when is None for each in drawn(1, "kill", "pause").faults)


def series(stage, effect, *, served):
    entry = PlannedFault("cut", "power-cut", 0.1, when=Trigger(effect, after=1, until=9), target="triggered")
    staged = stage(Plan(1, 12.0, faults=(entry,)), size=1, served=served)
    for tenth in range(120):
        staged.run(tenth / 10).cluster.act("n1", "fsync log")
    return staged.heal()


def test_a_series_strikes_whenever_clients_are_served_again_until_its_end(stage):
    staged = series(stage, "fsync log", served=itertools.count().__next__)
    records = staged.nemesis.status.records
    assert [each.id for each in records[:3]] == ["cut.1", "cut.2", "cut.3"]
    assert all(each.series == "cut" and each.took_effect and each.has_ended for each in records)
    assert 7e9 < records[-1].began < 9.1e9
    assert staged.whole


def test_a_series_at_any_point_arms_its_second_strike_before_the_node_restarts(stage):
    entry = PlannedFault("cut", "kill", 0.1, when=Trigger("crash-point", until=2), target="triggered")
    staged = stage(Plan(1, 3.0, faults=(entry,)), size=1).run(1.1)
    staged.cluster.later(0, Triggered("n1", "cut.1", "fsync log", {"follows": "write"}))
    *_, arm, restart = staged.run(1.5).did((Arm, Restart))
    assert (arm.trigger, arm.where["recovery"], restart) == ("cut.2", True, Restart("n1"))


def test_a_series_waits_while_no_client_is_served(stage):
    assert len(series(stage, "fsync log", served=lambda: 0).did(Arm)) == 1


def test_a_series_whose_point_never_comes_stays_on_record_as_not_fired(stage):
    (record,) = series(stage, "fsync other", served=itertools.count().__next__).nemesis.status.records
    assert (record.triggered, record.triggered_by) == (True, None)


@pytest.mark.parametrize(
    ("fault", "when", "words"),
    [
        ("kill", Trigger("fsync log", {"phase": "during"}), "phase"),
        ("kill", Trigger("fsync log", {"granted": True}), "granted"),
        ("kill", Trigger("fsync /var/log"), "relative to the node's data folder"),
        ("kill", Trigger("sync log"), "the calls are write, truncate, fsync"),
        ("kill", Trigger("send vote", until=3), "`until` needs a trigger on the disk"),
        (
            "disk-error",
            Trigger("fsync log", {"phase": "after"}),
            "can't be made to fail after it has completed",
        ),
    ],
)
def test_a_trigger_on_the_disk_that_makes_no_sense_is_refused(fault, when, words):
    plan = Plan(1, 5.0, faults=(PlannedFault("f", fault, 1, when=when),))
    with pytest.raises(UsageError, match=words):
        validate_plan(plan, {fault: find("faults", fault).value()}, cluster_of(1))


def test_after_the_first_disk_error_of_a_series_the_node_runs_on_and_after_the_next_it_restarts_soon():
    error = find("faults", "disk-error").value()
    entry = as_series(PlannedFault("error", "disk-error", 1.0, 0.0), error, cluster_of(1), until=60)
    for seed in range(20):
        strikes = Series(entry, cluster_of(1), seed)
        first, second = (strikes.next_strike(40 * 10**9, 0, ()).lasts for _ in range(2))
        assert first > 2
        assert second <= 0.5


def test_a_node_that_meets_a_withdrawn_strike_while_it_starts_is_released_at_once(stage):
    staged = stage(Plan(1, 3.0, faults=(PlannedFault("kill", "kill", 0.5, 0.5),)), size=1).run(1.05)
    staged.cluster.later(0, Triggered("n1", "withdrawn", "fsync log", {"follows": "write"}))
    assert staged.run(1.1).did((Restart, Release)) == [Restart("n1"), Release("n1")]
    assert staged.record("kill").cleared is None
