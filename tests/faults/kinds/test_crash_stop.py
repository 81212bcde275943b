"""A crash without a restart takes as many nodes as the system can spare, and no more."""

from random import Random

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.kinds.process import CrashStop
from splitbrain.faults.plan import PlannedFault, read_plan
from splitbrain.faults.targets import ClusterView, UnresolvedTargetError
from splitbrain.runner.prepare import RunOptions, prepare


def prepared(system, *faults, **options):
    return prepare(RunOptions(system, on="sim", faults=("crash-stop", *faults), seed=1, **options))


@pytest.mark.parametrize(("nodes", "spare"), [("3", 1), ("5", 2), ("7", 3)])
def test_a_random_plan_ends_by_taking_each_spare_node(nodes, spare):
    plan = prepared("raft", "partition", "pause", nodes=nodes, time_limit=30).spec.plan
    others = plan.faults[:-spare]
    assert [entry.fault for entry in plan.faults[-spare:]] == ["crash-stop"] * spare
    assert {entry.fault for entry in others} == {"partition", "pause"}
    assert max(entry.planned_end for entry in others) < plan.faults[-spare].instant
    assert plan.duration == pytest.approx(30)


def test_it_takes_only_nodes_that_can_be_spared_and_starts_none_again():
    run = prepared("primary-backup")
    cluster = run.resolved.cluster(run.spec)
    entry = PlannedFault("crash", "crash-stop", 1.0, 1.0)
    for seed in range(20):
        injection = CrashStop().begin(entry, ClusterView(cluster), Random(seed))
        assert injection.end == ()
        assert injection.dead[0].startswith("server")
    with pytest.raises(UnresolvedTargetError):
        CrashStop().begin(entry, ClusterView(cluster, dead=frozenset(injection.dead)), Random(0))


def test_a_system_that_needs_every_node_is_refused():
    with pytest.raises(UsageError, match="doesn't claim to serve without any of its 4 nodes"):
        prepared("two-phase-commit")


def test_of_a_larger_target_it_takes_what_can_be_spared():
    run = prepared("raft")
    view = ClusterView(run.resolved.cluster(run.spec))
    entry = PlannedFault("crash", "crash-stop", 1.0, 1.0, target="all")
    assert len(CrashStop().begin(entry, view, Random(0)).dead) == 2


def test_a_plan_need_not_say_how_long_a_node_stays_dead(tmp_path):
    file = tmp_path / "plan.json"
    file.write_text('{"seed": 1, "duration": 5, "faults": [{"id": "end", "fault": "crash-stop", "at": 2}]}')
    assert [entry.lasts for entry in read_plan(file).faults] == [3]
