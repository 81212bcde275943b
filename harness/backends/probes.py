"""Tracks link probes until they arrive or time out."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from .events import ActionDone, BackendEvent

if TYPE_CHECKING:
    from collections.abc import Callable


class _Probe(NamedTuple):
    link: tuple[str, str]
    began: int
    until: int
    lag: int


class Probes:
    """Pending probes, by ticket. Times are nanoseconds of the given clock."""

    def __init__(self, clock: Callable[[], int], emit: Callable[[BackendEvent], None]) -> None:
        self._clock = clock
        self._emit = emit
        self._open: dict[int, _Probe] = {}

    def begin(self, ticket: int, link: tuple[str, str], within: float, lag: int = 0) -> None:
        """Start to wait for a test message on a link, which counts as lost after `within` seconds.

        `lag` is the estimated nanoseconds for the command to reach the sender and the report to come back.
        """
        began = self._clock() + lag
        self._open[ticket] = _Probe(link, began, began + round(within * SECOND), lag)

    def arrived(self, ticket: int, link: tuple[str, str]) -> None:
        """Record an arrival. Late arrivals and duplicates are ignored."""
        probe = self._open.get(ticket)
        if probe is not None and probe.link == link:
            del self._open[ticket]
            seconds = max(0, self._clock() - probe.began) / SECOND
            margin = {"margin": probe.lag / SECOND} if probe.lag else {}
            self._emit(ActionDone(ticket, {"arrived": True, "seconds": seconds, **margin}, None))

    def due(self) -> int | None:
        """Return the earliest deadline, or None if no probe is pending."""
        return min((probe.until for probe in self._open.values()), default=None)

    def expire(self, looked: int) -> None:
        """Time out the probes that were overdue when the connections were last polled."""
        for ticket in [ticket for ticket, probe in self._open.items() if probe.until <= looked]:
            del self._open[ticket]
            self._emit(ActionDone(ticket, {"arrived": False, "seconds": None}, None))
