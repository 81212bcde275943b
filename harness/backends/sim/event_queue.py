"""Virtual time: a heap of what is to come, and what became known when it came.

One thread, no clock, no sockets. An entry of the heap is (time, number, function, arguments); the
number rises with each entry, so that what is due at the same time happens in the order in which it
was ordered, whatever Python's hashes are.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..base import BackendEvent
    from .trace import Trace


class EventQueue:
    """The time, in nanoseconds since the run began, and what is due. `trace` is None if none is wanted."""

    def __init__(self, trace: Trace | None = None) -> None:
        self.time = 0
        self.trace = trace
        self.events: list[BackendEvent] = []
        """What the runner has to know and was not told yet."""
        self._heap: list[tuple[int, int, Callable[..., None], tuple[Any, ...]]] = []
        self._number = 0

    def at(self, time: int, function: Callable[..., None], *arguments: Any) -> None:
        """Order a call for a time."""
        self._number = number = self._number + 1
        heappush(self._heap, (time, number, function, arguments))

    def in_place_of(self, number: int, time: int, function: Callable[[], None]) -> None:
        """Order a call for a time, as if it had been ordered when `count` returned that number."""
        heappush(self._heap, (time, number, function, ()))

    def next(self, function: Callable[..., None]) -> None:
        """Order a call for now, before whatever else is due."""
        heappush(self._heap, (self.time, 0, function, ()))

    def count(self) -> int:
        """Return a number that nothing else in the run has."""
        self._number += 1
        return self._number

    def tell(self, kind: str, node: str, peer: str = "", message: int = 0, *, fields: Any = None) -> None:
        """Add an entry to the trace, if one is kept."""
        if self.trace is not None:
            self.trace.add(self.time, kind, node, peer, message, fields)

    def advance(self, until: int) -> list[BackendEvent]:
        """Let time pass until the runner has to know something, or until then; return what it has to know."""
        heap = self._heap
        while not self.events:
            if not heap or heap[0][0] > until:
                self.time = max(self.time, until)
                break
            self.time, _, function, arguments = heappop(heap)
            function(*arguments)
        events, self.events = self.events, []
        return events
