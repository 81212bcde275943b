"""The guided search: what it sees of a run, which faults it adds, what it keeps, and how it continues."""

from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from splitbrain.faults.plan import validate_plan
from splitbrain.search.explore import explore, plan_campaign
from splitbrain.search.feedback.corpus import Corpus, Observation, Point
from splitbrain.search.feedback.features import FeatureRecorder, Sighting
from splitbrain.search.feedback.node_state import entry_fields, integer_fields
from splitbrain.search.feedback.runs import LAG, Trial, guided_runs, run_trial
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.distributions import draws
from splitbrain.search.generate.space import Limits
from splitbrain.search.task import Task
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.run_spec import RunSpec
from splitbrain.support.typed_json import from_json, to_json
from splitbrain.systems.contract import SECOND

LADDER = f"{Path(__file__).with_name('ladder.py')}:Ladder"


def test_counters_lengths_and_ballots_are_read_and_times_are_not():
    class Position(NamedTuple):
        index: int

    @dataclass(slots=True)
    class Log:
        entries: list

    node = SimpleNamespace(
        term=7,
        ballot=(9, "n1"),
        leader=None,
        deadline=10**9,
        newest=55,
        log=Log([1, 2, 3]),
        position=Position(4),
    )
    assert sorted(integer_fields(node).values()) == [-1, 0, 0, 3, 4, 7, 9]


def test_the_entry_that_a_message_names_is_read():
    node = SimpleNamespace(keys={"a": SimpleNamespace(promised=3), "b": SimpleNamespace(promised=8)})
    assert list(entry_fields(node, ["b"]).values()) == [8]
    assert entry_fields(node, ["c"]) == {}


@pytest.mark.slow
def test_watching_a_run_does_not_change_it():
    space, recorder = surveyed("paxos", (), Limits()), FeatureRecorder(lambda *_: None, {}, 0)
    case = draw(space, 2)
    watched = simulate(case, space.resolve(case), steer=lambda live: recorder.attach(live.cluster))
    plain = simulate(case, space.resolve(case))
    assert (watched.lines, watched.notes, watched.steps) == (plain.lines, plain.notes, plain.steps)
    assert recorder.sightings


def reaching(feature, seed, steps=100):
    return Observation(SimpleNamespace(seed=seed), [Sighting(0, steps, (feature,))], {})


def chosen(corpus, times=200):
    return [corpus.choose(draws(number, "test")).case.seed for number in range(times)]


def test_a_feature_keeps_only_its_cheapest_point():
    corpus = Corpus()
    assert corpus.choose(draws(0, "test")) is None
    for seed, steps in enumerate((500, 100, 300)):
        corpus.add(reaching(1, seed, steps))
    assert set(chosen(corpus)) == {1}


def test_a_rare_point_is_preferred_until_it_has_had_its_turns():
    corpus, rare, common = Corpus(), 1, 2
    for each in (rare, *[common] * 50):
        corpus.add(reaching(each, each))
    seeds = chosen(corpus)
    assert seeds[:10].count(rare) >= 9
    assert seeds[-100:].count(common) >= 30


def lineages(system, limits, count):
    """Yield the space, and the trials and summaries of fresh runs and of a continuation of each."""
    task = Task(system, (), limits, surveyed(system, (), Limits()).vocabulary, sample=0)
    space = task.space()
    for number in range(0, 2 * count, 2):
        fresh = Trial(number, "fresh")
        summary, observation = run_trial(task, space, fresh)
        yield space, fresh, summary
        point = Point(summary.case, observation.sightings[-1].time)
        continued = Trial(number + 1, "continued", point)
        yield space, continued, run_trial(task, space, continued)[0]


@pytest.mark.parametrize(("system", "count"), [("paxos", 3), pytest.param("raft", 5, marks=pytest.mark.slow)])
@pytest.mark.slow
def test_the_final_case_repeats_its_run_and_the_run_that_it_continues(system, count):
    outcome, added = None, set()
    for space, trial, summary in lineages(system, Limits(), count):
        case, parent = from_json(RunSpec, to_json(summary.case), "the case"), outcome
        outcome = simulate(case, space.resolve(case))
        assert (outcome.steps, outcome.ended) == (summary.steps, summary.ended)
        added |= {name for name in ("bursts", "overrides") if getattr(case, name)} | case.faults
        if trial.point:
            assert case.plan != trial.point.case.plan
            before, again = (
                [note for notes in each.notes.values() for note in notes if note.time < trial.point.time]
                for each in (parent, outcome)
            )
            assert before == again != []
    assert added >= {"bursts", "overrides", "partition", "power-cut"}


@pytest.mark.parametrize("faults", [(), ("pause",), ("kill",), ("partition",)])
@pytest.mark.slow
def test_only_the_allowed_faults_are_added(faults):
    used = set()
    for space, _, summary in lineages("paxos", Limits(faults=faults), 2):
        case = summary.case
        validate_plan(case.plan, space.faults, space.resolve(case).cluster(case))
        assert not case.overrides
        used |= case.faults
    assert used == set(faults)


@pytest.mark.slow
def test_faults_begin_right_after_the_steps_of_nodes():
    lags = []
    for space, _, summary in lineages("paxos", Limits(faults=("pause",)), 2):
        notes = simulate(summary.case, space.resolve(summary.case), trace=True).trace.entries
        steps = [each.time for each in notes if each.kind == "receive"]
        starts = [round(each.at * SECOND) for each in summary.case.plan.faults]
        lags += [min((start - step for step in steps if step < start), default=SECOND) for start in starts]
    assert min(lags) <= 2000


@pytest.mark.slow
def test_the_runs_are_the_same_for_any_number_of_processes():
    task, numbers = plan_campaign("kv", ("ack-before-sync",), Limits(), sample=0), range(3 * LAG)
    alone = list(guided_runs(task, numbers, 1))
    assert alone == list(guided_runs(task, numbers, 2))
    assert any(each.case and each.case.seed != each.seed for each in alone)
    assert alone[0] == task.prepare()(0)


@pytest.mark.nightly
def test_it_climbs_several_rare_steps_that_seeds_alone_do_not_and_its_finding_replays():
    task = replace(plan_campaign(LADDER, (), Limits()), sample=0)
    result = explore(task, seeds=400, guided=True)
    (finding,) = result.findings
    case = from_json(RunSpec, to_json(result.case(finding.seed)), "the case")
    resolved = task.space().resolve(case)
    assert assess(resolved, simulate(case, resolved)).kinds == finding.kinds
    assert not explore(task, seeds=result.runs).findings
