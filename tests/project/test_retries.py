"""A real run is repeated only on evidence, and each repetition is counted."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = """
import os, signal, subprocess
import conftest

def unknown(*gates):
    return {"valid": "unknown", "gates": [{"gate": gate, "held": False} for gate in gates]}

def test_a_missed_bug(conclusive, monkeypatch):
    monkeypatch.setattr(conftest, "STALL_SECONDS", 1000)

    def is_repeated(*gates):
        verdicts = iter([unknown(*gates), {"valid": False}])
        return conclusive(lambda: next(verdicts), dict)["valid"] is False

    assert is_repeated("seeded-bug-found", "triggers-fired")
    assert not is_repeated("seeded-bug-found", "harness-sound")
    assert not is_repeated("triggers-fired")

def test_without_a_stall(conclusive, monkeypatch):
    monkeypatch.setattr(conftest, "STALL_SECONDS", 1000)
    verdicts = iter([unknown("served-after-faults"), {"valid": True}])
    assert conclusive(lambda: next(verdicts), dict)["valid"] == "unknown"

def test_with_a_stall(conclusive):
    verdicts = iter([unknown("served-after-faults"), {"valid": True}])

    def run():
        subprocess.run(["sh", "-c", "kill -STOP $PPID; sleep 0.5; kill -CONT $PPID"])
        return next(verdicts)

    assert conclusive(run, dict)["valid"] is True
"""


@pytest.mark.slow
def test_an_unknown_run_is_repeated_after_a_stall_or_a_missed_bug_and_not_otherwise(tmp_path):
    shutil.copy(Path(__file__).parents[1] / "conftest.py", tmp_path)
    (tmp_path / "test_them.py").write_text(TESTS)
    done = subprocess.run(
        [sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout
    assert "real runs repeated: 2" in done.stdout
    assert "test_with_a_stall: the machine stalled for" in done.stdout
