"""Correct services in each style raise no alarm, in simulation and on processes; a broken one is found."""

import json
import sys
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import EVEN, Environment, Network
from splitbrain.backends.sim.overrides import Address, Override
from splitbrain.errors import UsageError
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.main import main
from splitbrain.search.generate.cases import draw, survey
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.search.shrink.shrinker import shrink
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.coverage import measure
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.run_spec import ScriptedOperation
from splitbrain.systems.contract import SECOND
from splitbrain.testing import simulate as search

STYLES = Path(__file__).with_name("styles.py")
EXAMPLE = Path(__file__).parents[3] / "docs" / "examples" / "http_store" / "store.py"
QUICK = ("Streams", "Datagrams", "Threads", "Selector", "Http")
SLOW = ("Aiohttp", "FastApi")


@pytest.fixture(autouse=True)
def _own_folders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr("sys.pycache_prefix", sys.pycache_prefix)


@pytest.mark.parametrize("style", [*QUICK, *(pytest.param(each, marks=pytest.mark.slow) for each in SLOW)])
@pytest.mark.slow
def test_a_correct_service_serves_and_repeats_its_trace(style):
    space = open_space(f"{STYLES}:{style}", (), Limits())
    case = draw(space, 0)
    one, other = (simulate(case, space.resolve(case), trace=True) for _ in range(2))
    assert one.trace.digest() == other.trace.digest()
    assert assess(space.resolve(case), one).valid is True
    assert sum(line["type"] == "ok" for line in one.lines) > 30


@pytest.mark.slow
def test_measuring_coverage_leaves_a_service_as_it_is():
    space = open_space(f"{STYLES}:Selector", (), Limits())
    case = draw(space, 0)
    assert measure(case, space.resolve(case))[0].lines == simulate(case, space.resolve(case)).lines


@pytest.mark.seeds(seconds=90, step=5)
@pytest.mark.parametrize("style", [*QUICK, *SLOW])
def test_a_search_finds_nothing_in_a_correct_service(style, seeds):
    for first in seeds:
        assert search(f"{STYLES}:{style}", seeds=range(first, first + 5)).outcomes["ok"] > 50


@pytest.mark.slow
def test_the_examples_stale_reads_are_found():
    space = open_space(f"{EXAMPLE}:Store", (), Limits())
    cases = (draw(space, seed) for seed in range(5))
    assert any(
        "LIN" in assess(space.resolve(each), simulate(each, space.resolve(each))).kinds for each in cases
    )


@pytest.mark.parametrize("kind", ["lossy", "partition"])
@pytest.mark.slow
def test_a_stale_read_on_a_lossy_network_shrinks_to_one_partition_and_no_preemption(kind):
    space = open_space(f"{STYLES}:Gossip", (), Limits("3"))
    script = [
        ScriptedOperation(at * SECOND, at % 2, "read" if at % 2 else "write", "k", None if at % 2 else at)
        for at in range(8)
    ]
    case = replace(
        draw(space, 0),
        operations=tuple(script),
        plan=Plan(0, 8.0, 0.0, faults=(PlannedFault("partition-1", kind, 0.1, at=7.8),)),
        settings={**draw(space, 0).settings, "preemption": 0.03},
        environment=Environment(Network(loss=0.001)),
        overrides=(Override(Address("n1", "n2", "json", 1), None),),
        crash_points=(),
    )
    shrunk = shrink(case, "LIN", runs=16).case
    assert (shrunk.environment, shrunk.faults) == (EVEN, {"partition"})
    assert len(shrunk.operations) <= 3
    assert not shrunk.settings["preemption"]


@pytest.mark.slow
def test_the_same_class_runs_on_processes(capsys):
    words = ["run", f"{STYLES}:Threads", "--faults", "none", "--time-limit", "3", "--operation-timeout", "20"]
    main([*words, "--json"])
    verdict = json.loads(capsys.readouterr().out)
    history = (Path(verdict["run"]) / "history.jsonl").read_text().splitlines()
    assert verdict["valid"] is not False
    assert any(json.loads(line)["type"] == "ok" for line in history)


@pytest.mark.slow
def test_a_failed_import_on_processes_is_no_crash(tmp_path, capsys):
    body = "request = print\n    def main(self): import no_such_module"
    (tmp_path / "mine.py").write_text(
        f"from splitbrain.systems import Service\nclass Mine(Service):\n    {body}\n"
    )
    main(["run", "mine.py:Mine", "--nodes", "1", "--faults", "none", "--time-limit", "1", "--json"])
    output = capsys.readouterr().out
    assert json.loads(output)["valid"] == "unknown"
    assert "can't load its program" in output


@pytest.mark.parametrize(
    ("body", "sentence"),
    [
        ("def request(self, operation): pass", r"needs a method main\(self\)"),
        ("def main(self): pass", r"needs either a method request\(self, operation\)"),
        ("source = 'nowhere'; main = request = print", "nowhere, which is no folder"),
        ("packages = ('no_such',); main = request = print", "package no_such, which is not installed"),
        ("packages = ('click',); request = print\n    def main(self): click.echo()", "Import it inside main"),
        ("request = print\n    def main(self): self.run_script('gone.py')", "gone.py does not exist"),
    ],
)
def test_a_mistake_in_the_class_is_a_sentence(tmp_path, body, sentence):
    file = tmp_path / "mine.py"
    file.write_text(
        f"import click\nfrom splitbrain.systems import Service\nclass Mine(Service):\n    {body}\n"
    )
    with pytest.raises(UsageError, match=sentence):
        survey(f"{file}:Mine", (), Limits())
