"""Waits for a child process that a campaign has started, and shows meanwhile that the campaign is alive."""

from __future__ import annotations

from math import inf
from time import monotonic, sleep
from typing import TYPE_CHECKING

from ..report.campaign import duration

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..errors import CommandError
    from ..support.child import Child, Result

POLL_SECONDS = 0.05
NOTICE_SECONDS = 30.0


def await_outcome(
    child: Child[Result], doing: str, tell: Callable[[str], object], deadline: float = inf
) -> Result | CommandError:
    """Return the outcome of a child. It is interrupted at the monotonic time `deadline`, or when we are."""
    began = told = monotonic()
    try:
        while (now := monotonic()) < deadline:
            if (outcome := child.poll()) is not None:
                return outcome
            if now - told >= NOTICE_SECONDS:
                told = now
                tell(f"{doing}: {duration(now - began)} so far")
            sleep(POLL_SECONDS)
    except BaseException:
        child.interrupt()
        child.stop()
        raise
    child.interrupt()
    return child.stop()
