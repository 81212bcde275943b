"""Lets a simulation of the releases 0.8.0 to 0.10.0 wait for a node that seems stuck, as it did then.

This decides only how long such a run lasts, so that a stored run repeats step by step. A node *seems stuck*
if all of these hold:

- Its last operations of some kind, such as writes, have failed. These are its *refusals*.
- One of them ran while no node was down and no link was cut, so no fault explains it.
- Some operation has been served since, so the system as a whole works.

The run goes on until no node seems stuck, or until one has refused for a whole *patience*: the time for which
a system may fail to serve after the faults. Times are nanoseconds.
"""

from __future__ import annotations

from collections import Counter
from itertools import cycle, islice, pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.histories import build_history

from ..judging.gather import attempt_of
from ..judging.rules.attempts import FOREVER, NEVER_REFUSED, Attempt, Attempts
from ..judging.rules.facts import Span
from ..judging.rules.roles import most_at_once
from ..judging.rules.service import has_lasted
from ..judging.rules.thresholds import MIN_REFUSALS, simulated_patience
from ..spec.reach import Reach

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

MAX_PATIENCES = 8
"""In a stretch of mostly reads, a node takes several times the patience to get a few writes."""


class StuckNodes:
    """Watches `lines`, the growing history of a run."""

    def __init__(self, case: RunSpec, resolved: Resolved, lines: Sequence[Mapping[str, Any]]) -> None:
        self._lines = lines
        self._homes = list(islice(cycle(resolved.served(case)), case.concurrency))
        """By client thread, the node that it asks."""
        self._patience = simulated_patience(resolved.system.recovery)
        self._next_look = 0
        # Right after the faults, a few failures mean nothing.
        self._least_failures = 1 if case.plan.recovery >= resolved.system.recovery else MIN_REFUSALS
        # A script has no more operations to send, and a run with the first mix has to repeat exactly.
        may_wait = case.operations is None and case.mix and case.mix.is_wide and len(set(self._homes)) > 1
        self.longest_wait = MAX_PATIENCES * self._patience if may_wait else 0

    def is_undecided(self, now: int, changes: Sequence[tuple[Any, ...]]) -> bool:
        """Return whether the run should go on. After a yes, the next look is half a patience later.

        `changes` are the fields of each `Reach` so far: from its time on, some nodes are silent and some
        links impaired. A `strained` link is impaired, but still delivers.
        """
        if now < self._next_look:
            return True
        if not (self.longest_wait and self._ends_in_failures()):
            return False
        reaches = [Reach(*change) for change in changes]
        # The periods in which a node was silent or a link was cut.
        disrupted = [
            (reach.time, following.time)
            for reach, following in pairwise([*reaches, Reach(FOREVER, (), ())])
            if reach.silent or not set(reach.impaired) <= set(reach.strained)
        ]
        homes = self._homes
        history = build_history(self._lines)
        attempts = Attempts(
            attempt_of(operation, homes[operation.process % len(homes)]) for operation in history
        )
        for refusals in _last_refusals(attempts):
            ended = [attempt for attempt in refusals if attempt.ended < FOREVER]
            unexplained = [
                refusal
                for refusal in ended
                if all(refusal.ended < start or end <= refusal.invoked for start, end in disrupted)
            ]
            if (
                len(ended) >= self._least_failures
                and unexplained
                and attempts.all.first_served(unexplained[0].invoked)
            ):
                # Only refusals since the last change of reachability count.
                if has_lasted(ended, self._patience, reaches[-1].time):
                    return False
                self._next_look = now + self._patience // 2
        return now < self._next_look

    def _ends_in_failures(self) -> bool:
        """Return whether the last operations of some function at some node have failed.

        This is a cheap first test, which spares most runs the cost of building their history.
        """
        in_a_row: Counter[tuple[str, str]] = Counter()
        for line in self._lines:
            if line["type"] != "invoke" and isinstance(line["process"], int):
                place = self._homes[line["process"] % len(self._homes)], line["f"]
                in_a_row[place] = 0 if line["type"] == "ok" else in_a_row[place] + 1
        return any(failures >= self._least_failures for failures in in_a_row.values())


def _last_refusals(attempts: Attempts) -> Iterator[list[Attempt]]:
    """Yield the failures of each node that has stopped serving a kind of operation which all nodes served."""
    for kind, tracks in sorted(attempts.by_kind.items()):
        failures = [track.last_refusals(0, FOREVER) for _, track in sorted(tracks.items())]
        if kind in NEVER_REFUSED and most_at_once(tracks.values(), [Span(0, FOREVER)]) == len(tracks):
            yield from filter(None, failures)
