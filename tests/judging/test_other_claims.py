"""Any model, level or property can be put to a run, and what is asked for is checked or refused."""

import json

import pytest

import splitbrain
from splitbrain.errors import UsageError
from splitbrain.main import main

pytestmark = pytest.mark.costly
SHORT = {"on": "sim", "faults": "none", "time_limit": 2, "rate": 100, "seed": 1, "workload": "register"}
MINE = """
from splitbrain.checkers.models import ILLEGAL, Model
from splitbrain.systems import Broken, Property


class Forgetful(Model):
    name = "forgetful"

    def step(self, state, call):
        return ILLEGAL if call.f == "read" and call.known and call.result is not None else state


class Few(Property):
    name, summary = "few", "there are few operations"

    def check(self, run):
        if len(run.operations) > {most}:
            yield Broken("MANY", "Too many operations.", ((run.operations[0], "is the first"),))
"""


def write_mine(folder, most):
    (folder / "mine.py").write_text(MINE.format(most=most))
    return folder / "mine.py"


def stored(folder, system="kv", **options):
    return splitbrain.run(system, store=folder / "store", **SHORT | options)


def files_of(run):
    return {file: file.read_bytes() for file in run.rglob("*") if file.is_file()}


@pytest.mark.parametrize(
    ("option", "value", "code"),
    [("--property", "{}:Few", 1), ("--model", "{}:Forgetful", 1), ("--consistency", "sequential", 0)],
)
def test_a_stored_run_takes_another_claim_and_keeps_its_verdict(tmp_path, capsys, option, value, code):
    run = tmp_path / stored(tmp_path).run
    before = files_of(run)
    assert main(["check", str(run), option, value.format(write_mine(tmp_path, 5)), "--json"]) == code
    checks = [each["checker"] for each in json.loads(capsys.readouterr().out)["checks"]]
    assert ("sequential" in checks, "linearizable" in checks) == (not code, bool(code))
    assert files_of(run) == before
    assert main(["check", str(run)]) == 0


def test_a_corrected_property_replaces_the_runs_copy(tmp_path):
    few = f"{write_mine(tmp_path, 5)}:Few"
    run = stored(tmp_path, promises=[few]).run
    write_mine(tmp_path, 5_000)
    assert splitbrain.check(run).valid is False
    assert splitbrain.check(run, properties=[few]).valid is True


def test_a_run_keeps_the_model_that_it_was_given(tmp_path):
    verdict = stored(tmp_path, model=f"{write_mine(tmp_path, 5)}:Forgetful")
    (tmp_path / "mine.py").unlink()
    assert (verdict.valid, splitbrain.check(verdict.run).valid) == (False, False)


def test_a_level_that_the_model_lacks_is_refused(tmp_path):
    with pytest.raises(UsageError, match="can't be checked for linearizable"):
        stored(tmp_path, model="g-set", promises=["linearizable"])
    with pytest.raises(UsageError, match="can't be checked for linearizable"):
        splitbrain.check(stored(tmp_path).run, "g-set", consistency="linearizable")


def test_a_file_has_no_properties():
    with pytest.raises(UsageError, match="--property takes the folder of a run"):
        splitbrain.check([], properties=["assertions"])


@pytest.mark.parametrize(
    ("read", "model", "valid"), [([], None, True), ([], "grow-set", False), ([1], "grow-set", True)]
)
def test_the_linearizable_set_takes_final_reads(read, model, valid):
    calls = [("add", 1, 1), ("read", None, read), ("final-read", None, [1])]
    lines = [
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, *values in calls
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    ]
    verdict = splitbrain.check(lines, model)
    assert verdict.valid is valid
    assert model is None or splitbrain.verify(verdict.certificate, lines).holds
