"""The rule by which runs without a violation pass, for every search and campaign.

They prove nothing if they were cut short, if most of them were undecided, or if they missed a seeded bug.
Nor do they while runs stay undecided for one cause again and again: a system that is sometimes silent for
too long looks just like that. A cause that is known to lie outside the system may recur.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple, Self

from ..compat.verdicts import old_causes
from ..verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..store.run_journals import Run

OUTSIDE_THE_SYSTEM = frozenset({Cause.TESTED_TOO_LITTLE, Cause.NOT_DECIDED})


class Undecided(NamedTuple):
    """Why a run decided nothing: for the reader, and as values of `Cause`."""

    reason: str
    causes: tuple[str, ...]

    @classmethod
    def of(cls, run: Run) -> Self:
        return cls(run.reason, run.causes or old_causes(run.reason))

    @property
    def suspicious(self) -> tuple[str, ...]:
        """The causes that may hide a bug. A starved machine explains whatever else went wrong."""
        if Cause.BUSY_MACHINE in self.causes:
            return ()
        return tuple(cause for cause in self.causes if cause not in OUTSIDE_THE_SYSTEM)


def by_reason(undecided: Mapping[int, Undecided]) -> list[list[int]]:
    """Group the seeds of undecided runs by their causes. The largest group comes first."""
    groups: dict[tuple[str, ...], list[int]] = defaultdict(list)
    for seed, why in sorted(undecided.items()):
        groups[why.suspicious or why.causes].append(seed)
    return sorted(groups.values(), key=len, reverse=True)


def doubts_about_runs(
    runs: int, undecided: Mapping[int, Undecided], *, interrupted: bool, missed_bugs: Sequence[str]
) -> Iterator[str]:
    """Yield the reasons why runs without a violation prove nothing. `undecided` is by seed."""
    counted = f"{runs} run{'' if runs == 1 else 's'}"
    if interrupted or not runs:
        yield f"The search ended early, after {counted}."
    if undecided and 2 * len(undecided) > runs:
        commonest = undecided[by_reason(undecided)[0][0]]
        yield f"{len(undecided):,} of {counted} were inconclusive: {commonest.reason}"
    if missed_bugs:
        yield f"The seeded bug {' and '.join(missed_bugs)} was not found in {counted}: search for longer."
    recurrences = Counter(cause for why in undecided.values() for cause in why.suspicious)
    for cause, times in recurrences.most_common(1):
        if times > 1:
            example = next(why.reason for why in undecided.values() if cause in why.suspicious)
            yield f"{times:,} of {counted} were inconclusive for one reason, which may hide a bug: {example}"
