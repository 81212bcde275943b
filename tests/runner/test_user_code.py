"""A user's fault or workload can't end a run quietly, or hold it up for ever."""

import sys
from pathlib import Path

import pytest

import splitbrain
from splitbrain.backends.sim.watchdog import VARIABLE, StuckError
from splitbrain.errors import UsageError
from splitbrain.main import main

pytestmark = pytest.mark.costly

FILE = Path(__file__).with_name("misbehaving.py")
BACKENDS = ["sim", pytest.param("local", marks=[pytest.mark.cluster, pytest.mark.slow])]


def run(store, on, *, fault=None, workload=None):
    more = {"workload": f"{FILE}:{workload}"} if workload else {}
    faults = [f"{FILE}:{fault}"] if fault else []
    return splitbrain.run(
        "quorum-kv", on=on, nodes=3, faults=faults, time_limit=9, rate=20, store=store, **more
    )


@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.parametrize(
    ("code", "message"),
    [
        ({"fault": "Quits"}, r"misbehaving.py, line \d+, in begin, called sys.exit\(0\)"),
        ({"workload": "QuittingLoad"}, r"misbehaving.py, line \d+, .* called sys.exit\(0\)"),
        ({"fault": "NoNode"}, "fault no-node has a step on the node 'n99'"),
        ({"fault": "NoJson"}, "fault no-json has a step `Call` with a value that is no JSON"),
    ],
)
def test_a_mistake_is_the_users_error(tmp_path, on, code, message):
    with pytest.raises(UsageError, match=message):
        run(tmp_path, on, **code)


@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.parametrize(
    ("code", "name"), [({"fault": "Hangs"}, "fault hangs"), ({"workload": "HangingLoad"}, "generator")]
)
def test_a_hang_is_ended_and_named(tmp_path, monkeypatch, on, code, name):
    monkeypatch.setattr("splitbrain.runner.user_code.LEAST_SECONDS", 1)
    monkeypatch.setenv(VARIABLE, "1")
    with pytest.raises(StuckError, match=rf"{name} did not return within 1 s. .* misbehaving.py, line"):
        run(tmp_path, on, **code)


@pytest.mark.parametrize("more", [[], ["--dry-run"]])
def test_no_command_ends_with_the_exit_code_of_a_users_code(tmp_path, capsys, more):
    words = ["run", "kv", "--on", "sim", "--faults", f"{FILE}:QuitsEarly", "--store", str(tmp_path)]
    assert main([*words, *more]) == 64
    assert "misbehaving.py, line" in capsys.readouterr().err


def test_an_exit_in_a_place_that_nothing_guards_is_no_pass_either(monkeypatch):
    monkeypatch.setattr("splitbrain.cli.run.show_plan", lambda *_, **__: sys.exit(0))
    assert main(["run", "kv", "--dry-run"]) == 64
