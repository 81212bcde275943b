"""The extra cases of a seed find what the usual ones miss."""

import pytest

from splitbrain.backends.sim.environment import Environment, Network, SlowLink
from splitbrain.backends.sim.latency import Schedule
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.extra_cases import extra_cases
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.search.task import summarise


def test_a_slow_link_delays_one_direction_until_the_network_settles():
    schedule = Schedule(0, Environment(Network(10, slow_links=(SlowLink("n1", "n2", 500),))), ())
    assert schedule.message("n1", "n2", "ping", 0) == (510,)
    assert schedule.message("n2", "n1", "ping", 0) == (10,)
    schedule.settle()
    assert schedule.message("n1", "n2", "ping", 1000) == (1010,)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("system", "bug", "kind"),
    [
        ("multipaxos", "deaf-leader-stays", "LIVE"),
        ("raft", "unconfirmed-members", "ADMIN"),
        ("raft", "compaction-waits-forever", "GROWTH"),
        ("raft", "emptied-follows-anyone", "LIN"),
        ("raft", "added-before-joining", "LIVE"),
        ("multipaxos", "compaction-ends-transfer", "LAG"),
    ],
)
def test_a_bug_is_found_in_a_case_that_the_correct_system_passes(system, bug, kind):
    broken = surveyed(system, (bug,), Limits())
    correct = open_space(system, (), Limits())
    cases = (case for seed in range(150) for case in extra_cases(broken, seed))
    case = next(case for case in cases if kind in summarise(broken, case, {})[0].kinds)
    assert summarise(correct, case, {})[0].verdict == "valid"


def test_they_use_no_fault_that_the_user_left_out():
    space = open_space("raft", (), Limits(faults=("partition",)))
    assert {name for seed in range(50) for case in extra_cases(space, seed) for name in case.faults} == {
        "partition"
    }


def test_a_third_of_the_seeds_have_a_raft_of_one_node():
    space = open_space("raft", (), Limits())
    assert sum(len(case.members) == 1 for seed in range(30) for case in extra_cases(space, seed)) == 10


@pytest.mark.parametrize(("system", "stopped"), [("multipaxos", 1), ("paxos", 3)])
def test_a_bare_majority_has_the_node_that_was_hurt(system, stopped):
    space = open_space(system, (), Limits())
    for seed in range(5, 200, 24):
        case = extra_cases(space, seed)[-1]
        hurt, *_, last = case.plan.faults
        assert last.lasts > case.patience
        assert hurt.target[0] not in last.target
        assert len(last.target) >= stopped - hurt.target[0].startswith("learner")


@pytest.mark.parametrize(
    ("system", "faults", "is_used"),
    [
        ("raft", None, True),
        ("paxos", None, True),
        ("two-phase-commit", None, False),
        ("raft", ("kill",), False),
    ],
)
def test_a_node_stays_dead_if_the_system_has_to_serve_while_it_is_killed(system, faults, is_used):
    cases = extra_cases(open_space(system, (), Limits(faults=faults)), 0)
    assert any("crash-stop" in case.faults for case in cases) is is_used


def test_no_node_stays_dead_under_a_workload_that_ends_by_asking_for_all_data():
    cases = extra_cases(open_space("eventual-kv", (), Limits(workload="sessions")), 0)
    assert cases
    assert not any("crash-stop" in case.faults for case in cases)


@pytest.mark.parametrize("system", ["raft", "two-phase-commit"])
def test_each_node_has_a_client_in_every_case_and_none_is_less_patient_than_usual(system):
    space = open_space(system, (), Limits())
    usual = prepare(RunOptions(system, "sim")).spec.operation_timeout
    for seed in range(50):
        for case in (draw(space, seed), *extra_cases(space, seed)):
            assert case.concurrency >= len(space.resolve(case).served(case))
            assert case.operation_timeout >= usual
