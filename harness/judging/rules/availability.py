"""The three sanity checks that compare what was served with what the system claims.

    during_faults    each kind of operation was ok under each fault (`during_faults.py`)
    after_faults     something was ok soon after each fault, and each kind later on (`after_faults.py`)
    while_healthy    most operations were served while no fault was on

The claim is that of the whole system, so nodes are pooled here; `service.py` and `rates.py` look at each
node. A *stretch* is a period in which the same faults are on. It is *testable* if the system claims to serve
in it, and it is long enough for a recovery.

Each check returns a `Gate`: whether it held, and what it observed. An `Attempt` is one operation of a client.
It is *served* if it was ok, or if the system answered by aborting it. Times are nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...verdict import Gate
from .after_faults import check_after_faults, time_to_recover
from .attempts import FOREVER, Attempt
from .during_faults import check_during_faults
from .facts import Facts, Span
from .successes import Successes
from .thresholds import IN_FLIGHT, MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


class Availability:
    """The three checks of one run, which share one count of its successes."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._successes = Successes(facts)

    def during_faults(self) -> Gate:
        return check_during_faults(self._successes)

    def after_faults(self) -> Gate:
        return check_after_faults(self._successes)

    def while_healthy(self) -> Gate:
        """Check that most operations were served without a fault: what hardly serves is hardly tested.

        An aborted operation counts as served if others were ok. A run too short for the claim to recover (a
        cluster has to elect a leader first) is asked as a whole.
        """
        quiet = [stretch for stretch in self._successes.stretches if not stretch.active]
        spans = []
        testable = [stretch for stretch in quiet if stretch in self._successes.counts]
        for start, end, *_ in testable:
            grace = time_to_recover(self._facts) if start > 0 else self._facts.recovery
            spans.append(Span(start + grace, end))
        had_no_faults = quiet == self._successes.stretches
        if not spans and had_no_faults:
            spans = [Span(0, FOREVER)]
        gate = self._check_mostly_served(spans)
        if gate.held:
            return gate
        # What is sent just before a fault is hit by it, and may be all that a short span has.
        fault_starts = {stretch.start for stretch in self._successes.stretches if stretch.active}
        shortened = [Span(start, end - IN_FLIGHT if end in fault_starts else end) for start, end in spans]
        return self._check_mostly_served(shortened)

    def _check_mostly_served(self, spans: Sequence[Span]) -> Gate:
        attempts = [attempt for span in spans for attempt in self._attempts_without_standbys(span)]
        ok = sum(attempt.status == "ok" for attempt in attempts)
        served = sum(attempt.served for attempt in attempts)
        are_too_few_to_judge = len(attempts) < MIN_REFUSALS
        held = are_too_few_to_judge or (ok > 0 and 2 * served > len(attempts))
        return Gate("served-while-healthy", held, {"ok": ok, "aborted": served - ok, "of": len(attempts)})

    def _attempts_without_standbys(self, span: Span) -> Iterator[Attempt]:
        """Yield the attempts of a span, but not those of nodes that served none while others did."""
        for tracks in self._facts.tracks.values():
            by_node = [track.invoked_during(*span) for track in tracks.values()]
            serving = [attempts for attempts in by_node if any(attempt.served for attempt in attempts)]
            for attempts in serving or by_node:
                yield from attempts
