"""What /proc says of processes that their parent has not reaped."""

import math
import os
import signal
import subprocess

import pytest

from splitbrain.agent import process_tree


@pytest.mark.parametrize(
    ("end", "crash"),
    [("kill -SEGV $$", signal.SIGSEGV), ("kill -KILL $$", None), ("kill -STOP $$", None), ("exit 11", None)],
)
def test_a_crash_is_known_before_the_process_is_reaped(end, crash):
    with subprocess.Popen(["sh", "-c", f"ulimit -c 0; {end}"]) as process:
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
        found = process_tree.crashes([process.pid, os.getpid()])
        process.kill()
    signals = {pid: os.WTERMSIG(status) for pid, status in found.items()}
    assert signals == ({process.pid: crash} if crash else {})


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.needs("unshare")
@pytest.mark.timeout(60)
def test_a_kill_does_not_wait_for_a_container_whose_command_is_not_reaped(monkeypatch, wait_until):
    monkeypatch.setattr(process_tree, "TIMEOUT_SECONDS", math.inf)
    with subprocess.Popen(["unshare", "--pid", "sh", "-c", "sleep 99 & sleep 99 & exec sleep 99"]) as parent:
        wait_until(lambda: len(process_tree.descendants(parent.pid)) == 2)
        parent.send_signal(signal.SIGSTOP)
        try:
            assert len(process_tree.kill(parent.pid)) == 2
        finally:
            parent.kill()
