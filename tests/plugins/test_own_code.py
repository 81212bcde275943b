"""How a user's file is loaded: once, with what it inherits, and with the packages that it imports."""

import pickle

import pytest

from splitbrain.plugins import registry
from splitbrain.report.narrative.phrases import NO_WORDS, words_of
from splitbrain.runner.plan_choice import plan_of
from splitbrain.spec.resolve import resolve_parts

NODE = """
from splitbrain.systems import KeyValueMachine, Node
{imports}

class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        self.reply(request, self.machine.apply(operation))
"""

SUBCLASS = """
from splitbrain.systems.two_phase_commit import TwoPhaseCommit

class Mine(TwoPhaseCommit):
    name = "mine"
    {more}
"""

PROMISE = """
from splitbrain.systems import Property

class Own(Property):
    name, summary = "own", "nothing"

    def check(self, run):
        return []
"""


def node_in(file):
    return registry.find("systems", f"{file}:Store").value.roles["server"].node


def test_a_file_is_loaded_once_until_it_changes(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(NODE.format(imports=""))
    first = node_in(file)
    assert node_in(file) is first
    assert pickle.loads(pickle.dumps(first)) is first
    file.write_text(NODE.format(imports="import json"))
    assert node_in(file) is not first


def promises_of(system):
    workload = registry.find("workloads", system.workloads[0]).value
    return {each.name for each in resolve_parts(system, (), workload, {}).promises}


def test_a_subclass_of_a_reference_system_keeps_its_promises_and_plans(tmp_path):
    (tmp_path / "mine.py").write_text(SUBCLASS.format(more=""))
    mine = registry.find("systems", f"{tmp_path}/mine.py:Mine").value
    base = mine.__base__
    assert promises_of(mine) == promises_of(base)
    bug = next(each for each in base.bugs if each.plan)
    assert plan_of(mine, bug) == plan_of(base, bug)


def test_a_subclass_adds_promises_from_a_file_of_the_same_name(tmp_path):
    more = 'checked_properties = (*TwoPhaseCommit.checked_properties, "./promises.py:Own")'
    (tmp_path / "mine.py").write_text(SUBCLASS.format(more=more))
    (tmp_path / "promises.py").write_text(PROMISE)
    mine = registry.find("systems", f"{tmp_path}/mine.py:Mine").value
    assert promises_of(mine) == {*promises_of(mine.__base__), "own"}


def test_a_subclass_of_a_reference_system_keeps_its_phrases():
    class Mine(registry.find("systems", "raft").value):
        pass

    assert words_of(Mine).quiet == words_of(Mine.__base__).quiet != NO_WORDS.quiet


@pytest.mark.cluster
@pytest.mark.slow
def test_a_node_on_processes_imports_installed_packages_and_those_on_the_path(judged, tmp_path, monkeypatch):
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "elsewhere" / "on_the_path.py").write_text("")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "elsewhere"))
    (tmp_path / "mine.py").write_text(NODE.format(imports="import orjson, on_the_path"))
    ended = judged(
        "run", f"{tmp_path}/mine.py:Store", "--nodes", 1, "--faults", "none", "--time-limit", 1, "--rate", 50
    )
    assert ended.code in (0, 2), ended.err
    assert '"ok"' in (ended.run / "history.jsonl").read_text()
