"""Go programs read the clocks that were set, however they are linked and started."""

import os
import platform
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from splitbrain.agent.clock.process_clocks import Clocks

pytestmark = pytest.mark.slow

START = """
import os, signal, subprocess, sys
from splitbrain.agent.clock.static_clocks import Tracer
tracer = Tracer(os.environ)
signal.signal(signal.SIGUSR1, lambda *_: (tracer.detach(), os.wait(), print("detached", flush=True)))
subprocess.run(sys.argv[1:], preexec_fn=tracer.attach)
"""


@pytest.fixture(scope="module", params=["static", "dynamic"])
def program(request, tmp_path_factory):
    if not shutil.which("go") or platform.machine() != "x86_64":
        pytest.skip("this needs Go on x86-64")
    path = tmp_path_factory.mktemp("go") / "now"
    source = Path(__file__).with_name("clock_programs") / "now.go"
    mode = ["-ldflags=-linkmode=external"] if request.param == "dynamic" else []
    subprocess.run(["go", "build", *mode, "-o", path, source], check=True)
    assert (b"/ld-linux" in path.read_bytes()[:4096]) == bool(mode)
    return path


FROM_A_THREAD = (
    "import subprocess, sys, threading; threading.Thread(target=subprocess.run, args=[sys.argv[1:]]).start()"
)


@pytest.mark.parametrize(
    "wrapper",
    [(), ("sh", "-c", 'exec "$0"'), ("sh", "-c", '"$0"; true'), (sys.executable, "-c", FROM_A_THREAD)],
)
def test_a_go_program_sees_each_jump_once_and_that_is_evidence(tmp_path, program, wrapper):
    clocks = Clocks(tmp_path, sys.executable)
    clock = clocks.clock("n1")
    environment = {**os.environ, **clocks.environment(clock), **clock.watch()}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    with subprocess.Popen([sys.executable, "-c", START, *wrapper, program], env=environment, **pipes) as go:

        def offset_seen(offset):
            clock.set(1.0, offset, time.monotonic_ns())
            go.stdin.write(b"\n")
            return int(go.stdout.readline()) - time.time()

        assert offset_seen(7200) == pytest.approx(7200, abs=60)
        assert offset_seen(-3600) == pytest.approx(-3600, abs=60)
        assert clock.was_read
        go.send_signal(signal.SIGUSR1)
        assert go.stdout.readline() == b"detached\n"
        assert offset_seen(0) == pytest.approx(0, abs=60)
