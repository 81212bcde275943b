"""`splitbrain mutate` on a user's own file."""

from pathlib import Path

import pytest

STORE = """\
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.kv.system import KvSystem
from splitbrain.systems import Role


class Store(KvNode):
    def setup(self):
        super().setup()
        self.served = 0

    def serve_any(self, request, operation):
        if self.served > 1_000_000:
            self.served += 1
        if request is None:
            self.served += 1
        while 1 < 1:
            pass
        super().serve_any(request, operation)


class Mine(KvSystem):
    name = "mine"
    roles = {"server": Role(Store, fixed=True)}
    bugs = ()
"""
QUICK = ("--runs", 3, "--jobs", 1)


@pytest.fixture
def mutate(splitbrain, tmp_path):
    def call(*arguments, source=STORE, **how):
        (tmp_path / "store.py").write_text(source)
        return splitbrain("mutate", "store.py:Mine", *arguments, cwd=tmp_path, **how)

    return call


@pytest.mark.slow
def test_each_mutant_is_detected_survives_or_is_counted_apart(mutate, tmp_path):
    ended = mutate(*QUICK)
    outcomes = {each["description"]: each["outcome"] for each in ended.verdict["mutants"]}
    assert ended.code == 0
    assert outcomes["takes `request is None` to be true"] == "survived"
    assert outcomes["`1 < 1` becomes `1 <= 1`"] == "crashed"
    assert outcomes["takes `self.machine.is_read(operation)` to be true"] in ("detected", "crashed")
    assert (tmp_path / "store.py").read_text() == STORE


@pytest.mark.slow
def test_a_survivor_is_listed_with_its_line(mutate):
    source = STORE.replace("while 1 < 1", "while False")
    ended = mutate(*QUICK, "--only", "store.py", source=source, json_output=False)
    assert "store.py:14: Store.serve_any\n    takes `request is None` to be true\n" in ended.out
    assert "Detected 0 of 3 mutants within 3 seeds." in ended.out


@pytest.mark.slow
def test_a_system_that_fails_unchanged_is_refused(mutate):
    source = STORE.replace("super().serve_any(request, operation)", "raise ValueError")
    ended = mutate(*QUICK, source=source, json_output=False)
    assert ended.code == 64
    assert "fails with seed 0 without any mutation" in ended.err


@pytest.mark.slow
def test_a_system_that_serves_no_read_unchanged_is_refused(splitbrain, tmp_path):
    flawed = Path(__file__).parents[1] / "simulation/flawed.py"
    ended = splitbrain("mutate", f"{flawed}:Unreadable", *QUICK, cwd=tmp_path, json_output=False)
    assert (ended.code, "No read succeeded" in " ".join(ended.err.split())) == (64, True), ended.err


@pytest.mark.slow
def test_a_filter_that_matches_nothing_is_refused(mutate):
    ended = mutate("--only", "election", json_output=False)
    assert ended.code == 64
    assert "No mutant's file or method contains election" in ended.err
