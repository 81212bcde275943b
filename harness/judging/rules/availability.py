"""The three sanity checks that compare what was served with what the system claims.

    during_faults    no claim was missed while a fault was on (`missed_claims.py`)
    after_faults     none was missed in the recovery from a fault
    while_healthy    most operations were served while no fault was on

The claim is that of the whole system, so nodes are pooled here; `service.py` and `rates.py` look at each
node. An interval is a period in which the same faults are on. It is testable if the system claims to serve in
it, and it is long enough for a recovery. A kind of operation that had no success in a testable interval, but
no long outage either, was hardly tested there. A pass names it (`gaps.py`).

Each check returns a `SanityCheck`: whether it held, and what it observed. Times are nanoseconds.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...verdict import SanityCheck
from .attempts import FOREVER, Attempt
from .facts import Facts, Span
from .gaps import sanity_check_with, with_gaps
from .missed_claims import MissedClaim, missed_claims, testable_intervals
from .objections import seconds
from .thresholds import IN_FLIGHT, MANY_FAULTS, MIN_REFUSALS
from .timeline import Interval, timeline_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

DURING = "served-during-faults"
AFTER = "served-after-faults"


class Availability:
    """Computes a run's sanity checks that the system served during faults, after them, and without any."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._testable = testable_intervals(facts)

    def during_faults(self) -> SanityCheck:
        """Check that the system served in time during each fault under which it claims to serve.

        A system that claims to serve under no fault can't fail this check. So the result also says under how
        many of the run's faults the system claimed to serve.
        """
        facts = self._facts
        ends = {fault.id: fault.ended for fault in facts.faults if None not in (fault.began, fault.ended)}

        def by_fault(intervals: Iterable[Interval]) -> dict[str, list[Interval]]:
            while_on = defaultdict(list)
            for interval in intervals:
                for fault in interval.faults:
                    if interval.end <= (ends.get(fault) or 0):
                        while_on[fault].append(interval)
            return while_on

        tested = by_fault(self._testable)
        claimed = by_fault(interval for interval in timeline_of(facts) if interval.is_claimed)
        counts = {"asked": sum(map(len, tested.values())), "claimed": len(claimed), "of": len(ends)}
        return self._check(DURING, counts, attrgetter("during"), tested)

    def after_faults(self) -> SanityCheck:
        """Check that the system served again in time after each fault.

        That is tested in the first interval after the fault in which the system claims to serve, and which is
        long enough for a recovery.
        """
        tested = {}
        for fault in self._facts.faults:
            cleared = FOREVER if fault.cleared is None else fault.cleared
            following = bisect_left(self._testable, cleared, key=attrgetter("start"))
            if intervals := self._testable[following : following + 1]:
                tested[fault.id] = intervals
        return self._check(AFTER, {"asked": len(tested)}, attrgetter("after"), tested)

    def _check(
        self,
        name: str,
        counts: Mapping[str, int],
        faults_of: Callable[[MissedClaim], Sequence[str]],
        tested: Mapping[str, Sequence[Interval]],
    ) -> SanityCheck:
        """Return a sanity check that fails if an outage was longer than the system claims.

        It lists by fault the kinds of operation that were not served, and gives the length of the longest
        outage.
        """
        observed: dict[str, Any] = dict(counts)
        missing = defaultdict[str, dict[str, None]](dict)
        longest = 0
        for missed in missed_claims(self._facts):
            for fault in faults_of(missed):
                missing[fault][missed.outage.kind or "any operation"] = None
                longest = max(longest, missed.outage.length)
        if missing:
            observed |= {"seconds": round(longest / SECOND, 3), "recovery": self._facts.system.recovery}
        sanity_check = sanity_check_with(
            name, observed, {fault: list(kinds) for fault, kinds in missing.items()}
        )
        return with_gaps(
            sanity_check, {fault: self._never_ok(intervals) for fault, intervals in tested.items()}
        )

    def _never_ok(self, intervals: Sequence[Interval]) -> set[str]:
        """Return the workload's functions that had no success in at least one of the given intervals."""
        tracks = self._facts.attempts.by_function
        return {
            f
            for f in self._facts.functions
            for interval in intervals
            if not tracks[f].succeeded_during(interval.start, interval.end)
        }

    def while_healthy(self) -> SanityCheck:
        """Check that most operations were served while no fault was on. Otherwise little was tested.

        An aborted operation counts as served if others were ok. The time for a recovery is left out at the
        start of each interval, since a cluster has to elect a leader first. A run without faults that is too
        short for that is checked as a whole.
        """
        facts = self._facts
        spans = [
            Span(interval.start + (facts.time_to_recover if interval.start else facts.recovery), interval.end)
            for interval in self._testable
            if not interval.faults
        ]
        fault_starts = {interval.start for interval in timeline_of(facts) if interval.faults}
        sanity_check = self._check_mostly_served(spans or ([] if fault_starts else [Span(0, FOREVER)]))
        if sanity_check.held or not spans:
            return sanity_check
        # What is sent just before a fault is hit by it, and may be all that a short span has.
        shortened = [Span(start, end - IN_FLIGHT if end in fault_starts else end) for start, end in spans]
        return self._check_mostly_served(shortened)

    def _check_mostly_served(self, spans: Sequence[Span]) -> SanityCheck:
        attempts = [attempt for span in spans for attempt in self._attempts_without_standbys(span)]
        ok = sum(attempt.status == "ok" for attempt in attempts)
        served = sum(attempt.served for attempt in attempts)
        are_too_few_to_judge = len(attempts) < MIN_REFUSALS
        held = are_too_few_to_judge or (ok > 0 and 2 * served > len(attempts))
        return SanityCheck(
            "served-while-healthy", held, {"ok": ok, "aborted": served - ok, "of": len(attempts)}
        )

    def _attempts_without_standbys(self, span: Span) -> Iterator[Attempt]:
        """Yield the operations that were invoked in `span`, except those that were sent to standbys.

        A node counts as a standby for a kind of operation if it served none of that kind, while another node
        did.
        """
        for tracks in self._facts.tracks.values():
            by_node = [track.invoked_during(*span) for track in tracks.values()]
            serving = [attempts for attempts in by_node if any(attempt.served for attempt in attempts)]
            for attempts in serving or by_node:
                yield from attempts


def remarks_on_slower_recoveries(facts: Facts, gates: Sequence[SanityCheck]) -> Iterator[str]:
    """Yield a hint on the usual cause if a system began to recover too slowly only after many faults."""
    if any(sanity_check.gate == AFTER and not sanity_check.held for sanity_check in gates):
        first = min(missed.interval.start for missed in missed_claims(facts) if missed.after)
        in_time = sum(fault.cleared is not None and fault.cleared < first for fault in facts.faults)
        if in_time >= MANY_FAULTS:
            yield (
                f"The system first missed its claim to recover at {seconds(first)}, after {in_time:,} "
                "faults. If a restart has more to read as the run goes on, let the servers compact their "
                "data, or raise `recovery`."
            )
