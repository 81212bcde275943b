"""Waits for a command that a campaign has started, and shows meanwhile that the campaign is alive."""

from __future__ import annotations

from math import inf
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any

from ..report.campaign import duration

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..support.subcommand import Subcommand

POLL_SECONDS = 0.05
NOTICE_SECONDS = 30.0


def await_verdict(
    command: Subcommand, doing: str, tell: Callable[[str], object], deadline: float = inf
) -> dict[str, Any]:
    """Return the verdict of a command. It is interrupted at the monotonic time `deadline`, or when we are."""
    began = told = monotonic()
    try:
        while (now := monotonic()) < deadline:
            if (verdict := command.poll()) is not None:
                return verdict
            if now - told >= NOTICE_SECONDS:
                told = now
                tell(f"{doing}: {duration(now - began)} so far")
            sleep(POLL_SECONDS)
    except BaseException:
        command.interrupt()
        command.stop()
        raise
    command.interrupt()
    return command.stopped_verdict()
