"""A run that is interrupted ends soon, and one that was killed still tells its faults."""

import json
import os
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

class Sound(adapters.Store):
    pass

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


BROKEN = ("run", "quorum-kv", "--bug", "small-quorum", "--time-limit", "120")


def has_lines(tmp_path, count):
    return any(file.read_bytes().count(b"\n") > count for file in tmp_path.glob("store/**/2*/history.jsonl"))


def child_of(process, word):
    children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
    return next(int(pid) for pid in children if word in Path(f"/proc/{pid}/cmdline").read_text())


def test_a_violation_is_reported_and_stored_although_the_agent_dies(tmp_path, wait_until):
    with start(tmp_path, *BROKEN) as process:
        wait_until(lambda: has_lines(tmp_path, 3000))
        os.kill(child_of(process, "agent.pyz"), signal.SIGKILL)
        output, _ = process.communicate(timeout=120)
    assert process.returncode == 1, output
    assert json.loads((tmp_path / "store/quorum-kv/latest/verdict.json").read_text())["valid"] is False


@pytest.mark.parametrize(
    ("words", "part", "said"),
    [
        (("raft", "--nodes=3", "--faults=none"), "agent.pyz", "helper process on localhost"),
        (("./mine.py:Sound", "--faults=kill"), "client_process", "client process"),
    ],
)
def test_a_stall_of_our_own_process_is_not_the_system_s_outage(tmp_path, wait_until, words, part, said):
    with start(tmp_path, "run", *words, "--time-limit=6", "--rate=50") as process:
        wait_until(lambda: has_lines(tmp_path, 300))
        os.kill(child_of(process, part), signal.SIGSTOP)
        output, _ = process.communicate(timeout=200)
    assert process.returncode == 2, output
    assert f"{said} did not answer" in " ".join(output.split())


def test_a_closed_standard_error_changes_no_exit_code(tmp_path):
    read, write = os.pipe()
    os.close(read)
    command = [sys.executable, "-m", "splitbrain", "run", "kv", "--on=sim", "--time-limit=5", "--seed=1"]
    assert subprocess.call(command, cwd=tmp_path, stdout=write, stderr=write) == 0
    os.close(write)


def test_a_search_ends_in_order_at_sighup_although_its_parent_ignored_sigchld(tmp_path, wait_until):
    def as_an_odd_parent():
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        signal.signal(signal.SIGHUP, signal.SIG_DFL)

    command = [sys.executable, "-m", "splitbrain", "explore", "kv", "--on=local", "--jobs=1", "--json"]
    with subprocess.Popen(
        command,
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        preexec_fn=as_an_odd_parent,  # noqa: PLW1509  it only sets signals
    ) as process:
        wait_until(lambda: any(tmp_path.glob("store/kv/2*")))
        process.send_signal(signal.SIGHUP)
        found = json.loads(process.communicate(timeout=120)[0])
    assert (process.returncode, found["interrupted"], found["runs"] > 0) == (2, True, True)
    assert not any(tmp_path.glob("store/.explore-*"))


def test_a_night_ends_in_time_although_a_run_is_stopped(tmp_path, wait_until):
    (tmp_path / "night.toml").write_text('hours = 0.006\n[[tests]]\nsystem = "kv"\non = "local"')
    command = [sys.executable, "-m", "splitbrain", "campaign", "night.toml", "--jobs=1"]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as process:
        wait_until(lambda: has_lines(tmp_path, 0))
        os.kill(child_of(process, "splitbrain"), signal.SIGSTOP)
        output, _ = process.communicate(timeout=150)  # the run's own limit is over 300 s
    assert process.returncode == 2, output
