"""Verifies a node's clock settings by asking the node for the time twice."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..event_loop import Loop
    from ..node_process import NodeProcess

READING_INTERVAL_SECONDS = 0.02
"""The seconds between the two readings of a node's clock that show its rate, and between polls for one."""
READ_TIMEOUT_SECONDS = 3.0
"""Seconds within which a running server has to read a clock that was set."""
TOLERANCE = 0.002
"""The tolerance beyond the duration of a reading: in seconds for offsets, and as a fraction for rates."""


class _Setting(NamedTuple):
    node: NodeProcess
    rate: float
    offset: float
    first: Mapping[str, int] | None


class ClockReadings:
    """Unconfirmed clock settings, by ticket. `done(ticket, outcome)` is called once for each."""

    def __init__(self, loop: Loop, done: Callable[[int, dict[str, Any]], None]) -> None:
        self._loop = loop
        self._done = done
        self._open: dict[int, _Setting] = {}

    def confirm(self, ticket: int, node: NodeProcess, rate: float, offset: float) -> None:
        """Query a node whose clocks were just set. If it can't answer, they apply when it resumes."""
        self._open[ticket] = _Setting(node, rate, offset, None)
        if node.devices.clock is not None and node.devices.clock.watched:
            self._await_reading(ticket, round(READ_TIMEOUT_SECONDS / READING_INTERVAL_SECONDS))
        elif node.incarnation is None or node.incarnation.stopped or not node.tell({"clock": ticket}):
            self._as_set(ticket)

    def _await_reading(self, ticket: int, looks: int) -> None:
        """Wait until a server, which can't be asked for the time, has read it by itself."""
        setting = self._open.get(ticket)
        if setting is None:
            return
        incarnation = setting.node.incarnation
        clock = setting.node.devices.clock
        assert clock is not None
        if incarnation is None or incarnation.stopped or clock.was_read:
            self._as_set(ticket)
        elif looks:
            self._loop.after(READING_INTERVAL_SECONDS, lambda: self._await_reading(ticket, looks - 1))
        else:
            del self._open[ticket]
            self._done(ticket, {"read": False})

    def heard(self, ticket: int, reading: Mapping[str, int]) -> None:
        setting = self._open.get(ticket)
        if setting is None:
            return
        if setting.first is None:
            self._open[ticket] = setting._replace(first=reading)
            self._loop.after(READING_INTERVAL_SECONDS, lambda: self._again(ticket))
            return
        del self._open[ticket]
        before = time.monotonic_ns()
        wall = time.time_ns()
        after = time.monotonic_ns()
        rate, offset = measured(setting.first, reading, wall - before)
        # A process may lose its core in the middle of any reading, this one too.
        took = after - before + sum(each["after"] - each["before"] for each in (setting.first, reading))
        slack = TOLERANCE + took / SECOND * max(1.0, setting.rate)
        if abs(rate / setting.rate - 1) <= slack / READING_INTERVAL_SECONDS:
            rate = setting.rate
        if abs(offset - setting.offset) <= slack:
            offset = setting.offset
        self._done(ticket, {"rate": rate, "offset": offset})

    def died(self, node: NodeProcess) -> None:
        """Report a dead node's pending clock changes as done, since it can no longer confirm them."""
        for ticket in [ticket for ticket, setting in self._open.items() if setting.node is node]:
            self._as_set(ticket)

    def _again(self, ticket: int) -> None:
        setting = self._open.get(ticket)
        if setting is not None:
            setting.node.tell({"clock": ticket})

    def _as_set(self, ticket: int) -> None:
        setting = self._open.pop(ticket)
        self._done(ticket, {"rate": setting.rate, "offset": setting.offset})


def measured(first: Mapping[str, int], second: Mapping[str, int], lead: int) -> tuple[float, float]:
    """Return rate and offset (seconds) from two readings; `lead` is true wall time minus true steady time."""
    passed = (second["before"] + second["after"] - first["before"] - first["after"]) / 2
    rate = (second["steady"] - first["steady"]) / passed
    return rate, (second["wall"] - second["steady"] - lead) / SECOND
