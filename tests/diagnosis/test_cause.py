"""Other futures of a failing run: the same up to a moment, and what decided that it fails."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.errors import UsageError
from splitbrain.report.cause import cause_to_json, render_cause
from splitbrain.report.cause_events import decisions
from splitbrain.search.diagnosis.cause.curves import Curve, Share, never_falling
from splitbrain.search.diagnosis.cause.futures import KINDS, another_chance, future
from splitbrain.search.diagnosis.cause.search import STEPS, find_cause, step_times
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.replay_file import read_replay
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from tests.simulation.failing_cases import LOST_WRITE, STALE_READ


def taken(outcome):
    """What nodes took in, step by step."""
    return [each for each in outcome.trace.entries if each.kind in STEPS]


@pytest.mark.slow
@pytest.mark.parametrize("continuation", KINDS)
def test_a_future_is_the_same_run_up_to_its_moment_and_another_one_after_it(continuation):
    resolved = resolve(STALE_READ)
    past = simulate(STALE_READ, resolved, trace=True)
    step = past.steps // 2
    other = future(STALE_READ, past, step_times(past)[step], continuation, 1)
    seen = simulate(other, resolved, trace=True, prepare=another_chance(STALE_READ, step, continuation, 1))
    assert taken(seen)[:step] == taken(past)[:step]
    assert taken(seen)[step:] != taken(past)[step:]


@pytest.mark.costly
def test_a_future_depends_on_its_number_alone():
    resolved = resolve(STALE_READ)
    past = simulate(STALE_READ, resolved, trace=True)
    step = past.steps // 2

    def digest(number):
        other = future(STALE_READ, past, step_times(past)[step], "same", number)
        prepare = another_chance(STALE_READ, step, "same", number)
        return simulate(other, resolved, trace=True, prepare=prepare).trace.digest()

    assert digest(1) == digest(1) != digest(2)


def test_what_has_happened_by_the_end_fails_in_every_future():
    resolved = resolve(LOST_WRITE)
    past = simulate(LOST_WRITE, resolved, trace=True)
    for continuation in KINDS:
        other = future(LOST_WRITE, past, past.ended, continuation, 3)
        seen = simulate(other, resolved, prepare=another_chance(LOST_WRITE, past.steps, continuation, 3))
        assert "LIN" in assess(resolved, seen).kinds, continuation


def test_a_curve_is_measured_where_it_rises_until_the_step_is_found():
    curve = Curve(last=1000)
    tries = 0
    while (step := curve.ask(rises=1)) is not None:
        curve.add(step, fails=step >= 617)
        tries += 1
    (rise,) = curve.rises()
    assert (rise.before, rise.after, rise.by) == (616, 617, 1.0)
    assert tries < 40


def test_a_danger_that_passes_decides_nothing():
    passing = [Share(step, failed, 4) for step, failed in enumerate([0, 4, 0, 0, 4, 4])]
    assert never_falling(passing) == [0, 1 / 3, 1 / 3, 1 / 3, 1, 1]


@pytest.mark.slow
def test_the_power_cut_that_loses_a_write_is_named_first():
    cause = find_cause(LOST_WRITE, seconds=300, jobs=1)
    first = decisions(cause)[0]
    assert "n1 loses power" in first.text
    assert (first.before, first.after) == (0, 1)
    assert "n1 loses power" in render_cause(cause, width=200)
    document = cause_to_json(cause)
    assert document["kind"] == "LIN"
    assert document["decided"][0]["time"] < 0.1
    assert set(document["curves"]) == set(KINDS)


def test_a_run_that_breaks_nothing_has_no_cause():
    with pytest.raises(UsageError, match="it violates no property"):
        find_cause(replace(LOST_WRITE, bugs=()), jobs=1)


def test_another_kind_of_violation_than_the_runs_is_refused():
    with pytest.raises(UsageError, match="no violation 'ES', only LIN"):
        find_cause(LOST_WRITE, "ES", jobs=1)


@pytest.mark.slow
def test_a_deciding_step_names_its_node_and_its_handler():
    case = read_replay(Path(__file__).parents[1] / "replays" / "raft-forget-vote.json").case
    cause = find_cause(case, seconds=1e3, jobs=1)
    first = decisions(cause)[0]
    assert first.text.endswith("on disk; in that step n2 knows no leader in term 0")
    assert first.handler.startswith("RaftNode.started, ")
