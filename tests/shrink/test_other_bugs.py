"""Shrinking a simulated run keeps one candidate for each other symptom that it meets."""

import json
from datetime import UTC, datetime
from pathlib import Path

import pytest

from splitbrain.main import main
from splitbrain.search.generate.cases import draw_case
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.simulation.stored_run import keep_case
from splitbrain.spec.resolve import resolve
from splitbrain.store.findings.catalog import findings_of_store
from tests.campaign.tin import let_short_nights_pass

pytestmark = pytest.mark.slow

SYSTEM = """
from splitbrain.systems import KeyValueMachine, Node, Role, System
from splitbrain.workloads.register import ReadWriteWorkload


class Store(Node):
    def setup(self):
        self.was_written = False

    def serve_any(self, request, operation):
        self.was_written |= operation["type"] == "write"
        if not self.was_written:
            raise KeyError(operation["key"])
        self.reply(request, KeyValueMachine().apply(operation))


class Few(ReadWriteWorkload):
    name, most_operations = "few", 12


class Lossy(System):
    name, summary, recovery = "lossy", "loses every write, and crashes if a read comes first", 0.5
    roles, workloads, tolerates = {"store": Role(Store)}, ("./lossy.py:Few",), ("pause",)
    defaults = {"rate": 5}
"""


@pytest.fixture
def case(tmp_path, monkeypatch):
    """Return a case that only loses a write."""
    monkeypatch.chdir(tmp_path)
    Path("lossy.py").write_text(SYSTEM)
    cases = (draw_case(f"{tmp_path}/lossy.py:Lossy", (), seed) for seed in range(100))
    return next(one for one in cases if assess(resolve(one), simulate(one, resolve(one))).kinds == ("LIN",))


def test_another_bug_becomes_one_finding_of_the_store(case, capfd):
    _, run = keep_case(case, Path("store"), datetime.now(UTC))
    for _ in range(2):
        capfd.readouterr()
        assert main(["shrink", str(run.path), "--json", "--allow=."]) == 1
        (other,) = json.loads(capfd.readouterr().out)["other_bugs"]
    found = {finding.kind: finding.runs for finding in findings_of_store(Path("store"))}
    assert found == {"LIN": 1, "CRASH": 1}
    assert Path("store/lossy/latest").resolve() == run.path.resolve()
    assert main(["replay", f"{other}/replay.json", "--allow=."]) == 1


def test_a_night_whose_shrinking_meets_another_bug_fails(case, capfd, monkeypatch):
    let_short_nights_pass(monkeypatch)
    known = '[{system = "lossy", kind = "LIN", until = 2999-01-01}]'
    tests = '[{system = "./lossy.py:Lossy"}]'
    Path("night.toml").write_text(f"runs = 1\nseed = {case.seed}\nknown = {known}\ntests = {tests}\n")
    assert main(["campaign", "night.toml", "--jobs=1", "--allow=.", "--json"]) == 1
    assert "Shrinking has found another bug" in json.loads(capfd.readouterr().out)["reason"]
