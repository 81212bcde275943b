"""The sanity checks that compare what was served with what the system claims.

They apply to stretches (`timeline.py`) that are at least as long as the system's claim to recover. "Served"
means invoked and ok within the stretch, and includes a cas whose comparison failed. The claim is that of the
whole system, so nodes are pooled here; `service.py` and `rates.py` look at each.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ...verdict import Gate
from .attempts import FOREVER, Attempt, unseen
from .facts import Facts, Span
from .gaps import with_gaps, without_any
from .service import has_lasted
from .thresholds import IN_FLIGHT, LEVEL_OF_ONE_AMONG_MANY, MIN_REFUSALS
from .timeline import Stretch, absences, stretches

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord


class Availability:
    """The three checks of one run."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._time_to_recover = facts.recovery + facts.skip_idle
        self._functions = {f: facts.attempts.by_function[f] for f in facts.functions}
        # Final reads come after a quiet period, in which the system is asked nothing.
        end = max((attempt.invoked for track in self._functions.values() for attempt in track), default=0)
        if facts.ending is not None and facts.ending.final is not None:
            end = min(end, facts.ending.final)
        # A server is already down while the request for its removal waits for an answer.
        faults = [
            replace(fault, began=facts.injection_of(fault)) if facts.nodes and fault.silent else fault
            for fault in facts.faults
        ]
        self._stretches = stretches([*faults, *absences(facts)], end, facts.members, facts.system)

    def _is_testable(self, stretch: Stretch) -> bool:
        return stretch.claimed and stretch.end - stretch.start >= self._facts.recovery

    def during_faults(self) -> Gate:
        """Check that each kind of operation was ok under each fault that the system claims to serve under.

        A system that claims too little can't fail this check, so the result also says how many those are.
        """
        missing: dict[str, list[str]] = {}
        absent: dict[str, set[str]] = defaultdict(set)
        asked = claimed = lasted = 0
        for fault in self._facts.faults:
            if fault.began is None or fault.ended is None:
                continue
            during = self._during(fault)
            lasted += 1
            claimed += any(stretch.claimed for stretch in during)
            for stretch in filter(self._is_testable, during):
                asked += 1
                absent[fault.id] |= without_any(self._successes(stretch))
                if unserved := self._unserved(stretch, self._under(fault.fault)) or self._given_up(stretch):
                    missing[fault.id] = unserved
        counts = {"asked": asked, "claimed": claimed, "of": lasted}
        return with_gaps(gate_with("served-during-faults", counts, missing), absent)

    def after_faults(self) -> Gate:
        """Check the first long stretch after a fault: any kind ok within the claim, and all by its end."""
        missing: dict[str, list[str]] = {}
        absent: dict[str, set[str]] = {}
        asked = 0
        testable = list(filter(self._is_testable, self._stretches))
        for fault in self._facts.faults:
            later = [each for each in testable if fault.cleared is not None and each.start >= fault.cleared]
            if not later:
                continue
            asked += 1
            absent[fault.id] = without_any(self._successes(later[0]))
            unserved = self._unserved(later[0], later[1:])
            in_time = Span(later[0].start, later[0].start + self._time_to_recover)
            if not any(track.succeeded_during(*in_time) for track in self._functions.values()):
                unserved.insert(0, f"any operation within {self._facts.system.recovery:g} s")
            if unserved:
                missing[fault.id] = unserved
        return with_gaps(gate_with("served-after-faults", {"asked": asked}, missing), absent)

    def while_healthy(self) -> Gate:
        """Check that most operations were served without a fault: what hardly serves is hardly tested.

        An aborted operation counts as served if others were ok. A run too short for the claim to recover (a
        cluster has to elect a leader first) is asked as a whole.
        """
        quiet = [stretch for stretch in self._stretches if not stretch.active]
        spans = []
        for start, end, *_ in filter(self._is_testable, quiet):
            spans.append(Span(start + (self._time_to_recover if start else self._facts.recovery), end))
        if not spans and quiet == self._stretches:
            spans = [Span(0, FOREVER)]
        gate = self._mostly_served(spans)
        if gate.held:
            return gate
        # What is sent just before a fault is hit by it, and may be all that a short span has.
        faults = {stretch.start for stretch in self._stretches if stretch.active}
        return self._mostly_served([Span(start, end - IN_FLIGHT * (end in faults)) for start, end in spans])

    def _mostly_served(self, spans: Sequence[Span]) -> Gate:
        attempts = [attempt for span in spans for attempt in self._not_of_standbys(span)]
        ok = sum(attempt.status == "ok" for attempt in attempts)
        served = sum(attempt.served for attempt in attempts)
        held = len(attempts) < MIN_REFUSALS or (ok > 0 and 2 * served > len(attempts))
        return Gate("served-while-healthy", held, {"ok": ok, "aborted": served - ok, "of": len(attempts)})

    def _not_of_standbys(self, span: Span) -> Iterator[Attempt]:
        """Yield the attempts of a span, but not those of nodes that served none while others did."""
        for tracks in self._facts.tracks.values():
            by_node = [track.invoked_during(*span) for track in tracks.values()]
            serving = [attempts for attempts in by_node if any(attempt.served for attempt in attempts)]
            # Whether such a node is a standby or broken is judged only where each node's service is.
            for attempts in serving if serving and self._facts.nodes else by_node:
                yield from attempts

    def _under(self, kind: str) -> Iterator[Stretch]:
        """Yield the testable stretches in which a fault of this kind was on."""
        for fault in self._facts.faults:
            if fault.fault == kind:
                yield from filter(self._is_testable, self._during(fault))

    def _during(self, fault: FaultRecord) -> list[Stretch]:
        if fault.ended is None:
            return []
        return [each for each in self._stretches if fault.id in each.active and each.end <= fault.ended]

    def _unserved(self, stretch: Stretch, alike: Iterable[Stretch]) -> list[str]:
        """Return the functions that were not ok in a stretch.

        One that happened not to be tried there is excused if it was ok in one of the stretches `alike`.
        """
        counts = self._successes(stretch)
        unserved = unseen(self._functions, counts)
        beyond_chance = unseen(self._functions, counts, LEVEL_OF_ONE_AMONG_MANY)
        untried = {f for f in unserved if f not in beyond_chance and not self._was_tried(f, stretch)}
        if not untried:
            return unserved
        ok_elsewhere = {f for similar in alike for f, count in self._successes(similar).items() if count}
        return [f for f in unserved if f not in untried & ok_elsewhere]

    def _successes(self, stretch: Stretch) -> dict[str, int]:
        return {f: track.succeeded_during(stretch.start, stretch.end) for f, track in self._functions.items()}

    def _was_tried(self, f: str, stretch: Stretch) -> bool:
        """Return whether some attempt ended within a stretch, or had the time to."""
        return any(
            min(attempt.ended, attempt.invoked + IN_FLIGHT) <= stretch.end
            for attempt in self._functions[f].invoked_during(stretch.start, stretch.end)
        )

    def _given_up(self, stretch: Stretch) -> list[str]:
        """Return the functions that were served only at first, as until a dead leader's lease ends."""
        given_up = []
        for f, track in self._functions.items():
            attempts = track.invoked_during(stretch.start, stretch.end)
            served = [attempt for attempt in attempts if attempt.served and attempt.ended <= stretch.end]
            if not served or max(attempt.ended for attempt in served) >= stretch.start + self._facts.recovery:
                continue
            # An operation that hangs may still succeed when the fault ends, so it counts whatever its result.
            later = [attempt for attempt in attempts if attempt.invoked > served[-1].invoked]
            if has_lasted(later, self._facts.recovery // 2) and self._is_no_chance(f, stretch, served[-1]):
                given_up.append(f)
        return given_up

    def _is_no_chance(self, f: str, stretch: Stretch, last: Attempt) -> bool:
        """Return whether other functions were not served after the last success of one, or far more often."""
        counts = {
            name: track.succeeded_during(last.ended, stretch.end) for name, track in self._functions.items()
        }
        return f in unseen(self._functions, counts)


def gate_with(name: str, counts: Mapping[str, Any], missing: Mapping[str, Any]) -> Gate:
    """Return a sanity check that holds unless something is missing."""
    if missing:
        return Gate(name, held=False, observed={**counts, "missing": dict(missing)})
    return Gate(name, held=True, observed=dict(counts))
