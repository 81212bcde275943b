"""The search with feedback: what it sees of a run, what it keeps, and how it continues."""

from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from splitbrain.faults.plan import validate_plan
from splitbrain.runner.spec import RunSpec
from splitbrain.search.explore import explore, plan_campaign
from splitbrain.search.feedback.continuations import continuation, last_point
from splitbrain.search.feedback.corpus import Corpus, Point
from splitbrain.search.feedback.features import FeatureRecorder, Sighting
from splitbrain.search.feedback.node_state import entry_fields, integer_fields
from splitbrain.search.feedback.runs import LAG, guided_runs
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.distributions import draws
from splitbrain.search.generate.space import Limits
from splitbrain.search.task import Task
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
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


def test_watching_a_run_does_not_change_it():
    space, recorder = surveyed("paxos", (), Limits()), FeatureRecorder()
    case = draw(space, 2)
    watched = simulate(case, space.resolve(case), prepare=recorder.attach)
    plain = simulate(case, space.resolve(case))
    assert (watched.lines, watched.notes, watched.steps) == (plain.lines, plain.notes, plain.steps)
    assert any(each.sender for each in recorder.sightings)


def chosen(corpus, times=200):
    return [corpus.choose(draws(number, "test")).node for number in range(times)]


def test_a_feature_keeps_only_its_cheapest_point():
    corpus = Corpus()
    assert corpus.choose(draws(0, "test")) is None
    for steps, node in ((500, "first"), (100, "cheap"), (300, "dear")):
        corpus.add(None, [Sighting(0, steps, node, "", (1,))])
    assert set(chosen(corpus)) == {"cheap"}


def test_a_rare_point_is_preferred_until_it_has_had_its_turns():
    corpus = Corpus()
    corpus.add(None, [Sighting(0, 100, "rare", "", (1,))])
    for _ in range(50):
        corpus.add(None, [Sighting(0, 100, "common", "", (2,))])
    nodes = chosen(corpus)
    assert nodes[:10].count("rare") >= 9
    assert nodes[-100:].count("common") >= 30


@pytest.mark.parametrize("seed", [0, 1, 2])
def test_a_continuation_repeats_the_run_up_to_its_point(seed):
    space = surveyed("paxos", (), Limits())
    parent = draw(space, seed)
    point = Point(parent, 3 * SECOND // 2, parent.names[0], "")

    def notes(case, until):
        outcome = simulate(case, space.resolve(case))
        return [note for each in outcome.notes.values() for note in each if note.time < until]

    made = (continuation(space, point, draws(number, "test"), "x") for number in range(seed * 9, 99))
    case, shared = next(each for each in made if each[1])
    assert case.plan != parent.plan
    assert shared > SECOND
    assert notes(case, shared) == notes(parent, shared) != []


@pytest.mark.parametrize(
    ("system", "limits"),
    [("raft", Limits()), ("raft", Limits(faults=("pause",))), ("paxos", Limits()), ("kv", Limits())],
)
def test_continuations_are_ordinary_cases_with_the_allowed_faults_only(system, limits):
    space, case = Task(system, (), limits, surveyed(system, (), Limits()).vocabulary).space(), None
    for number in range(150):
        random = draws(number, "test")
        case = draw(space, number) if number % 3 == 0 else case
        time = round(random.uniform(0, last_point(space, case)) * SECOND)
        point = Point(case, time, random.choice(case.names), random.choice(["", *case.names]))
        case, _ = continuation(space, point, random, str(number))
        assert from_json(RunSpec, to_json(case), "the case") == case
        validate_plan(case.plan, space.faults, space.resolve(case).cluster(case))


@pytest.mark.slow
def test_the_runs_are_the_same_for_any_number_of_processes():
    task, numbers = plan_campaign("kv", ("ack-before-sync",), Limits(), sample=0), range(3 * LAG)
    alone = list(guided_runs(task, numbers, 1))
    assert alone == list(guided_runs(task, numbers, 2))
    assert alone[-1] != task.prepare()(numbers[-1])


@pytest.mark.slow
def test_it_climbs_several_rare_steps_that_seeds_alone_do_not_and_its_finding_replays():
    task = replace(plan_campaign(LADDER, (), Limits()), sample=0)
    result = explore(task, seeds=400, guided=True)
    (finding,) = result.findings
    case = from_json(RunSpec, to_json(result.case(finding.seed)), "the case")
    resolved = task.space().resolve(case)
    assert assess(resolved, simulate(case, resolved)).kinds == finding.kinds
    assert not explore(task, seeds=result.runs).findings
