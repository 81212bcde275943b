"""Telling a deliberate stop from a crash, and finding the line that says why."""

import pytest

from splitbrain.agent.exits import BACKTRACE, excerpt, is_crash, reason

STACKS = "".join(f"goroutine {number} [running]:\nmain.run()\n" for number in range(500))


@pytest.mark.parametrize(
    ("cause", "crash"),
    [
        ("panic: runtime error: invalid memory address or nil pointer dereference", True),
        ("fatal error: fault\n[signal SIGBUS: bus error code=0x2]", True),
        ('Exception in thread "main" java.lang.NullPointerException', True),
        ("LOG:  server process (PID 7) was terminated by signal 11: Segmentation fault", True),
        ("panic: cannot create log: no space left on device", False),
        (
            "2024-01-01 10:00:00.1 C | etcdserver: raft save state error: input/output error",
            False,
        ),
        ('PANIC:  could not fdatasync file "000000010000000000000001": Input/output error', False),
    ],
)
def test_an_excerpt_begins_at_the_cause_however_much_follows(cause, crash):
    log = "\n".join(excerpt(f"started\nWARN java.lang.NullPointerException, ignored\n{cause}\n{STACKS}"))
    assert reason(log) == cause.splitlines()[0]
    assert is_crash("exit status 2", log) is crash


def test_without_a_known_cause_the_last_line_is_the_reason():
    assert reason("\n".join(excerpt("line\n" * 100 + "can't write, exiting\n"))) == "can't write, exiting"


def test_a_segmentation_fault_is_a_crash_without_a_word_in_the_log_and_an_abort_is_not():
    assert is_crash("signal 11 (SIGSEGV)", "")
    assert is_crash("exit status 139", "")
    assert not is_crash("signal 6 (SIGABRT)", "")


@pytest.mark.parametrize("frames", [5, 30, 300])
def test_a_panic_is_named_by_its_message_however_deep_its_stack(frames):
    panic = "thread 'main' panicked at src/log.rs:7:9: the term went back"
    stack = "".join(f"  {number}: store::apply\n     at src/log.rs:{number}\n" for number in range(frames))
    log = f"{panic}\n{stack}VERSION: 1.0\n{BACKTRACE}\n#0  0x00007f in abort ()\n"
    assert reason("\n".join(excerpt(log))) == panic
