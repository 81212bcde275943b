"""Probes on their way over links: each has arrived, or is given up when its time is over."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from .base import ActionDone

if TYPE_CHECKING:
    from collections.abc import Callable

    from .base import BackendEvent


class _Probe(NamedTuple):
    link: tuple[str, str]
    began: int
    until: int
    lag: int


class Probes:
    """Those under way, by ticket. Times are nanoseconds of the clock that it is given."""

    def __init__(self, clock: Callable[[], int], emit: Callable[[BackendEvent], None]) -> None:
        self._clock = clock
        self._emit = emit
        self._open: dict[int, _Probe] = {}

    def begin(self, ticket: int, link: tuple[str, str], within: float, lag: int = 0) -> None:
        """Expect a probe. `lag` is about how long orders take to get there and news to come back."""
        began = self._clock() + lag
        self._open[ticket] = _Probe(link, began, began + round(within * SECOND), lag)

    def arrived(self, ticket: int, link: tuple[str, str]) -> None:
        """Take note of an arrival. One that was given up, or a duplicate, changes nothing."""
        probe = self._open.get(ticket)
        if probe is not None and probe.link == link:
            del self._open[ticket]
            seconds = max(0, self._clock() - probe.began) / SECOND
            margin = {"margin": probe.lag / SECOND} if probe.lag else {}
            self._emit(ActionDone(ticket, {"arrived": True, "seconds": seconds, **margin}, None))

    def due(self) -> int | None:
        """Return when the next probe is given up, None if none is open."""
        return min((probe.until for probe in self._open.values()), default=None)

    def expire(self, looked: int) -> None:
        """Give up what was overdue when the connections were last looked at."""
        for ticket in [ticket for ticket, probe in self._open.items() if probe.until <= looked]:
            del self._open[ticket]
            self._emit(ActionDone(ticket, {"arrived": False, "seconds": None}, None))
