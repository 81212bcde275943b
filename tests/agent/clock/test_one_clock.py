"""While idle time may be skipped, every way to ask the kernel for the time gives the node's time."""

import os
import platform
import subprocess
import sys
import time

import pytest

from splitbrain.agent.clock.process_clocks import Clocks, SkippedClock

pytestmark = [
    pytest.mark.costly,
    pytest.mark.skipif(platform.machine() != "x86_64", reason="only the vDSO of x86-64 is taken over"),
]
DAY = 86_400
PREPARE = """
import ctypes, os, time
libc, everything = ctypes.CDLL("libc.so.6"), ctypes.CDLL(None)
vdso = ctypes.CDLL("linux-vdso.so.1", os.RTLD_NOLOAD)
now = (ctypes.c_long * 2)()
"""
READINGS = {
    "as usual": "now[0] = int(time.time())",
    "clock_gettime of libc": "libc.clock_gettime(0, now)",
    "gettimeofday of libc": "libc.gettimeofday(now, None)",
    "time of libc": "libc.time(now)",
    "the vDSO": "vdso['__vdso_clock_gettime'](0, now)",
    "syscall gettimeofday": "everything.syscall(96, now, None)",
    "syscall time": "everything.syscall(201, now)",
    "in a fork": "os.fork() and os._exit(os.wait()[1]); libc.time(now)",
}


@pytest.fixture(scope="module")
def a_day_later(tmp_path_factory):
    """A function that runs Python code in a node that has skipped a day, and returns what it prints."""
    try:
        clocks = Clocks(tmp_path_factory.mktemp("clocks"), sys.executable, may_skip=True)
    except OSError as error:
        pytest.skip(str(error))
    clock = clocks.clock("n1")
    environment = {**os.environ, **clocks.environment(clock), **clock.watch()}
    SkippedClock(clock.path).skip_to(DAY * 10**9, stamped_from=time.time_ns())

    def printed_by(code):
        return subprocess.check_output([sys.executable, "-I", "-S", "-c", PREPARE + code], env=environment)

    return printed_by


@pytest.mark.parametrize("reading", READINGS.values(), ids=READINGS)
def test_each_way_to_read_the_time_shows_the_skip_once(a_day_later, reading):
    assert int(a_day_later(f"{reading}\nprint(now[0])")) == pytest.approx(time.time() + DAY, abs=600)


def test_an_unknown_clock_is_still_an_error(a_day_later):
    code = "c = ctypes.CDLL('libc.so.6', use_errno=True); print(c.clock_gettime(99, now), ctypes.get_errno())"
    assert a_day_later(code).split() == [b"-1", b"22"]
