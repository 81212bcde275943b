"""A crash is named by its cause, from what real programs print, and the name is the same in every run."""

import shutil
import subprocess
import sys

import pytest

from splitbrain.agent.exits import BACKTRACE, excerpt
from splitbrain.agent.servers.backtrace import allow_core_dumps, backtrace
from splitbrain.store.findings.crashes import cause_of
from splitbrain.store.findings.fingerprint import broader_ids, fingerprint
from tests.findings.violations import violations_of

C = """#include <assert.h>
int *table;
void compact(void) { *table = 1; }
void replay(int length) { assert(length < 0); }
int main(int count, char **words) { if (words[1][0] == 'a') compact(); else replay(count); }
"""
GO = """package main
import "os"
type store struct{ keys []int }
//go:noinline
func (s *store) compact(n int) int { return s.keys[n] }
//go:noinline
func replay() { panic("torn record") }
func main() { if os.Args[1] == "a" { (&store{}).compact(os.Getpid()) } else { replay() } }
"""
PYTHON = """import os, sys
def compact(): return {}[os.getpid()]
def replay(): assert False, "torn record"
print("serving\\n" * 50, file=sys.stderr)
compact() if sys.argv[1] == "a" else replay()
"""


def cause(command, folder):
    ended = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, check=False, preexec_fn=allow_core_dumps
    )
    status = f"signal {-ended.returncode}" if ended.returncode < 0 else f"exit status {ended.returncode}"
    return cause_of(status, "\n".join(excerpt(ended.stderr + backtrace([folder], command[0]))))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "source", "build", "titles"),
    [
        ("a.c", C, "gcc -o server a.c", ("signal 11", "Assertion `length < 0' failed in replay")),
        (
            "a.go",
            GO,
            "go build -o server a.go",
            ("in main.(*store).compact", "panic: torn record in main.replay"),
        ),
        ("a.py", PYTHON, "", ("in a.py:compact", "AssertionError: torn record in a.py:replay")),
    ],
    ids=["c", "go", "python"],
)
def test_two_crashes_of_a_program_have_two_names_that_repeat(tmp_path, file, source, build, titles):
    (tmp_path / file).write_text(source)
    if build and not shutil.which(build.split()[0]):
        pytest.skip(f"needs {build.split()[0]}")
    subprocess.run(build or "true", shell=True, cwd=tmp_path, check=True)
    command = [str(tmp_path / "server")] if build else [sys.executable, file]
    first, again, other = (cause([*command, which], tmp_path) for which in "aab")
    assert first.shape == again.shape != other.shape
    assert titles[0] in first.title
    assert other.title == titles[1]
    assert not list(tmp_path.glob("core*"))


@pytest.mark.parametrize(
    ("log", "title"),
    [
        (
            (
                "thread 'worker-3' panicked at src/wal.rs:41:9:\nbad checksum\nstack backtrace:\n"
                "   0: rust_begin_unwind\n   1: core::panicking::panic_fmt\n   2: db::wal::replay\n"
            ),
            "panicked at src/wal.rs:41:9: bad checksum in db::wal::replay",
        ),
        (
            (
                'Exception in thread "main" java.lang.IllegalStateException: gap\n'
                "\tat java.base/java.util.Objects.check(Objects.java:1)\n\tat db.Log.replay(Log.java:7)\n"
            ),
            "java.lang.IllegalStateException: gap in db.Log.replay",
        ),
        (
            (
                "** exception error: no match of right hand side value eof\n"
                "     in function  ra_log:recover/2 (src/ra_log.erl, line 9)\n"
            ),
            "** exception error: no match of right hand side value eof in ra_log:recover/2",
        ),
        (
            "=== VALKEY BUG REPORT START: Cut & paste starting from here ===\n"
            "7:M 26 Dec 2026 23:10:46.303 # Guru Meditation: corrupted cluster config file\n"
            "valkey-server *:6379 [cluster](clusterLoadConfig+0x17d)[0x55f927b8ef7d]\n"
            + "more\n" * 99
            + "Backtrace from the core dump:\n#0  0x00007f9e02c5a267 kill\n",
            "Guru Meditation: corrupted cluster config file in clusterLoadConfig",
        ),
    ],
    ids=["rust", "java", "erlang", "valkey"],
)
def test_the_excerpt_begins_at_the_cause_and_skips_the_frames_of_the_runtime(log, title):
    lines = excerpt("serving\n" * 99 + log + "more\n" * 99)
    assert lines[0] == log.partition("\n")[0]
    assert cause_of("exit status 1", "\n".join(lines)).title == title


@pytest.mark.parametrize(
    ("lines_between", "title"), [(0, "KeyError: 1 in a.py:run"), (9, "OSError: 2 in a.py:stop")]
)
def test_an_error_while_shutting_down_does_not_name_the_crash(lines_between, title):
    def logged(level, function, error):
        stack = f'Traceback (most recent call last):\n  File "a.py", line 1, in {function}\n{error}\n'
        return f"[10:00:00 {level}] it failed\n{stack}"

    log = logged("CRITICAL", "run", "KeyError: 1") + "[10:00:00 INFO] serving\n" * lines_between
    lines = excerpt(log + logged("ERROR", "stop", "OSError: 2"))
    assert cause_of("exit status 1", "\n".join(lines)).title == title


def test_a_signature_extends_the_old_id_and_keeps_runs_without_faults_apart():
    def finding(**signature):
        return fingerprint("db", violations_of([{"kind": "LIN", "evidence": {"signature": signature}}])).id

    old = finding()
    stale = finding(shape="get")
    shrunk = finding(shape="get", needs=["kill"])
    without_faults = finding(shape="get", needs=[])
    assert len({old, stale, shrunk, without_faults, finding(shape="list")}) == 5
    assert broader_ids(shrunk) == [stale, old]
    assert broader_ids(without_faults) == broader_ids(stale) == [old]


def test_advice_after_a_fatal_error_does_not_name_the_crash():
    log = '10:00:00 FATAL:  lock file "postmaster.pid" is empty\n10:00:00 HINT:  Another server is starting.'
    assert cause_of("exit status 1", log).title == 'FATAL:  lock file "postmaster.pid" is empty'


@pytest.mark.costly
def test_a_crash_in_a_task_group_is_named_by_the_error_of_its_task(tmp_path):
    (tmp_path / "worker.py").write_text(
        "import asyncio\n"
        "async def fetch(): raise ConnectionError('broker gone')\n"
        "async def main():\n"
        "    async with asyncio.TaskGroup() as tasks: tasks.create_task(fetch())\n"
        "asyncio.run(main())\n"
    )
    found = cause([sys.executable, "worker.py"], tmp_path)
    assert found.title == "ConnectionError: broker gone in worker.py:fetch"


def test_a_failed_boot_of_rabbitmq_is_named_by_its_error():
    log = (
        "BOOT FAILED\n===========\nException during startup:\n\nerror:{case_clause,{ok,[]}}\n\n"
        "    rabbit_feature_flags:read_enabled_feature_flags_list/0, line 1203\n"
    )
    assert cause_of("exit status 1", log).message == "BOOT FAILED: error:{case_clause,{ok,[]}}"


@pytest.mark.parametrize(
    ("log", "title"),
    [
        (
            "Error: Version file is corrupted.\n\nSee the guide to updating.",
            "Error: Version file is corrupted",
        ),
        (
            "12:00:01 FATAL:  no checkpoint\n12:00:01 LOG:  database system is shut down",
            "FATAL:  no checkpoint",
        ),
        ("12:00:01 [ERROR] Page is damaged\n12:00:01 [ERROR] Aborting", "[ERROR] Page is damaged"),
        ("12:00:01 # Bad file format\n12:00:01 * Removing the pid file.", "Bad file format"),
        ("12:00:01 INFO loaded 0 errors\n12:00:01 listening", "exit status 1"),
        ("12:00:01 INFO starting\nnode.conf is empty", "node.conf is empty"),
    ],
)
def test_an_exit_is_titled_by_its_error_and_not_by_its_last_line(log, title):
    assert cause_of("exit status 1", log).title == title


STACK = "".join(f"\n  {number}: <unknown>" for number in range(50))
OURS = f"\n{BACKTRACE}:\n#0  0x00007f raise\n#1  0x00007f load_identity"


@pytest.mark.parametrize("ours", ["", OURS], ids=["without-a-core", "with-a-core"])
@pytest.mark.parametrize(
    "said",
    [
        f"==== PANIC ====\npanicked at src/id.rs:25:48:\nthe identity file is corrupt\n\nBACKTRACE:{STACK}",
        f"\x1b[2m12:00:00\x1b[0m \x1b[31mERROR\x1b[0m the identity file is corrupt\nstack backtrace:{STACK}",
        "12:00:00 INFO starting\nthe identity file is corrupt",
    ],
    ids=["panic-hook", "colours", "plain"],
)
def test_an_abort_is_named_by_the_servers_own_last_sentence(said, ours):
    log = "\n".join(excerpt(said + ours))
    assert cause_of("signal 6 (SIGABRT)", log).message.endswith("the identity file is corrupt")
    assert "\x1b" not in log


def test_a_segmentation_fault_is_not_named_by_what_was_logged_before():
    cause = cause_of("signal 11 (SIGSEGV)", "\n".join(excerpt(f"ERROR a client has gone{OURS}")))
    assert cause.title == "signal 11 (SIGSEGV) in load_identity"


@pytest.mark.parametrize(
    ("innermost", "frames"),
    [("onFatalSignal", ("append", "serve")), ("compare", ("compare", "append", "serve"))],
    ids=["a-handler", "a-callback"],
)
def test_the_frames_of_a_signal_handler_are_left_out(innermost, frames):
    libc = "/lib/libc.so.6("
    stack = [f"./db({innermost}", libc, "./db(append", "./db(serve", libc]
    log = "\n".join(
        ["db: a.c:1: append: Assertion `0' failed.", *(f"{frame}+0x1a)[0x7f]" for frame in stack)]
    )
    assert cause_of("signal 6 (SIGABRT)", log).frames == frames


def test_a_failed_boot_has_one_name_wherever_its_logged_copy_interrupts_it():
    prefix = "2026-01-01 10:00:00.1+00:00 [error] <0.209.0> "
    printed = ["BOOT FAILED", "===========", "error:badarg", *["    rabbit:start/2, line 936"] * 15]
    logged = [prefix + line for line in printed]
    end = [f"{prefix}exception exit: badarg", f"{prefix}in function  application_master:init/3"]
    logs = ("\n".join([*printed[:at], *logged, *printed[at:], *end]) for at in range(len(printed) + 1))
    (log,) = {"\n".join(excerpt(log)) for log in logs}
    crash = {"kind": "CRASH", "evidence": {"status": "exit status 1", "log": log}}
    assert fingerprint("rabbitmq", violations_of([crash])).title == "crash (BOOT FAILED: error:badarg)"


def test_a_title_has_no_time_zone_or_process_id_but_the_shape_of_stored_ids_stays():
    found = cause_of("exit status 1", "2026-01-01 10:00:00.169 UTC [30620] FATAL: no lock file")
    assert (found.title, found.shape) == ("FATAL: no lock file", "UTC [_] FATAL: no lock file")


def test_a_frame_without_a_name_is_skipped():
    log = f"{BACKTRACE}\n#0  0x00007f02 in ?? ()\n#1  0x00005505 in Journal::load () at j.cpp:2"
    assert list(cause_of("signal 6 (SIGABRT)", log).frames) == ["Journal::load"]
