"""Reads from a node's log why it exited, and whether that was deliberate.

A server may stop when its disk is full, failing or damaged, also by a panic or a failed assertion. It may not
run into a segmentation fault or dereference a null pointer.
"""

from __future__ import annotations

import re

EXCERPT_LINES = 20

# What Go, Rust, Java, glibc, PostgreSQL, MariaDB, Redis and etcd print before a long dump of stacks.
_CAUSE = re.compile(
    r"^panic: |^fatal error: |^SIG[A-Z]+: |^thread .* panicked at |^Exception in thread \"main\" "
    r"|Assertion .* failed|\bPANIC: |terminated by signal \d|got signal \d+ ;|=== \w+ BUG REPORT START"
    r"|\"level\":\"fatal\"|^[\d:. -]+ C \| "
)
_CRASH = re.compile(
    r"^panic: runtime error|^\[?(signal )?SIG(SEGV|BUS|ILL|FPE)\b|Segmentation fault"
    r"|^Exception in thread \"main\" java\.lang\.(NullPointer|\w*IndexOutOfBounds)Exception"
    r"|(terminated by|crashed by|got) signal:? (4|7|8|11)\b",
    re.MULTILINE,
)
_CRASH_STATUS = re.compile(
    r"\(SIG(SEGV|BUS|ILL|FPE)\)|^exit status (132|135|136|139)$"
)  # as a shell has them


def excerpt(log: str) -> list[str]:
    """Return the lines of a log from the one that says why the node exited, or else its last lines."""
    lines = log.splitlines()
    cause = next((at for at in reversed(range(len(lines))) if _CAUSE.search(lines[at])), None)
    return lines[-EXCERPT_LINES:] if cause is None else lines[cause : cause + EXCERPT_LINES]


def reason(log: str) -> str:
    """Return the one line of an excerpt that says why the node exited; "" if it is empty."""
    lines = [line.strip() for line in log.splitlines() if line.strip()] or [""]
    return lines[0] if _CAUSE.search(lines[0]) else lines[-1]


def is_crash(status: str, log: str) -> bool:
    """Tell from an exit status in words and an excerpt whether the exit can't have been deliberate."""
    return bool(_CRASH_STATUS.search(status) or _CRASH.search(log))
