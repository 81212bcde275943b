"""The limits and the crashes of the harness are never held against a system."""

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from splitbrain.agent.process_tree import descendants
from tests.servers.test_runs import SPLITBRAIN, TOY, plan, variant

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

WITH_A_GATEWAY = """from splitbrain.servers import ServerRole
    nodes = {"store": 1, "gateway": ServerRole(1)}

    def start(self, node):
        return ["sleep", "infinity"] if node.role == "gateway" else super().start(node)[:-1]
"""


def run_under(ulimit, *words, folder):
    command = [
        "sh",
        "-c",
        f'ulimit {ulimit}; exec "$@"',
        "sh",
        *SPLITBRAIN,
        "run",
        *map(str, words),
        "--json",
    ]
    return json.loads(subprocess.run(command, cwd=folder, capture_output=True, check=False).stdout)


@pytest.mark.parametrize(("target", "valid"), [("all", True), ("gateway", "unknown")])
def test_a_power_cut_counts_if_it_reaches_some_data(fuse, judged, tmp_path, target, valid):
    faults = plan(tmp_path, {"fault": "power-cut", "at": 1, "for": 0.5, "target": target})
    verdict = judged("run", variant(tmp_path, WITH_A_GATEWAY), "--plan", faults, "--rate", 60).verdict
    assert verdict["valid"] == valid, verdict["reason"]
    assert any("gateway had written no data to node.folder" in remark for remark in verdict["remarks"])


def test_a_power_cut_that_reaches_only_a_pid_file_does_not_count(fuse, judged, tmp_path):
    elsewhere = """def start(self, node):
        return ["sh", "-c", 'echo $$ >toy.pid; cd "$HOME"; exec "$@"', "sh", *super().start(node)]
    """
    faults = plan(tmp_path, {"fault": "power-cut", "at": 1, "for": 0.5})
    ended = judged("run", variant(tmp_path, elsewhere), "--plan", faults, "--rate", 60)
    assert ended.failed_sanity_checks == {"faults-took-effect"}


def test_a_disk_that_dies_makes_the_run_unknown(fuse, started, tmp_path, wait_until):
    faults = plan(tmp_path, {"fault": "power-cut", "at": 50, "for": 1}, duration=60)
    run = started(f"{TOY}:Toy", "--plan", faults)
    history = tmp_path / "store/toy/latest/history.jsonl"
    wait_until(lambda: history.exists() and history.stat().st_size)
    disk = next(
        pid for pid in descendants(run.pid) if b"\0disk\0" in Path(f"/proc/{pid}/cmdline").read_bytes()
    )
    os.kill(disk, signal.SIGKILL)
    verdict = json.loads(run.communicate()[0])
    assert verdict["valid"] == "unknown"
    assert "the disk that splitbrain gives n1 failed" in verdict["reason"]


def command_of(pid):
    return Path(f"/proc/{pid}/cmdline").read_text().removesuffix("\0").split("\0")


def agents():
    """The oldest comes first. The others may be its forks."""
    return sorted(pid for pid in descendants(os.getpid()) if "serve" in command_of(pid))


def test_an_agent_that_crashes_while_it_sends_the_logs_is_reported(namespaces, toys):
    with toys("Toy") as driven:
        placement = driven.cluster.placement
        folder = Path(command_of(agents()[0])[-1])
        notes = next(folder.glob("**/node.log")).with_name("notes.jsonl")
        notes.unlink(missing_ok=True)
        notes.mkdir()
    (error,) = placement.errors
    assert "ended before it had sent all logs and notes: IsADirectoryError" in error


def test_an_agent_that_hangs_before_it_has_sent_the_logs_is_reported(namespaces, toys, monkeypatch):
    monkeypatch.setattr("splitbrain.backends.hosts.placement.CLOSE_SECONDS", 1.0)
    with toys("Toy") as driven:
        placement = driven.cluster.placement
        os.kill(agents()[0], signal.SIGSTOP)
    (error,) = placement.errors
    assert "stopped answering before it had sent all logs and notes" in error


def test_a_thousand_clients_connect_at_once_under_the_usual_limit(tmp_path):
    options = (
        "--faults",
        "none",
        "--concurrency",
        1000,
        "--rate",
        0,
        "--operation-timeout",
        30,
        "--time-limit",
        2,
    )
    verdict = run_under("-Sn 1024", "kv", "--workload", "register", *options, folder=tmp_path)
    assert (verdict["valid"], verdict["measurements"]["availability"]) == (True, 1), verdict["reason"]


def test_a_run_that_the_hard_limit_has_no_room_for_is_refused(tmp_path):
    verdict = run_under("-n 1024", "raft", "--concurrency", 1000, folder=tmp_path)
    assert "raise `ulimit -Hn`" in verdict["reason"]
    assert not (tmp_path / "store").exists()
