"""Crashes at every point between two effects."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.search.crash_points import crash_everywhere, crash_points, scenario
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.search.verdict import verdict_of_crashes
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from tests.fixtures.results import printed

FLAWED = Path(__file__).parents[1] / "simulation/flawed.py"


def small(*bugs):
    case = scenario(open_space("kv", bugs, Limits()))
    return replace(case, plan=replace(case.plan, duration=0.6))


def test_there_is_a_point_after_every_effect_by_kill_and_by_power_cut():
    case = small()
    resolved = resolve(case)
    census = simulate(case, resolved, census=True).census
    points = crash_points(case, resolved)
    assert len(points) == len(set(points)) == 2 * sum(census.values())
    assert {(point.node, point.label) for point in points} == set(census)
    assert {"persist operation", "sync", "answer write"} <= {point.label for point in points}
    ordinals = [point.ordinal for point in points]
    assert ordinals == sorted(ordinals)


@pytest.mark.slow
@pytest.mark.parametrize("jobs", [1, 2])
def test_an_early_answer_is_detected_at_power_cuts_alone(jobs):
    search = crash_everywhere(small("ack-before-sync"), jobs=jobs)
    assert search.tried == search.points
    assert search.harmful
    assert all(each.point.power for each in search.harmful)
    assert {kind for each in search.harmful for kind in each.kinds} == {"LIN"}
    assert len(search.harmful) < search.points / 2


@pytest.mark.slow
def test_no_crash_harms_the_sane_system():
    search = crash_everywhere(small())
    assert search.tried == search.points > 50
    assert printed(verdict_of_crashes(search, {}))["valid"] is True


@pytest.mark.slow
@pytest.mark.parametrize(
    ("system", "valid", "said"),
    [
        ("Unreadable", "unknown", "No read succeeded"),
        ("WriteOnly", True, "No crash at any"),
        ("Unchecked", "unknown", "were inconclusive"),
    ],
)
def test_crashes_pass_only_if_their_runs_could_have_shown_a_bug(system, valid, said):
    case = scenario(open_space(f"{FLAWED}:{system}", (), Limits()))
    verdict = printed(verdict_of_crashes(crash_everywhere(case, ways=[False]), {}))
    assert (verdict["valid"], said in verdict["reason"]) == (valid, True), verdict["reason"]


@pytest.mark.slow
def test_a_seeded_bug_that_no_crash_shows_is_no_pass():
    verdict = printed(verdict_of_crashes(crash_everywhere(small("ack-before-sync"), ways=[False]), {}))
    assert (verdict["valid"], "was not found in" in verdict["reason"]) == ("unknown", True)


@pytest.mark.slow
def test_a_system_whose_runs_differ_elsewhere_is_not_searched():
    system = f"{Path(__file__).parents[1] / 'simulation/unfaithful.py'}:UnfaithfulSystem"
    search = crash_everywhere(scenario(open_space(system, ("clock",), Limits())))
    assert (search.tried, search.points) == (0, 0)
    assert "time.time_ns()" in search.divergence
    assert printed(verdict_of_crashes(search, {}))["valid"] == "unknown"


@pytest.mark.slow
def test_it_can_end_at_the_first_harm():
    search = crash_everywhere(small("ack-before-sync"), stop_at_first=True)
    assert len(search.harmful) == 1
    assert search.tried < search.points


def test_the_scenario_of_raft_holds_an_election_and_serves():
    case = scenario(open_space("raft", (), Limits()))
    assert case.names == ("n1", "n2", "n3")
    outcome = simulate(case, resolve(case))
    assert any(note.kind == "elected" for notes in outcome.notes.values() for note in notes)
    assert sum(line["type"] == "ok" for line in outcome.lines) > 5
