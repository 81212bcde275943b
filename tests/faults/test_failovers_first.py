"""A short run begins by cutting the leader off, and still tests whether the system serves meanwhile."""

import pytest

from splitbrain.faults.kinds.partition import Partition
from splitbrain.faults.kinds.process import Kill, Pause
from splitbrain.faults.random_plan import draw_plan
from splitbrain.faults.targets import Cluster
from splitbrain.runner.pacing import Pacer
from splitbrain.systems.contract import SECOND, Member

MEMBERS = tuple(Member(f"n{number}", "server", "", {}) for number in (1, 2, 3))
USUAL = (Partition(), Kill(), Pause())


def plan_of(seconds, faults=USUAL, leaders=("leader",), seed=1):
    return draw_plan(faults, Cluster(MEMBERS, leaders), duration=seconds, recovery=5.0, seed=seed, paced=True)


def first_cuts(plan):
    return [
        fault for fault in plan.faults if fault.lasts == 3.5 and fault.parameters == {"shape": "leader-alone"}
    ]


@pytest.mark.parametrize(("seconds", "cuts"), [(15, 0), (22, 1), (30, 3), (60, 3), (120, 0)])
def test_a_short_plan_begins_with_as_many_cuts_of_the_leader_as_fit(seconds, cuts):
    for seed in range(10):
        plan = plan_of(seconds, seed=seed)
        assert first_cuts(plan) == list(plan.faults[:cuts])
        assert all(sum(fault.fault == kind for fault in plan.faults) >= 2 for kind in ("kill", "pause"))
        assert max(fault.planned_end for fault in plan.faults) <= seconds


def test_a_system_without_a_leader_gets_none():
    assert first_cuts(plan_of(30, leaders=())) == []


class Nemesis:
    def __init__(self):
        self.given = []

    def deliver(self, order, _now):
        self.given.append(order.entry)


def test_the_first_long_partition_comes_although_slow_recoveries_have_used_up_the_time():
    nemesis = Nemesis()
    pacer = Pacer(plan_of(20, faults=(Partition(),)), nemesis, {member.name: "server" for member in MEMBERS})
    pacer.begin_slot(0)
    while pacer.begin_slot(100 * SECOND):
        pass
    assert [fault.lasts > 5 for fault in nemesis.given] == [False, True]
