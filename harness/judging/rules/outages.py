"""Finds the outages of a run: the times in which clients asked in vain.

An outage lies between two successes, or between a success and an end of its interval (`timeline.py`). It runs
from the first request that was not served to the end of the last, so time in which nobody asked doesn't
count. It is of one kind of operation or of all, and of one node or of the whole system.

For example, a kill is over at 10 s, and the next fault comes at 20 s. Reads work again at 11 s, and writes at
15 s, but n3 refuses everything until the end:

    kind     nodes    from     to
    all      all      10 s     11 s
    read     all      10 s     11 s
    write    all      10 s     15 s
    read     n3       10 s     20 s
    write    n3       10 s     20 s

A run asks for outages many times a second while it waits, so they are computed when they are needed.
`outages_of_system` returns those of all nodes together, which `missed_claims.py` holds to the system's claim.
`last_outages_of_nodes` returns those of single nodes that have not ended, which `service.py` may prove to be
a violation. Times are nanoseconds.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass
from itertools import pairwise
from operator import attrgetter
from typing import TYPE_CHECKING

from .thresholds import IN_FLIGHT, MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .attempts import Attempt, Track
    from .facts import Span
    from .timeline import Interval

_INVOKED = attrgetter("invoked")
_ENDED = attrgetter("ended")


@dataclass(frozen=True)
class Outage:
    """A time in which clients asked in vain for a `kind` of operation, or for every kind if that is None."""

    kind: str | None
    start: int
    end: int
    failures: Sequence[Attempt]
    """The attempts that were not served, in the order of their invocations."""
    before: Attempt | None = None
    """The last success before the outage, if there was one since the faults last changed."""
    after: Attempt | None = None
    """The success that ended the outage, if one came before the faults next changed."""
    is_recovery: bool = False
    """Whether nothing had been served since a fault began or ended."""

    @property
    def length(self) -> int:
        return self.end - self.start

    @property
    def nodes(self) -> list[str]:
        """The nodes that were asked."""
        return sorted({attempt.node for attempt in self.failures})


def outages_of_system(
    kind: str | None,
    attempts: Sequence[Attempt],
    interval: Interval,
    *,
    longer_than: int,
    with_waits: bool = False,
) -> Iterator[Outage]:
    """Yield the periods within `interval` in which no node served, and which lasted more than `longer_than`.

    `attempts` are the operations that were in progress during the interval: those of one `kind`, or all if
    that is None. An abort counts as served, provided that some operation of the interval commits. A slow
    answer counts as served too, except right after a fault began or ended. There a client that is kept
    waiting shows that the system has not recovered yet. With `with_waits`, such a wait counts as an outage at
    any time.
    """
    # What was sent just before the interval ended has had no time, and may be lost to the next fault.
    last_chance = interval.end - IN_FLIGHT
    attempts = [
        attempt for attempt in attempts if attempt.invoked <= last_chance or attempt.ended <= interval.end
    ]
    answered = [attempt for attempt in attempts if attempt.served and attempt.ended <= interval.end]
    has_commit = any(attempt.status == "ok" for attempt in answered)
    successes = sorted(answered, key=_ENDED) if has_commit else []
    longest_wait = max(
        (min(attempt.ended, interval.end) - attempt.invoked for attempt in attempts), default=0
    )
    for before, after in pairwise([None, *successes, None]):
        since = interval.start if before is None else before.ended
        until = interval.end if after is None else after.ended
        if until - since <= longer_than:
            continue
        # An answer that comes right after a change may have been on its way before.
        was_in_flight = before is not None and before.invoked < interval.start
        is_first = before is None or (was_in_flight and since < interval.start + IN_FLIGHT)
        is_recovery = is_first and interval.start > 0
        first, last = (bisect_left(attempts, time, key=_INVOKED) for time in (since - longest_wait, until))
        failures = [attempt for attempt in attempts[first:last] if attempt.ended > since]
        if has_commit and not (is_recovery or with_waits):
            failures = [attempt for attempt in failures if not attempt.served or attempt.ended > interval.end]
        if not failures:
            continue
        start = max(since, failures[0].invoked)
        end = min(until, max(map(_ENDED, failures)))
        if end - start > longer_than:
            yield Outage(kind, start, end, failures, before, after, is_recovery)


def last_outages_of_nodes(kind: str, tracks: Mapping[str, Track], span: Span) -> dict[str, Outage]:
    """Return the outage of each node that has not served a kind of operation again by the end of a span.

    Only attempts that began and ended in the span count, so that no fault can have hit them.
    """
    outages = {}
    for node, track in sorted(tracks.items()):
        if failures := track.last_refusals(*span):
            outages[node] = Outage(kind, failures[0].invoked, failures[-1].ended, failures)
    return outages


def has_lasted(failures: Sequence[Attempt], duration: int, since: int = 0) -> bool:
    """Return whether at least `MIN_REFUSALS` failures, from `since` on, span at least `duration`."""
    failures = [attempt for attempt in failures if attempt.invoked >= since]
    return len(failures) >= MIN_REFUSALS and failures[-1].ended - failures[0].invoked >= duration
