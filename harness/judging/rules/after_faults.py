"""The sanity check that a system serves again after each fault, as soon as it claims to.

A *stretch* is a period in which the same faults are on. A *recovery* is the first stretch after a fault in
which the system claims to serve, and which is long enough to test that (`successes.py`). It has to meet two
conditions:

1. Some operation is ok by the *deadline*: within the system's `recovery`, plus the time that `--skip-idle`
   grants.
2. No kind of operation is tried in vain until the stretch ends.

A missed deadline has two excuses, and the verdict names the faults that got one:

    NOT_ASKED   All clients were still waiting for earlier requests, and none of those was served. The first
                new request was.
    LATE        Elections are random, so a correct system misses its claim now and then. Of every
                `FAULTS_FOR_A_LATE_RECOVERY` recoveries, one may take `LATE_FACTOR` times as long.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ...remarks import Caveat
from .attempts import FOREVER
from .facts import Facts, Span
from .gaps import gate_with, with_gaps, without_any
from .objections import seconds
from .successes import Successes, last_chance
from .thresholds import FAULTS_FOR_A_LATE_RECOVERY, LATE_FACTOR

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord
    from ...verdict import Gate
    from .timeline import Stretch

CHECK = "served-after-faults"
LATE = "late after"
NOT_ASKED = "not asked after"


def time_to_recover(facts: Facts) -> int:
    """Return the nanoseconds that a system has after a fault."""
    return facts.recovery + facts.skip_idle


def check_after_faults(successes: Successes) -> Gate:
    """Return the check of all recoveries."""
    faults_by_recovery = _group_faults_by_recovery(successes)
    recoveries = sum(map(len, faults_by_recovery.values()))
    late_ones_allowed = recoveries // FAULTS_FOR_A_LATE_RECOVERY
    last_ok = _starts_of_last_ok_stretches(successes)

    missing: dict[str, list[str]] = {}  # by fault, what did not succeed after it
    never_ok: dict[str, set[str]] = {}  # by fault, also the functions that may be missing by chance
    excused = defaultdict[str, list[str]](list)  # by excuse, the faults
    for stretch, faults in faults_by_recovery.items():
        blamed = _faults_to_blame(successes, faults, stretch)
        for fault in faults:
            never_ok[fault.id] = without_any(successes.counts[stretch])
        unserved = _unserved_functions(successes, stretch, last_ok)
        deadline = stretch.start + time_to_recover(successes.facts)
        if successes.was_silent(Span(stretch.start, deadline)):
            may_be_late = len(excused.get(LATE, ())) < late_ones_allowed
            if excuse := _excuse_for_deadline(successes, stretch, deadline, may_be_late=may_be_late):
                excused[excuse].append(blamed[-1])
            else:
                unserved.insert(0, f"any operation within {successes.facts.system.recovery:g} s")
        if unserved:
            missing |= dict.fromkeys(blamed, unserved)
    return with_gaps(gate_with(CHECK, {"asked": recoveries, **excused}, missing), never_ok)


def _group_faults_by_recovery(successes: Successes) -> dict[Stretch, list[FaultRecord]]:
    """Group the faults by the first testable stretch after each, in the order of their ends."""
    testable = list(successes.counts)
    preceding = defaultdict(list)
    for fault in sorted(successes.facts.faults, key=lambda fault: fault.cleared or 0):
        cleared = FOREVER if fault.cleared is None else fault.cleared
        following = bisect_left(testable, cleared, key=lambda stretch: stretch.start)
        if following < len(testable):
            preceding[testable[following]].append(fault)
    return preceding


def _starts_of_last_ok_stretches(successes: Successes) -> dict[str, int]:
    """Return by function the start of the last testable stretch in which it was ok."""
    return {f: stretch.start for stretch, counts in successes.counts.items() for f in counts if counts[f]}


def _faults_to_blame(successes: Successes, faults: Sequence[FaultRecord], stretch: Stretch) -> list[str]:
    """Name the last fault before a stretch, and earlier ones after which nothing was served."""
    served = (track.last_served(stretch.start) for track in successes.tracks.values())
    last = max((attempt.invoked for attempt in served if attempt is not None), default=0)
    return [fault.id for fault in faults if (fault.cleared or 0) > last or fault is faults[-1]]


def _unserved_functions(successes: Successes, stretch: Stretch, last_ok: Mapping[str, int]) -> list[str]:
    """Return the functions that fail the second condition."""
    if _waited_only_for_lost_requests(successes.facts, stretch, until=stretch.end):
        return []
    ok_later = [f for f, start in last_ok.items() if start > stretch.start]
    return successes.tried_in_vain(stretch, ok_later)


def _excuse_for_deadline(
    successes: Successes, stretch: Stretch, deadline: int, *, may_be_late: bool
) -> str | None:
    """Return why nothing had to be ok by the deadline, if there is a reason."""
    if _waited_only_for_lost_requests(successes.facts, stretch, until=deadline):
        return NOT_ASKED
    late_deadline = min(stretch.end, stretch.start + LATE_FACTOR * time_to_recover(successes.facts))
    if may_be_late and successes.any_ok(Span(stretch.start, late_deadline)):
        return LATE
    return None


def _waited_only_for_lost_requests(facts: Facts, stretch: Stretch, *, until: int) -> bool:
    """Return whether no client asked in a stretch until some time, as all waited for earlier requests.

    What a fault has lost is never answered, however soon the system recovers. That is an excuse only if
    the first new request of the stretch was served. An answer that came late shows a slow recovery.
    """
    attempts = facts.attempts.all
    new = attempts.invoked_during(stretch.start, stretch.end)
    if not new or new[0].invoked <= last_chance(Span(stretch.start, until)):
        return False
    earlier = attempts.invoked_during(0, stretch.start)
    waiting = [attempt for attempt in earlier if attempt.ended > stretch.start]
    were_lost = bool(waiting) and not any(attempt.served for attempt in waiting)
    return were_lost and new[0].served


def remarks_on_late_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Name the recoveries that a long run has passed although they were late."""
    for gate in gates:
        if gate.gate == CHECK and LATE in gate.observed:
            yield (
                f"The system took longer than the {facts.system.recovery:g} s that it claims to recover from "
                f"{listed(gate.observed[LATE])}. Among {gate.observed['asked']:,} faults, that may be chance."
            )


def remarks_on_untimed_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Name the recoveries during which no client was free to ask."""
    for gate in gates:
        if gate.gate == CHECK and NOT_ASKED in gate.observed:
            yield Caveat(
                f"The run does not show whether the system recovered within {facts.system.recovery:g} s from "
                f"{listed(gate.observed[NOT_ASKED])}: all clients were still waiting for earlier requests, "
                "which were not served. To test that, raise --concurrency."
            )


def remarks_on_slower_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Give the usual cause if a long run began to miss its claim only after many faults."""
    for gate in gates:
        if gate.gate == CHECK and not gate.held:
            missed = {*gate.observed["missing"], *gate.observed.get(LATE, ())}
            first = min(fault.cleared or 0 for fault in facts.faults if fault.id in missed)
            in_time = sum(fault.cleared is not None and fault.cleared < first for fault in facts.faults)
            if in_time >= FAULTS_FOR_A_LATE_RECOVERY:
                yield (
                    f"The system first missed its claim to recover at {seconds(first)}, after {in_time:,} "
                    "faults. If a restart has more to read as the run goes on, let the servers compact their "
                    "data, or raise `recovery`."
                )
