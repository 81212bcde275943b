"""The troubles of the test set-up, which is all that a real run needs besides the system under test.

A run records them, and `judging/rules/excuses.py` decides what each may explain. Times are nanoseconds since
the run began.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from msgspec import Struct
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

BEAT = SECOND // 2
MISSED_BEATS = 6
"""A part of splitbrain has stalled if it leaves a ping unanswered for so many beats."""


class Trouble(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Something that was wrong with the test set-up from `start` to `end`. `what` is a clause.

    In an "overload", a machine was too busy. In a "stall", an agent or the client process stood still. In a
    "shortage", the host of some `nodes` had no room left on its real disk, or no memory.
    """

    kind: Literal["overload", "stall", "shortage"]
    start: int
    end: int
    what: str
    nodes: tuple[str, ...] = ()


@dataclass
class _Ping:
    sent: int
    missed: int = 0


class Troubles:
    """Notices the stalls of a cluster's helper processes, and collects the shortages that its agents report.

    Beats are counted, and not seconds, so that a stall of the controller is not taken for another's.
    """

    def __init__(self, clock: Callable[[], int], now: Callable[[], int]) -> None:
        self._clock = clock
        self._now = now
        self._next_beat = 0
        self._pings: dict[str, _Ping] = {}
        self._stalls: list[Trouble] = []
        self._shortages: dict[tuple[str, str], list[Trouble]] = {}

    @property
    def is_beat_due(self) -> bool:
        return self._clock() >= self._next_beat

    def beat(self, writers: Mapping[str, Callable[[dict[str, object]], None]]) -> None:
        """Ping each part that has answered its last ping. `writers` are by the part's name in a sentence."""
        self._next_beat = self._clock() + BEAT
        for part, write in writers.items():
            if part in self._pings:
                self._pings[part].missed += 1
            else:
                self._pings[part] = _Ping(self._now())
                write({"ping": True})

    def answered(self, part: str) -> None:
        if part in self._pings:
            self._stalls += self._stall(part, self._pings.pop(part))

    def short_of(self, resource: str, node: str, what: str, within: float) -> None:
        """Record that a node's host lacks a resource, `within` some seconds of now."""
        now = self._now()
        look = round(within * SECOND)
        spans = self._shortages.setdefault((resource, node), [])
        if spans and spans[-1].end >= now - look:
            spans[-1] = replace(spans[-1], end=now + look)
        else:
            spans.append(Trouble(kind="shortage", start=now - look, end=now + look, what=what, nodes=(node,)))

    def so_far(self) -> list[Trouble]:
        """Return all troubles, also those that go on."""
        going_on = (stall for part, ping in self._pings.items() for stall in self._stall(part, ping))
        return [
            *self._stalls,
            *going_on,
            *(trouble for spans in self._shortages.values() for trouble in spans),
        ]

    def _stall(self, part: str, ping: _Ping) -> list[Trouble]:
        if ping.missed < MISSED_BEATS:
            return []
        now = self._now()
        what = f"{part} did not answer for {(now - ping.sent) / SECOND:.0f} s"
        return [Trouble(kind="stall", start=ping.sent, end=now, what=what)]
