"""Cases with one kind of trouble in a cluster that is otherwise well."""

import pytest
from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.faults.plan import validate_plan
from splitbrain.search.generate.cases import MANY_CLIENTS, draw, surveyed
from splitbrain.search.generate.scenarios import draw_scenario
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.run_spec import is_quick


def space_of(system, bugs=(), faults=None, nodes=None):
    vocabulary = surveyed(system, (), Limits()).vocabulary
    return open_space(system, bugs, Limits(faults=faults, nodes=nodes)).with_vocabulary(vocabulary)


def scenarios(space, seeds=100):
    for seed in range(seeds):
        case = draw(space, seed)
        if draw_scenario(space, seed, space.resolve(case).cluster(case)):
            yield case


def broken(space, case):
    resolved = space.resolve(case)
    return assess(resolved, simulate(case, resolved)).kinds


@pytest.mark.parametrize("system", ["raft", "clock"])
@pytest.mark.slow
def test_nothing_else_goes_wrong_in_a_scenario(system):
    space = space_of(system)
    cases = list(scenarios(space))
    assert 20 < len(cases) < 50
    for case in cases:
        validate_plan(case.plan, space.faults, space.resolve(case).cluster(case))
        assert case.plan.faults
        network = case.environment.network
        assert is_quick(
            replace(case, environment=replace(case.environment, network=replace(network, adversary=UNSET)))
        )
        assert not case.crash_points


@pytest.mark.parametrize("faults", [("pause",), ("kill",), ("partition", "lossy")])
@pytest.mark.slow
def test_scenarios_keep_to_the_faults_that_the_user_named(faults):
    cases = scenarios(space_of("raft", faults=faults), 300)
    assert {each.fault for case in cases for each in case.plan.faults} == set(faults)


@pytest.mark.slow
def test_without_a_way_to_take_a_node_out_there_is_no_scenario():
    assert not list(scenarios(space_of("raft", faults=("lossy",))))


@pytest.mark.slow
def test_a_node_is_held_up_at_something_that_its_role_does():
    cases = scenarios(space_of("two-phase-commit"))
    awaited = [each.when for case in cases for each in case.plan.faults if each.when]
    assert {each.node for each in awaited if each.effect == "send prepare"} == {"coordinator"}


@pytest.mark.slow
def test_many_clients_find_the_stale_reads_of_a_deposed_leader():
    space = space_of("raft", ("unconfirmed-read",))
    with_many_clients = [
        case
        for case in scenarios(space)
        if draw_scenario(space, case.seed, space.resolve(case).cluster(case)).needs_many_clients
    ]
    assert {case.concurrency for case in with_many_clients} == {MANY_CLIENTS}
    assert any("LIN" in broken(space, case) for case in with_many_clients)


@pytest.mark.costly
@pytest.mark.parametrize(("nodes", "changes"), [("3", 0), ("4", 2), ("5", 3)])
def test_two_changes_are_asked_of_an_even_number_of_servers(nodes, changes):
    """Of five, one is removed first. Any two majorities of three servers less one would share a server."""
    plans = [case.plan for case in scenarios(space_of("raft", nodes=nodes))]
    assert max(sum(each.fault == "membership" for each in plan.faults) for plan in plans) == changes


@pytest.mark.nightly(in_turn=True)
@pytest.mark.timeout(400)
@pytest.mark.parametrize(
    ("system", "bugs", "kind"),
    [
        ("lock-service", ("lease-without-margin",), "MUTEX"),
        ("multipaxos", ("gap-left-open",), "LIVE"),
        ("raft", ("commit-old-term", "no-leader-noop"), "LC"),
        ("raft", ("early-config-change",), "SMS"),
        ("three-phase-commit", ("rejoin-after-crash",), "ATOM"),
    ],
)
def test_scenarios_detect_bugs_that_hide_among_many_faults(system, bugs, kind):
    space = space_of(system, bugs)
    found = next((case for case in scenarios(space, 600) if kind in broken(space, case)), None)
    assert found is not None
    assert not broken(space_of(system), replace(found, bugs=()))
