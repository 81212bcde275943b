"""Writes small programs, and runs the command on them in this process."""

import json
import sys
import textwrap
from dataclasses import dataclass
from pathlib import Path

import pytest

from splitbrain.main import main

PRELUDE = """
import json, os, sys

def send(dest, body, src=None):
    print(json.dumps({"src": src or me, "dest": dest, "body": body}), flush=True)

def reply(to, **fields):
    send(to["src"], {"type": to["body"]["type"] + "_ok", "in_reply_to": to["body"]["msg_id"], **fields})

def messages(answer_init=True):
    global me, nodes
    for line in sys.stdin:
        message = json.loads(line)
        if message["body"].get("type") == "init":
            me, nodes = message["body"]["node_id"], message["body"]["node_ids"]
            if answer_init:
                reply(message)
                continue
        yield message, message["body"]
"""


@dataclass(frozen=True)
class Ended:
    code: int
    verdict: dict
    err: str

    @property
    def reason(self):
        return self.verdict["reason"]

    @property
    def measured(self):
        return self.verdict["measurements"]

    @property
    def run(self):
        return Path(self.verdict["run"])

    @property
    def failed_sanity_checks(self):
        return {each["gate"] for each in self.verdict["gates"] if not each["held"]}


@pytest.fixture(autouse=True)
def _own_folders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(sys, "pycache_prefix", sys.pycache_prefix)


@pytest.fixture
def program(tmp_path):
    """Write an executable: a file beside the tests, or a text that may use the functions above."""

    def write(source):
        text = (
            Path(__file__).with_name(source).read_text()
            if source.endswith(".py")
            else PRELUDE + textwrap.dedent(source)
        )
        path = tmp_path / "node"
        path.write_text(f"#!{sys.executable} -IS\n{text}")
        path.chmod(0o755)
        return "./node"

    return write


@pytest.fixture
def splitbrain(capsys):
    def call(*words):
        words = [str(each) for each in words]
        words.insert(words.index("--") if "--" in words else len(words), "--json")
        code = main(words)
        out, err = capsys.readouterr()
        return Ended(code, json.loads(out), err)

    return call


@pytest.fixture
def run(splitbrain):
    """Run two nodes for a short time; later flags override these."""

    def call(system, workload, *words):
        brief = ("--time-limit", 0.6) if "--plan" not in words else ()
        usual = (
            "--nodes",
            2,
            "--rate",
            200,
            "--operation-timeout",
            20,
            "--seed",
            1,
            "--setting",
            "settle=0.2",
        )
        patient = ("--setting", "init_timeout=50") if ":" not in system else ()
        return splitbrain("run", system, "--workload", workload, *brief, *usual, *patient, *words)

    return call
