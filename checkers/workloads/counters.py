"""Counters that are not linearizable: Maelstrom's g-counter and pn-counter, and Jepsen's counter.

For a read, an add is certain if it was acknowledged before the read began. It is possible if it is not
certain, did not fail, and began before the read ended. Maelstrom checks only the final reads, against the
certain adds plus any subset of the possible ones (`check_final_sums`). Jepsen's adds are never negative, so
it checks every read against the least and the greatest such sum (`check_bounds`).
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from ..values import MAX_NAMED_VALUES, listed
from .report import Anomaly, Report, Subject, counted, end_of, final_reads, named

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from splitbrain.histories.history import Operation

    from ..budget import Budget

Ranges = list[tuple[int, int]]
"""Sorted, disjoint ranges of whole numbers, both ends included."""


class _Expectation(NamedTuple):
    """What one read may return."""

    certain: list[Operation]
    possible: list[Operation]
    allowed: Ranges

    def allows(self, result: int) -> bool:
        return is_among(result, self.allowed)


def check_final_sums(subject: Subject) -> Report:
    """Check an eventually consistent counter by its final reads. Other reads may return anything.

    Each must be the sum of all adds that were acknowledged before it, plus any subset of the other adds that
    may have happened.
    """
    adds, reads = _adds_and_reads(subject)
    finals = final_reads(subject, reads)
    if not finals:
        which = "final read" if reads else "read"
        return Report(untested=f"no {which} succeeded, so a lost add would not have been seen")
    acknowledged = sum(add.status == "ok" for add in adds)
    anomalies = []
    is_tested = False
    for read in finals:
        expected = _expectation(read, adds, subject.budget)
        if read.index not in subject.final and len(expected.certain) < acknowledged:
            return Report(untested="no read is marked as final, and adds continued after the last one began")
        if not expected.allows(read.result):
            anomalies.append(_wrong_sum(read, expected))
        is_tested |= bool(expected.certain or read.result)
    untested = "" if is_tested else "no add succeeded, so nothing was tested"
    return Report(anomalies, _summary(finals, len(adds)), untested)


def _expectation(read: Operation, adds: Sequence[Operation], budget: Budget) -> _Expectation:
    budget.charge(len(adds))
    certain = []
    possible = []
    for add in adds:
        if add.status == "ok" and end_of(add) < read.invoke:
            certain.append(add)
        elif add.invoke < end_of(read):
            possible.append(add)
    allowed = _sums(sum(add.value for add in certain), [add.value for add in possible], budget)
    return _Expectation(certain, possible, allowed)


def _wrong_sum(read: Operation, expected: _Expectation) -> Anomaly:
    certain, possible, allowed = expected
    sentence = (
        f"at the end, {named(read)} returned {read.result}, but the"
        f" {counted(len(certain), 'acknowledged add')} before it sum to {sum(add.value for add in certain)}"
    )
    if possible:
        sentence += (
            f"; with the {len(possible):,} that may have happened, {_in_words(allowed)} would be valid"
        )
    return Anomaly("wrong-sum", sentence, read, details={"acceptable": allowed})


def _summary(finals: Sequence[Operation], adds: int) -> str:
    which = f"the {counted(len(finals), 'final read')}" if len(finals) > 1 else named(finals[0])
    values = [str(value) for value in dict.fromkeys(read.result for read in finals)]
    returned = listed(values[:MAX_NAMED_VALUES])
    return f"{which} returned {returned}, which is consistent with {counted(adds, 'add')}."


def check_bounds(subject: Subject) -> Report:
    """Each read is between the sum acknowledged before it began and the sum attempted before it ended."""
    adds, reads = _adds_and_reads(subject)
    acknowledged = sorted((add for add in adds if add.status == "ok"), key=end_of)
    ends = [end_of(add) for add in acknowledged]
    starts = [add.invoke for add in adds]
    # By number of adds: the sum of the first to be acknowledged, and of the first to begin.
    acknowledged_sums = [0, *accumulate(add.value for add in acknowledged)]
    attempted_sums = [0, *accumulate(add.value for add in adds)]
    anomalies = []
    for read in reads:
        subject.budget.spend()
        low = acknowledged_sums[bisect_left(ends, read.invoke)]
        high = attempted_sums[bisect_left(starts, end_of(read))]
        if not low <= read.result <= high:
            bound = f"{low} had been acknowledged" if read.result < low else f"only {high} had been attempted"
            sentence = f"{named(read)} returned {read.result}, but adds that sum to {bound}"
            anomalies.append(Anomaly("out-of-bounds", sentence, read, details={"acceptable": [(low, high)]}))
    summary = f"{counted(len(reads), 'read')} stayed between the acknowledged and the attempted sum."
    tested = reads and ends and ends[0] < reads[-1].invoke
    return Report(
        anomalies, summary, "" if tested else "no read succeeded after an add, so nothing was tested"
    )


def _adds_and_reads(subject: Subject) -> tuple[list[Operation], list[Operation]]:
    """Return the adds that may have happened, and the reads that succeeded."""
    return (
        [each for each in subject.operations if each.f == "add" and each.status != "fail"],
        [each for each in subject.operations if each.f != "add" and each.status == "ok"],
    )


def _sums(start: int, choices: Iterable[int], budget: Budget) -> Ranges:
    """Return all sums of `start` and some of the choices."""
    ranges = [(start, start)]
    for choice in sorted(choices, key=abs):  # small ones first close the gaps early
        ranges = sums_with(ranges, choice, budget)
    return ranges


def sums_with(sums: Ranges, choice: int, budget: Budget) -> Ranges:
    """Return all numbers in `sums`, and each of them plus `choice`, as merged ranges of integers."""
    budget.charge(len(sums))
    shifted = sorted([*sums, *((low + choice, high + choice) for low, high in sums)])
    ranges = shifted[:1]
    for low, high in shifted[1:]:
        if low <= ranges[-1][1] + 1:
            ranges[-1] = (ranges[-1][0], max(high, ranges[-1][1]))
        else:
            ranges.append((low, high))
    return ranges


def is_among(number: int, ranges: Ranges) -> bool:
    """Return whether a number lies in one of some ranges."""
    return any(low <= number <= high for low, high in ranges)


def _in_words(ranges: Sequence[tuple[int, int]]) -> str:
    words = [str(low) if low == high else f"{low} to {high}" for low, high in ranges[:MAX_NAMED_VALUES]]
    return listed([*words, *(["others"] if len(ranges) > MAX_NAMED_VALUES else [])], "or")
