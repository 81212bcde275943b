"""What /proc says of processes that their parent has not reaped."""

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
