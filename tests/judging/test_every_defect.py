"""One table: a store that serves less after a fault fails in every command, and its correct twin passes."""

import json
import shutil
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import splitbrain
from splitbrain.testing import ViolationFound, simulate
from tests.fixtures.command import call

OUTAGES = {"LIVE", "UNREADABLE", "UNWRITABLE"}
RUN = ("--faults", "kill", "--time-limit", 10, "--rate", 40, "--seed", 1)
WHAT = {
    "everything": {},
    "a kind": {"kind": "write"},
    "a key": {"key": "k0", "kind": "write"},
    "a node": {"node": "gateway2"},
    "a share": {"share": 0.5},
}
DEFECTS = [
    pytest.param({**what, "how": how}, id=f"{how} for {name}")
    for name, what in WHAT.items()
    for how in ("refuses", "is silent")
]
TWINS = [
    pytest.param({"how": "serves"}, id="one node"),
    pytest.param({"how": "serves", "node": "gateway2"}, id="gateways"),
]


def write_store(folder, defect):
    """Write a store with a defect into a file, and return its reference."""
    shutil.copy(Path(__file__).with_name("lessened.py"), folder / "store.py")
    base = "BehindGateways" if "node" in defect else "Single"
    with (folder / "store.py").open("a") as file:
        file.write(f"\n\nclass Drawn({base}):\n    settings = {{**Single.settings, **{defect!r}}}\n")
    return f"{folder}/store.py:Drawn"


def run_simulated(system, folder):
    return call(("run", system, "--on", "sim", *RUN), cwd=folder)


def explore(system, folder):
    return call(("explore", system, "--runs", 100, "--seed", 1, "--jobs", 1), cwd=folder)


def campaign(system, folder, runs=20):
    plan = f"seed = 1\nshrink = 0\n\n[[tests]]\nsystem = {json.dumps(system)}\nruns = {runs}\n"
    (folder / "night.toml").write_text(plan)
    return call(("campaign", "night.toml", "--jobs", 1, "--allow", "store.py"), cwd=folder)


def campaign_that_can_pass(system, folder):
    return campaign(system, folder, runs=100)


COMMANDS = [run_simulated, explore, campaign]


@pytest.mark.slow
@pytest.mark.sampled(10)
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("defect", DEFECTS)
def test_a_store_that_serves_less_fails(command, defect, tmp_path):
    ended = command(write_store(tmp_path, defect), tmp_path)
    assert ended.code == 1, ended.verdict["reason"]


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize("command", [run_simulated, explore, campaign_that_can_pass])
@pytest.mark.parametrize("twin", TWINS)
def test_its_twin_passes(command, twin, tmp_path):
    ended = command(write_store(tmp_path, twin), tmp_path)
    assert ended.code == 0, ended.verdict["reason"]


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.sampled(2)
@pytest.mark.parametrize("defect", [*DEFECTS, *TWINS])
def test_processes_get_the_same_verdict(defect, tmp_path, judged):
    ended = judged("run", write_store(tmp_path, defect), "--on", "local", *RUN)
    assert ended.code == (defect["how"] != "serves"), ended.verdict["reason"]


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("defect", DEFECTS)
def test_its_failure_can_be_shrunk_and_replayed_and_is_gone_after_the_fix(defect, tmp_path):
    run = run_simulated(write_store(tmp_path, defect), tmp_path).run
    assert call(("shrink", run, "--runs", 60, "--output", "small.json"), cwd=tmp_path).code in (0, 1)
    replayed = call(("replay", "small.json"), cwd=tmp_path)
    assert (replayed.code, replayed.kinds & OUTAGES) == (1, replayed.kinds)
    write_store(tmp_path, {**defect, "how": "serves"})
    fixed = call(("replay", "small.json", "--allow", "store.py"), cwd=tmp_path)
    assert fixed.code == 0, fixed.verdict["reason"]


@pytest.mark.costly
@pytest.mark.sampled(5)
@pytest.mark.parametrize("defect", DEFECTS)
def test_it_fails_under_pytest(defect, tmp_path):
    system = write_store(tmp_path, defect)
    with pytest.raises(ViolationFound) as failure:
        simulate(system, seeds=20, directory=tmp_path, shrink_seconds=0, check_determinism=False)
    assert set(failure.value.kinds) <= OUTAGES


UNIQUE_IDS = """#!/usr/bin/env python3
import json
import sys
import uuid

for count, line in enumerate(sys.stdin):
    request = json.loads(line)
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    if request["body"]["type"] == "generate" and count != FORGOTTEN:
        body["id"] = str(uuid.uuid4())
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize("forgotten", [3, None], ids=["one reply lacks its id", "its twin"])
@pytest.mark.parametrize(
    "command",
    [("run", "--on", "sim", "--time-limit", 5), ("explore", "--runs", 3, "--jobs", 1)],
    ids=["run", "explore"],
)
def test_a_malformed_reply_is_named_by_every_command(command, forgotten, tmp_path):
    program = tmp_path / "ids.py"
    program.write_text(UNIQUE_IDS.replace("FORGOTTEN", repr(forgotten)))
    program.chmod(0o755)
    options = ("--workload", "unique-ids", "--faults", "none", "--seed", 1)
    ended = call((command[0], "./ids.py", *options, *command[1:]), cwd=tmp_path)
    assert ("expected a field `id`" in ended.verdict["reason"]) is bool(forgotten)
    if forgotten:
        assert (ended.code, ended.verdict["causes"][0]) == (2, "malformed-reply")


CHOICES = {
    "how": st.sampled_from(["refuses", "is silent"]),
    "kind": st.sampled_from(["read", "write"]),
    "key": st.sampled_from(["k0", "k1"]),
    "node": st.sampled_from(["gateway1", "gateway3"]),
    "share": st.sampled_from([0.4, 0.6, 0.9]),
}
# Two things narrow what fails. A share of one key, or of one node's writes, is too rare to tell.
NARROWED = [("kind", "node"), ("kind", "share"), ("key", "node"), ("node", "share"), ("key",)]


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("narrowed", NARROWED, ids=" and ".join)
@settings(max_examples=6, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(data=st.data())
def test_a_drawn_store_passes_neither_a_run_nor_a_search(narrowed, data, tmp_path_factory):
    defect = data.draw(st.fixed_dictionaries({name: CHOICES[name] for name in ("how", *narrowed)}))
    folder = tmp_path_factory.mktemp("drawn")
    system = write_store(folder, defect)
    verdict = splitbrain.run(system, on="sim", faults=["kill"], time_limit=10, rate=40, seed=1, store=folder)
    assert verdict.valid is not True, verdict.reason
    with pytest.raises(ViolationFound):
        simulate(system, seeds=40, directory=folder, shrink_seconds=0, check_determinism=False)
