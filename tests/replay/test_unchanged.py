"""A replay has the hash seed of its recording, and never calls a failure gone while the code is the same."""

import json
import os
import subprocess
import sys

import pytest

from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.spec.origin import origin_of

STORE = """
import os
from splitbrain.systems import KeyValueMachine, Node, Role, System

class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        machine = KeyValueMachine() if {forgets} else self.machine
        self.reply(request, machine.apply(operation))

class Mine(System):
    name, summary = "mine", "a store"
    roles = {{"store": Role(Store, fixed=True)}}
    tolerates = ("pause",)
"""
RUN = (
    "run",
    "./mine.py:Mine",
    "--on",
    "sim",
    "--faults",
    "none",
    "--time-limit",
    1,
    "--rate",
    30,
    "--seed",
    1,
)


@pytest.mark.slow
def test_a_replay_has_the_hash_seed_that_its_run_had(splitbrain, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONHASHSEED", "random")  # a fork would have a known one
    (tmp_path / "mine.py").write_text(STORE.format(forgets="not self.note('hash', of=hash('a') % 10**9)"))
    ended = splitbrain(*RUN, cwd=tmp_path)
    assert ended.code == 1
    assert json.loads((ended.run / "run.json").read_text())["origin"]["hash_seed"] is not None
    monkeypatch.setenv("PYTHONHASHSEED", "4")
    again = splitbrain("replay", ended.run, cwd=tmp_path)
    assert (again.code, again.verdict["trace"]["recorded"]) == (1, True)


@pytest.mark.slow
def test_a_campaign_stores_its_hash_seed_and_its_finding_is_replayed_with_it(
    splitbrain, tmp_path, monkeypatch
):
    monkeypatch.setenv("PYTHONHASHSEED", "random")  # a fork would have a known one
    (tmp_path / "mine.py").write_text(STORE.format(forgets="True"))
    (tmp_path / "night.toml").write_text('hours = 0.1\n[[tests]]\nsystem = "./mine.py:Mine"\nruns = 2\n')
    assert splitbrain("campaign", "night.toml", "--allow=.", cwd=tmp_path).code == 1
    (own,) = {
        json.loads(run.read_text())["origin"]["hash_seed"] for run in tmp_path.glob("**/mine/*/run.json")
    }
    assert own is not None
    order = subprocess.check_output(
        [sys.executable, "-c", "print(hash('a'))"], env={"PYTHONHASHSEED": str(own)}
    )
    (tmp_path / "mine.py").write_text(STORE.format(forgets=f"hash('a') == {int(order)}"))
    again = splitbrain("findings", "replay", cwd=tmp_path)
    assert again.code == 1, again.out + again.err


@pytest.mark.slow
@pytest.mark.cluster
def test_real_nodes_do_not_inherit_the_hash_seed_of_a_campaign(splitbrain, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONHASHSEED", "random")  # a fork would have a known one
    (tmp_path / "simulated.py").write_text(STORE.format(forgets="False").replace('"mine"', '"other"'))
    (tmp_path / "mine.py").write_text(STORE.format(forgets="'PYTHONHASHSEED' in os.environ"))
    (tmp_path / "night.toml").write_text(
        '[[tests]]\nsystem = "./simulated.py:Mine"\nruns = 1\n'
        '[[tests]]\nsystem = "./mine.py:Mine"\non = "local"\nfaults = "none"\ntime-limit = 2\nruns = 1\n'
    )
    ended = splitbrain("campaign", "night.toml", "--allow=.", cwd=tmp_path)
    assert (ended.verdict["runs"], ended.verdict["findings"]) == (2, [])


@pytest.mark.slow
def test_a_failure_is_gone_only_once_the_code_has_changed(splitbrain, tmp_path, monkeypatch):
    (tmp_path / "mine.py").write_text(STORE.format(forgets="'UNLUCKY' in os.environ"))
    monkeypatch.setitem(os.environ, "UNLUCKY", "yes")
    ended = splitbrain(*RUN, cwd=tmp_path)
    assert ended.code == 1
    monkeypatch.delenv("UNLUCKY")
    again = splitbrain("replay", ended.run, cwd=tmp_path)
    assert (again.code, again.verdict["regression"]["result"]) == (2, "unchanged")
    assert "recorded as gone" not in again.out + again.err
    (tmp_path / "mine.py").write_text(STORE.format(forgets="False"))
    assert splitbrain("replay", ended.run, cwd=tmp_path).verdict["regression"]["result"] == "gone"


@pytest.mark.parametrize("name", ["app/server.py", "app.server", "app/rules.txt"])
def test_the_code_includes_the_programs_that_it_names(name, tmp_path):
    (tmp_path / "mine.py").write_text(f"{STORE.format(forgets='False')}\nPROGRAM = {name!r}\n")
    (tmp_path / "app").mkdir()
    program = tmp_path / (name if "/" in name else "app/server.py")
    resolved = prepare(RunOptions(f"{tmp_path}/mine.py:Mine", "sim", seed=1)).resolved

    def digest_with(text):
        program.write_text(text)
        return origin_of(resolved).code

    assert digest_with("limit = 1") == digest_with("limit = 1") != digest_with("limit = 20")
