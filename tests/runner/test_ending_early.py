"""A run that is interrupted ends soon, and one that was killed still tells its faults."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.cluster, pytest.mark.needs("ip", "nft")]
PROGRAMS = Path(__file__).parents[1] / "programs/excused"
ADAPTER = f"""
import sys
sys.path.insert(0, {str(PROGRAMS)!r})
import adapters

class NeverBack(adapters.Store):
    startup = 600.0
    settings = {{"habit": "never-listens"}}

class NeverUp(NeverBack):
    def start(self, node):
        return ["sh", "-c", "echo started; sleep 3600"]
"""


def start(tmp_path, *words):
    (tmp_path / "mine.py").write_text(ADAPTER)
    command = [sys.executable, "-m", "splitbrain", *words, "--seed", "1"]
    return subprocess.Popen(
        command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )


def has_phase(tmp_path, phase):
    return any(f'"{phase}"' in file.read_text() for file in tmp_path.glob("store/**/2*/faults.jsonl"))


@pytest.mark.parametrize("command", ["run", "explore"])
def test_an_interrupt_does_not_wait_for_a_server_to_come_back(command, tmp_path, wait_until):
    with start(tmp_path, command, "./mine.py:NeverBack", "--faults", "kill") as process:
        wait_until(lambda: has_phase(tmp_path, "end"))
        process.terminate()
        output, _ = process.communicate(timeout=120)  # far less than the server may take
    assert process.returncode == 2, output
    assert "did not end" not in output
    assert "no verdict" not in output


def test_nor_for_one_to_start(tmp_path, wait_until):
    with start(tmp_path, "run", "./mine.py:NeverUp", "--faults", "kill") as process:
        wait_until(lambda: any(tmp_path.glob("store/*/2*/run.json")))
        wait_until(lambda: subprocess.run(["pgrep", "-f", "sleep 3600"], check=False).returncode == 0)
        process.terminate()
        output, _ = process.communicate(timeout=120)
    assert process.returncode != 0
    assert "Traceback" not in output


def test_a_run_that_was_killed_is_checked_with_the_faults_that_it_had_recorded(tmp_path, wait_until):
    with start(tmp_path, "run", "kv", "--faults", "pause", "--time-limit", "60") as process:
        wait_until(lambda: has_phase(tmp_path, "observed"))
        process.send_signal(signal.SIGKILL)
    command = [sys.executable, "-m", "splitbrain", "check", "store/kv/latest", "--json"]
    verdict = json.loads(subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).stdout)
    first, *_ = verdict["context"]["faults"]
    assert (first["fault"], first["down"]) == ("pause", ["n1"])
    assert first["ended"] > first["began"]
