"""What is found with anyone's own system or workload can be shrunk, told, kept and repeated."""

import json
import random
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.errors import HarnessError, UsageError
from splitbrain.report.narrative.render import render_narrative
from splitbrain.report.spacetime.diagram import render_lamport
from splitbrain.search.explore import explore, search_task
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits
from splitbrain.search.shrink.shrinker import shrink
from splitbrain.simulation.repetition import record, repeat
from splitbrain.simulation.replay_file import read_replay, write_replay

OWN = Path(__file__).with_name("own")
REPLAYS = Path(__file__).parents[1] / "replays"


def found(system, bugs=(), workload=None):
    """The case of the first seed that breaks a promise."""
    task = search_task(system, bugs, Limits(workload=workload), sample=0)
    campaign = explore(task, seeds=200)
    return draw(task.space(), campaign.findings[0].seed)


@pytest.fixture(scope="module")
def cases():
    with pytest.MonkeyPatch.context() as patched:
        patched.chdir(OWN)
        return {
            "transactions": found(f"{OWN}/bank.py:Bank"),
            "keyless": found("kv", ("ack-before-sync",), "./loads.py:Keyless"),
            "roles": read_replay(REPLAYS / "two-phase-commit-decision-not-logged.json").case,
        }


@pytest.mark.slow
@pytest.mark.parametrize("name", ["transactions", "keyless", "roles"])
def test_a_case_of_any_workload_is_shrunk_told_and_repeated_from_another_folder(name, cases, tmp_path):
    case = cases[name]
    shrunk = shrink(case, seconds=None, runs=150)
    assert shrunk.after.operations <= min(10, shrunk.before.operations)
    path = tmp_path / "kept" / "small.json"
    write_replay(path, record(shrunk.case))
    again = repeat(read_replay(path))
    assert again.same
    assert shrunk.kind in again.assessment.kinds
    told = render_narrative(again.case, again.outcome, again.assessment)
    assert "Why this is a violation" in told
    assert render_lamport(again.case, again.outcome, again.assessment).startswith("<svg")


@pytest.mark.slow
def test_a_transaction_stays_what_the_workload_made(cases):
    small = shrink(cases["transactions"], seconds=None, runs=150).case
    cells = {step[1] for each in small.operations for step in each.value}
    assert cells <= {"x", "y"}


def values(document, path=()):
    """Yield the places of all values in a document."""
    items = document.items() if isinstance(document, dict) else enumerate(document)
    for key, value in items:
        yield (*path, key)
        if isinstance(value, dict | list):
            yield from values(value, (*path, key))


@pytest.mark.slow
def test_a_replay_file_with_anything_wrong_in_it_is_a_sentence(cases, tmp_path):
    path = tmp_path / "small.json"
    write_replay(path, record(shrink(cases["keyless"], seconds=None, runs=60).case))
    text = path.read_text()
    chance = random.Random(7)
    refused = 0
    for _ in range(150):
        document = json.loads(text)
        *places, last = chance.choice(list(values(document)))
        inner = document
        for place in places:
            inner = inner[place]
        inner[last] = chance.choice([None, -1, 1e99, "x", "", [], {}, [[]], True, {"a": [1]}])
        path.write_text(json.dumps(document))
        try:
            repeat(read_replay(path))
        except (UsageError, HarnessError):
            refused += 1
    assert refused > 60


@pytest.mark.slow
def test_clients_that_never_let_time_pass_are_told(cases):
    case = replace(cases["keyless"], settings={"attempt_timeout": -1.0})
    with pytest.raises(HarnessError, match="No time passes"):
        repeat(record(case))
