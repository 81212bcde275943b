"""The commands that only read files need nothing of Unix. This imitates Windows, and is no run on it."""

import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.main import main

HISTORY = Path(__file__).parents[2] / "histories/recorded/register-stale-read.jsonl"


@pytest.fixture
def without_unix(tmp_path):
    def run(code, *words):
        command = [sys.executable, Path(__file__).with_name("like_windows.py"), *words]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == code, done.stderr
        assert "Traceback" not in done.stderr
        return done.stderr

    return run


def test_a_history_is_checked_verified_and_explained(without_unix):
    without_unix(1, "check", "--model=register", HISTORY, "--certificate=proof.json")
    without_unix(0, "verify", "proof.json", HISTORY)
    without_unix(1, "explain", "--model=register", HISTORY, "--witness=witness.html")


def test_a_stored_run_is_checked_and_reported(without_unix, tmp_path):
    assert (
        main(
            [
                "run",
                "kv",
                "--on=sim",
                "--faults=none",
                "--time-limit=2",
                "--rate=50",
                "--seed=1",
                f"--store={tmp_path}",
            ]
        )
        == 0
    )
    without_unix(0, "check", "kv/latest")
    without_unix(0, "report", "kv/latest")


def test_another_command_says_what_it_needs(without_unix):
    (sentence,) = without_unix(64, "run", "raft").splitlines()
    assert "needs Linux" in sentence
