"""Names a crash by its cause: the line that says what went wrong, and the innermost frames of its stack.

As in syzbot's titles, addresses, line numbers and the frames of the runtime are left out, so the same bug
has the same name in another run and in another build.

`cause_of` gets the exit status in words and an excerpt of the log, and tells three cases apart:

1. The excerpt begins with a Python traceback. The message is its first unindented line, the exception.
2. It begins with a line that announces a crash (`is_cause`), such as a panic or a failed assertion. That line
   gives the message, and the stack below it the frames.
3. Otherwise the message is the last error that the program logged, or else the status.

A program that catches a signal prints its handler's frames on top. They end at the trampoline, the frame
through which the kernel called the handler, and are dropped.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from splitbrain.systems.shortening import beginning_of

from ...agent.exits import BACKTRACE, PYTHON_TRACEBACK, is_cause, last_sentence
from ...support.finding_ids import without_variable_parts

FRAMES = 3
"""How many frames name a crash. Callers further out differ by chance."""
MAX_MESSAGE_CHARACTERS = 200

_FRAME = re.compile(
    r"^(?P<go>[\w./*()\[\]@%-]+\.[\w.*()\[\]·-]+)\((?:0x|\.\.\.|\{|\))"
    r"|^\s+\d+: +(?:0x[0-9a-f]+ - )?(?P<rust>\S.*?)(?:::h[0-9a-f]{16})?$"
    r"|^\s+at (?:[\w.]+/)*(?P<java>[\w.$<>]+)\("
    r"|^# [CVJj]  .*?\]  (?P<jvm>[\w:]+)"
    r"|^\s*#\d+ +(?:0x[0-9a-f]+ +(?:- \d +)?(?:in )?+)?(?P<native>[A-Za-z_][\w:~.<>]*)"
    r"|\((?P<glibc>[A-Za-z_]\w*)\+0x"
    r"|in (?:function|call from) +(?P<erlang>[\w.']+:[\w'-/]+/\d+)"
)
"""A line of a stack trace. The one group that matches has the function, and is named after the format."""
_ERLANG_FRAME = re.compile(r"\{(\w+),('[^']+'|\w+),(\d+),\s*\[")
_PYTHON_FRAME = re.compile(r'^\s+File "(?P<file>[^"]+)", line \d+,? in (?P<function>\S+)')
_RUNTIME = re.compile(
    r"runtime[./]|panic$|log\.|go\.uber\.org/zap|(std|core|alloc)::|<(std|core|alloc)::|rust_|__|_server(Panic|Assert)|_start$|_IO_"
    r"|(raise|abort|gsignal|pthread_kill|malloc_printerr|_int_free|start_thread|clone3?|erlang:.*)(\..*|@.*)?$"
    r"|java\.|jdk\.|sun\.|<unknown>"
)
"""Matches the frames of language runtimes and of libc, which are the same in every crash."""
_TRAMPOLINE = re.compile(r"__restore_rt|<signal handler called>|__kernel_rt_sigreturn|\b_sigtramp\b")
"""Matches the stack frame between a signal handler and the code that the signal interrupted."""
_UNNAMED_IN_LIBC = re.compile(r"/lib(c|pthread)[.-][\w.]*\(\+0x")
_HANDLER = re.compile(r"sig(nal|segv|abrt)|segv|crash|fatal|(stack|back)_?trace", re.IGNORECASE)
_LOG_PREFIX = re.compile(r"^.{0,40}?\d\d:\d\d:\d\d[\d.,]*Z?\]?\s+(?:[#*|-]\s+)?")
_REST_OF_PREFIX = re.compile(r"^(?:(?:[A-Z]{2,5} |[+-]\d+ )?\[\d+\]:?|\S+ \S+ \[\w+\] <[\d.]+>) +")
"""Matches a time zone and a process ID before a message, as PostgreSQL and Erlang log them.

They are not part of `_LOG_PREFIX`, because stored IDs were computed from messages that include them.
"""
LAST_LINES = 12
"""How many lines at the end of a log may explain an exit. The program has survived any earlier error."""
_ERROR_LEVEL = re.compile(
    r"\b(FATAL|CRITICAL|ERROR|[EF](?=> ))\b|([Ee]rror|[Ff]atal|Exception): |level\W+(error|fatal)"
)
_COMPLAINT = re.compile(
    r"\b(error|fail|can't|cannot|could not|unable|corrupt|damaged|invalid|bad )", re.IGNORECASE
)
_NO_NEWS = re.compile(
    r"\b(INFO|DEBUG|HINT|DETAIL)\b|(^|[]:>] +|ERROR +|FATAL +)(?i:aborting|exiting|shutting down)\W*$"
)
"""Matches log lines that give no reason for an exit."""
_THREAD = re.compile(r"""^thread '[^']*' (\(\d+\) )?|^Exception in thread "[^"]*" """)
"""The thread's name, which Rust and Java put before a message."""


class Cause(NamedTuple):
    """Why a process ended. `frames` are functions, the innermost first."""

    message: str
    frames: tuple[str, ...]

    @property
    def plain_message(self) -> str:
        """The message without what the logger put before it."""
        return _REST_OF_PREFIX.sub("", self.message)

    @property
    def title(self) -> str:
        """The cause as the title of a bug report."""
        return f"{self.plain_message} in {self.frames[0]}" if self.frames else self.plain_message

    @property
    def shape(self) -> str:
        """A text by which crashes are grouped: the message and the frames, without what varies between runs.

        Addresses, paths, quoted texts and words with digits in the message are replaced by `_`.
        """
        return " < ".join([without_variable_parts(self.message), *self.frames])


def cause_of(status: str, log: str, *, with_handler: bool = False) -> Cause:
    """Return why a process exited, as a message and the innermost stack frames.

    `status` is the exit status in words, and `log` is an excerpt of the process's log.

    The frames of a signal handler are normally dropped. With `with_handler`, they are kept if the frame that
    called the handler has no name. That gives a crash's former ID, which a user's mark may have.
    """
    lines = [line.rstrip() for line in log.splitlines() if line.strip()]
    trampoline = None if with_handler else _unnamed_trampoline(lines)
    if lines and lines[0].endswith(PYTHON_TRACEBACK):
        message = next((line for line in lines[1:] if not line.startswith(" ")), status)
        frames = _python_frames(lines)[::-1]
    elif lines and is_cause(lines[0]):
        message = status if lines[0].startswith(BACKTRACE) else _message(lines)
        frames = _frames(lines, trampoline) or _python_frames(lines) or _erlang_frames(log)
    else:
        last = last_sentence(lines)
        last_words = [] if last is None else lines[: last + 1]
        # What a program logged says why it chose to exit or to abort, but not why another signal killed it.
        if status.startswith("signal"):
            last_words = last_words[-1:] if "SIGABRT" in status else []
        message = _LOG_PREFIX.sub("", _error_in(last_words)) or status
        frames = _frames(lines, trampoline) if any(line.startswith(BACKTRACE) for line in lines) else []
    message = beginning_of(re.sub(r" ?\b0x[0-9a-f]+", "", message), MAX_MESSAGE_CHARACTERS)
    return Cause(message.strip().removesuffix("."), tuple(frames[:FRAMES]))


def _error_in(lines: list[str]) -> str:
    """Return the log line that says what went wrong, or "".

    That need not be the last line, which is often advice or only says that the program exits.
    """
    logged = [line.strip() for line in lines[-LAST_LINES:] if not _NO_NEWS.search(line)]
    for sign in (_ERROR_LEVEL, _COMPLAINT):
        if errors := [line for line in logged if sign.search(line)]:
            return errors[-1]
    # What is printed past the logger, right before the exit, is the reason for it.
    if logged and logged[-1] == lines[-1].strip() and not _LOG_PREFIX.match(logged[-1]):
        return logged[-1]
    return ""


def _message(lines: list[str]) -> str:
    """Return the message of an excerpt that begins by announcing a crash, without prefixes and addresses."""
    first = _THREAD.sub("", _LOG_PREFIX.sub("", lines[0]))
    if "BUG REPORT START" in first:  # Redis and Valkey say what happened a few lines later
        first = next((line for line in lines if re.search("==> |crashed by signal|Guru", line)), first)
        return _LOG_PREFIX.sub("", first)
    # Rust, C++ and RabbitMQ give the reason on a later line. Older Rust quotes it in the first.
    if first.startswith(("panicked at", "terminate called", "BOOT FAILED")) and lines[1:]:
        logged = next((line.strip() for line in lines[1:] if re.search(r"\w", line) and line[-1] != ":"), "")
        return first if first.startswith("panicked at '") else f"{first.removesuffix(':')}: {logged}"
    if assertion := re.search(r"Assertion .* failed", first):
        return assertion[0]
    if fatal := re.search(r'"msg":"([^"]*)"', first):
        return fatal[1]
    return re.sub(r" \[recovered.*| at pc=.*| on (unknown )?address .*", "", first).lstrip("# ")


def _frames(lines: list[str], trampoline: int | None) -> list[str]:
    """Return the program's own functions in the first stack, the innermost first."""
    frames: list[str] = []
    for number, line in enumerate(lines[1:], start=1):
        if frames and line.startswith(("goroutine ", "created by ", "Caused by", "TID ", "------")):
            break  # the stack of another thread
        if number == trampoline or _TRAMPOLINE.search(line):
            frames.clear()  # they were those of the program's signal handler
        elif found := _FRAME.search(line):
            name = next(filter(None, found.groups()))
            frames += [] if _RUNTIME.match(name) else [name.rpartition("/")[2] if found["go"] else name]
    # Without a debugger, glibc still names the function of an assertion.
    assertion = re.search(r":\d+: (?:.* )?([\w:]+)(?:\(.*\))?: Assertion", lines[0])
    return frames or ([assertion[1]] if assertion else [])


def _unnamed_trampoline(lines: list[str]) -> int | None:
    """Return the index in `lines` of the stack frame that called a signal handler, or None.

    This is for stacks from glibc's `backtrace`, in which that frame is the first frame of libc without a
    name. Two other frames look the same. To rule out the start of a thread, a function of the program must be
    below the frame. To rule out the caller of a callback, a frame above it must be named like a signal
    handler.
    """
    first = next((number for number, line in enumerate(lines) if _UNNAMED_IN_LIBC.search(line)), None)
    if first is None:
        return None
    above, below = (
        [name for found in filter(None, map(_FRAME.search, part)) if (name := found["glibc"])]
        for part in (lines[:first], lines[first:])
    )
    is_below_a_handler = any(map(_HANDLER.search, above))
    return first if is_below_a_handler and not all(map(_RUNTIME.match, below)) else None


def _python_frames(lines: list[str]) -> list[str]:
    """Return `file:function` for each frame outside the standard library, in the order of the log."""
    return [
        f"{found['file'].rpartition('/')[2]}:{found['function']}"
        for found in filter(None, map(_PYTHON_FRAME.match, lines))
        if not re.search(r"/lib/python3[^/]*/(?!(site|dist)-packages/)|^<frozen ", found["file"])
    ]


def _erlang_frames(log: str) -> list[str]:
    frames = (f"{module}:{function}/{arity}" for module, function, arity in _ERLANG_FRAME.findall(log))
    return [frame for frame in frames if not frame.startswith(("erlang:", "init:", "proc_lib:"))]
