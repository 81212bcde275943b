"""A file in the current folder shadows no module of a child Python."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.support.python import python_command, safe_spawning

COMMAND = Path(sys.executable).with_name("splitbrain")


@pytest.mark.parametrize(
    ("is_sent_path", "is_on_our_path", "is_shadowed"),
    [(True, True, False), (False, False, False), (False, True, True)],
)
def test_a_child_imports_from_the_current_folder_only_as_its_parent_does(
    tmp_path, monkeypatch, is_sent_path, is_on_our_path, is_shadowed
):
    (tmp_path / "colorsys.py").write_text("print('shadow')")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [str(tmp_path)] if is_on_our_path else [])
    command = python_command("-S", "-c", "import colorsys", is_sent_path=is_sent_path)
    assert bool(subprocess.check_output(command)) is is_shadowed


@pytest.mark.parametrize("before", [None, "1"])
def test_the_programs_under_test_get_the_variable_only_from_the_user(monkeypatch, before):
    monkeypatch.setattr(sys, "argv", [str(COMMAND)])
    monkeypatch.setattr(os, "environ", {"PYTHONSAFEPATH": before} if before else {})
    with safe_spawning():
        assert os.environ["PYTHONSAFEPATH"]
    assert os.environ.get("PYTHONSAFEPATH") == before


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", ["explore kv --runs 8 --jobs 2", "campaign night.toml --jobs 2"], ids=["explore", "campaign"]
)
@pytest.mark.parametrize("python", [[], [sys.executable, "-E"]], ids=["pip", "pipx"])
def test_no_command_runs_a_file_that_is_named_like_a_module(tmp_path, words, python):
    for name in ("signal", "socket", "queue", "json", "click", "msgspec"):
        (tmp_path / f"{name}.py").write_text("open('shadowed', 'w').close(); raise SystemExit(9)")
    (tmp_path / "night.toml").write_text('runs = 8\n[[tests]]\nsystem = "kv"\n')
    ended = subprocess.run([*python, COMMAND, *words.split()], cwd=tmp_path, capture_output=True, check=False)
    assert not (tmp_path / "shadowed").exists()
    assert ended.returncode in (0, 2), ended  # so few runs may be inconclusive


PROGRAM = """
import json, os, sys
for line in sys.stdin:
    request = json.loads(line)
    body = {**request["body"], "in_reply_to": request["body"]["msg_id"]}
    body["type"] += "_ok"
    assert os.environ["PYTHONPATH"].endswith("foreign")
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
"""
SYSTEM = """
import os
from mine import Store
from splitbrain.systems import Role, System

assert os.environ["PYTHONPATH"].endswith("foreign")

class Mine(System):
    name, summary = "mine", "a store whose node comes from PYTHONPATH"
    roles = {"store": Role(Store)}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        "check --model register history.jsonl",
        "explore ./system.py:Mine --faults pause --runs 8 --jobs 2",
        "explore ./service.py:Stored --faults pause --runs 2 --jobs 1",
        pytest.param(
            "run ./echo.py --workload echo --nodes 1 --faults none --time-limit 1", marks=pytest.mark.cluster
        ),
    ],
    ids=["check", "workers", "hash-seed", "program"],
)
def test_under_pipx_a_library_of_another_python_stops_nothing_and_programs_get_the_variable(tmp_path, words):
    foreign = tmp_path / "foreign"
    foreign.mkdir()
    for name in ("orjson", "msgspec", "click", "typing"):
        (foreign / f"{name}.py").write_text("raise ImportError('built for another Python')")
    (foreign / "mine.py").write_text(
        "from splitbrain.systems import KeyValueMachine, Node\n"
        "class Store(Node):\n"
        "    def setup(self): self.machine = KeyValueMachine()\n"
        "    def serve_any(self, request, operation): self.reply(request, self.machine.apply(operation))\n"
    )
    (tmp_path / "system.py").write_text(SYSTEM)
    (tmp_path / "service.py").write_text(
        "from splitbrain.systems import KeyValueMachine, Service\n"
        "class Stored(Service):\n"
        "    nodes = 1\n"
        "    def main(self): self.machine = KeyValueMachine()\n"
        "    def handle(self, operation): return self.machine.apply(operation)\n"
    )
    (tmp_path / "echo.py").write_text(f"#!{sys.executable}{PROGRAM}")
    (tmp_path / "echo.py").chmod(0o755)
    calls = [(kind, f) for f in ("write", "read") for kind in ("invoke", "ok")]
    lines = [json.dumps({"process": 0, "type": kind, "f": f, "value": 1}) for kind, f in calls]
    (tmp_path / "history.jsonl").write_text("\n".join(lines))
    ended = subprocess.run(
        [sys.executable, "-E", COMMAND, *words.split()],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(foreign)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert re.search(r"(?m)^(VALID|UNKNOWN +No violation in)", ended.stdout), ended
