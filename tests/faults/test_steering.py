"""`--faults` can fix the target, the parameters and the times of random faults."""

from itertools import pairwise

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.targets import split_aim
from splitbrain.runner.prepare import RunOptions, prepare


def plan_of(*faults, **options):
    return prepare(RunOptions("raft", on="sim", faults=faults or None, seed=1, **options)).spec.plan


@pytest.mark.parametrize(
    ("name", "parts"),
    [
        ("kill", ("kill", None)),
        ("kill@leader:for=2", ("kill", "leader:for=2")),
        ("slow:delay=0.1:jitter=0", ("slow", ":delay=0.1:jitter=0")),
        ("./a@b/mine.py:Mine", ("./a@b/mine.py:Mine", None)),
        ("./a@b/mine.py:Mine@one:size=2", ("./a@b/mine.py:Mine", "one:size=2")),
    ],
)
def test_a_name_is_split_into_the_fault_and_what_steers_it(name, parts):
    assert split_aim(name) == parts


def test_every_occurrence_keeps_to_its_target_and_its_parameters():
    plan = plan_of("kill@leader", "partition:shape=bridge", "slow@n2:delay=0.25", time_limit=120)
    drawn = {(f.fault, f.target, f.parameters.get("shape"), f.parameters.get("delay")) for f in plan.faults}
    assert drawn == {
        ("kill", "leader", None, None),
        ("partition", None, "bridge", None),
        ("slow", "n2", None, 0.25),
    }


@pytest.mark.parametrize(
    "fault", ["slow@acceptor:direction=in", "partition@acceptor:shape=one-way:direction=out"]
)
def test_a_role_holds_beside_a_parameter_that_chooses_links(fault):
    plan = prepare(RunOptions("paxos", on="sim", faults=(fault,), seed=1)).spec.plan
    assert {each.target for each in plan.faults} <= {"one of acceptor", "minority of acceptor"}


def test_a_delay_in_one_direction_spares_some_nodes():
    assert {fault.target for fault in plan_of("slow:direction=in").faults} <= {"one", "minority"}


def test_a_partition_with_a_target_cuts_that_target_off():
    assert {(fault.target, *fault.parameters) for fault in plan_of("partition@leader").faults} == {
        ("leader",)
    }


@pytest.mark.parametrize("faults", [("partition",), ("partition", "kill", "pause"), ()])
def test_the_interval_holds_for_every_fault_and_every_gap(faults):
    plan = plan_of(*faults, fault_interval=6, time_limit=40)
    assert {fault.lasts for fault in plan.faults} == {6}
    assert {round(later.instant - each.planned_end) for each, later in pairwise(plan.faults)} == {6}
    assert plan.fault_names >= set(faults)


def test_the_times_of_one_fault_leave_the_others_free():
    plan = plan_of("pause:for=8:off=2s", "kill", time_limit=60)
    pauses = [(each, later) for each, later in pairwise(plan.faults) if each.fault == "pause"]
    assert {(each.lasts, round(later.instant - each.planned_end)) for each, later in pauses} == {(8, 2)}
    assert all(fault.lasts < 8 for fault in plan.faults if fault.fault == "kill")


@pytest.mark.parametrize(
    ("fault", "says"),
    [
        ("kill@leeder", "no role or target 'leeder'.*leader"),
        ("partition:shape=ring", "there is no shape 'ring'"),
        ("kill:signal=9", "kill has no parameter 'signal'"),
        ("slow:delay=long", "delay"),
        ("pause:for=soon", "`for` in pause:for=soon"),
        ("slow@server/server:direction=in", "leave out `direction`"),
        ("slow=1", "Put a colon before each parameter"),
    ],
)
def test_a_wrong_word_is_named(fault, says):
    with pytest.raises(UsageError, match=says):
        plan_of(fault)
