"""While idle time may be skipped, every way to ask the kernel for the time gives the node's time."""

import os
import platform
import subprocess
import sys
import time
from pathlib import Path

import pytest

from splitbrain.agent.clock.process_clocks import Clocks, SkippedClock
from splitbrain.servers.idle.second_clocks import way_to_the_true_time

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
def environment(tmp_path_factory):
    """The variables of a node that has skipped a day."""
    try:
        clocks = Clocks(tmp_path_factory.mktemp("clocks"), sys.executable, may_skip=True)
    except OSError as error:
        pytest.skip(str(error))
    clock = clocks.clock("n1")
    variables = {**os.environ, **clocks.environment(clock), **clock.watch()}
    SkippedClock(clock.path).skip_to(DAY * 10**9, stamped_from=time.time_ns())
    return variables


@pytest.fixture
def a_day_later(environment):
    """A function that runs Python code in that node, and returns what it prints."""

    def printed_by(code):
        return subprocess.check_output([sys.executable, "-I", "-S", "-c", PREPARE + code], env=environment)

    return printed_by


@pytest.mark.parametrize("reading", READINGS.values(), ids=READINGS)
def test_each_way_to_read_the_time_shows_the_skip_once(a_day_later, reading):
    assert int(a_day_later(f"{reading}\nprint(now[0])")) == pytest.approx(time.time() + DAY, abs=600)


def test_an_unknown_clock_is_still_an_error(a_day_later):
    code = "c = ctypes.CDLL('libc.so.6', use_errno=True); print(c.clock_gettime(99, now), ctypes.get_errno())"
    assert a_day_later(code).split() == [b"-1", b"22"]


PAST_THE_LIBRARY = """
#include <dlfcn.h>
#include <stdio.h>
#include <time.h>
int main(void) {
    struct timespec now;
    ((int (*)(clockid_t, struct timespec *))dlsym(dlopen("libc.so", RTLD_LAZY), "clock_gettime"))(0, &now);
    printf("%ld", now.tv_sec);
}
"""


@pytest.mark.needs("musl-gcc")
def test_a_program_with_musl_has_one_clock_too(environment, tmp_path):
    subprocess.run(
        ["musl-gcc", "-xc", "-", "-o", tmp_path / "now"], input=PAST_THE_LIBRARY.encode(), check=True
    )
    now = subprocess.check_output([tmp_path / "now"], env=environment)
    assert int(now) == pytest.approx(time.time() + DAY, abs=600)


def way_of(command, variables):
    with subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.read(1)
        return way_to_the_true_time(Path(f"/proc/{process.pid}"))


def test_where_the_vdso_is_not_taken_over_a_process_with_foreign_functions_is_named(environment):
    command = [sys.executable, "-I", "-S", "-u", "-c", "import ctypes, sys; print(); sys.stdin.read()"]
    assert way_of(command, environment) == ""
    assert way_of(command, os.environ).startswith(("_ctypes", "libffi"))


@pytest.mark.needs("gcc")
@pytest.mark.parametrize(("text", "way"), [("__kernel_clock_gettime", "program"), ("clock_gettime", "")])
def test_so_is_a_program_that_finds_the_vdso_by_itself(tmp_path, text, way):
    source = f'#include <stdio.h>\nint main(void) {{ puts("{text}"); fflush(stdout); getchar(); }}'
    subprocess.run(["gcc", "-xc", "-", "-o", tmp_path / "program"], input=source.encode(), check=True)
    assert way_of([tmp_path / "program"], os.environ) == way
