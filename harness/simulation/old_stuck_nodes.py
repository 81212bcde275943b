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

from ..judging.gather import only_reads
from ..judging.rules.attempts import FOREVER, NEVER_REFUSED, Attempt, Attempts
from ..judging.rules.facts import Span
from ..judging.rules.outages import has_lasted
from ..judging.rules.roles import most_at_once
from ..judging.rules.thresholds import MIN_REFUSALS, simulated_liveness_timeout
from ..spec.reach import Reach

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

MAX_PATIENCES = 8
"""In a stretch of mostly reads, a node takes several times the patience to get a few writes."""


class StuckNodes:
    """Watches `lines`, the growing history of a run."""

    def __init__(self, case: RunSpec, resolved: Resolved, lines: Sequence[Mapping[str, Any]]) -> None:
        self._lines = lines
        self._node_of_thread = list(islice(cycle(resolved.served(case)), case.concurrency))
        self._patience = simulated_liveness_timeout(resolved.system.recovery)
        self._next_look = 0
        # Right after the faults, a few failures mean nothing.
        self._least_failures = 1 if case.plan.recovery >= resolved.system.recovery else MIN_REFUSALS
        # A script has no more operations to send, and a run with the first mix has to repeat exactly.
        draws_wide_mix = case.operations is None and case.mix and case.mix.is_wide
        asks_several_nodes = len(set(self._node_of_thread)) > 1
        self.longest_wait = MAX_PATIENCES * self._patience if draws_wide_mix and asks_several_nodes else 0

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
        disruptions = _find_disruptions(reaches)
        history = build_history(self._lines)
        attempts = Attempts(attempt_of(operation, self._node_of(operation.process)) for operation in history)
        for trailing in _last_refusals(attempts):
            refusals = [attempt for attempt in trailing if attempt.ended < FOREVER]  # not those still open
            if not self._seems_stuck(refusals, disruptions, attempts):
                continue
            # Only refusals since the last change of reachability count.
            if has_lasted(refusals, self._patience, since=reaches[-1].time):
                return False
            self._next_look = now + self._patience // 2
        return now < self._next_look

    def _node_of(self, process: int) -> str:
        """Return the node that a client asks."""
        return self._node_of_thread[process % len(self._node_of_thread)]

    def _seems_stuck(
        self, refusals: Sequence[Attempt], disruptions: Sequence[Span], attempts: Attempts
    ) -> bool:
        """Return whether one node's refusals meet the three conditions in the module's docstring."""
        if len(refusals) < self._least_failures:
            return False
        for refusal in refusals:
            is_excused = any(start <= refusal.ended and refusal.invoked < end for start, end in disruptions)
            if not is_excused:
                return attempts.all.first_served(since=refusal.invoked) is not None
        return False

    def _ends_in_failures(self) -> bool:
        """Return whether the last operations of some function at some node have failed.

        This is a cheap first test, which spares most runs the cost of building their history.
        """
        failures_in_a_row: Counter[tuple[str, str]] = Counter()
        for line in self._lines:
            is_completion = line["type"] != "invoke" and isinstance(line["process"], int)
            if not is_completion:
                continue
            node_and_function = (self._node_of(line["process"]), line["f"])
            if line["type"] == "ok":
                failures_in_a_row[node_and_function] = 0
            else:
                failures_in_a_row[node_and_function] += 1
        return any(failures >= self._least_failures for failures in failures_in_a_row.values())


def _find_disruptions(reaches: Sequence[Reach]) -> list[Span]:
    """Return the periods in which a node was silent or a link was cut."""
    disruptions = []
    for reach, following in pairwise([*reaches, Reach(FOREVER, (), ())]):
        cut_links = set(reach.impaired) - set(reach.strained)
        if reach.silent or cut_links:
            disruptions.append(Span(reach.time, following.time))
    return disruptions


def _last_refusals(attempts: Attempts) -> Iterator[list[Attempt]]:
    """Yield the failures of each node that has stopped serving a kind of operation which all nodes served."""
    for kind, tracks_by_node in sorted(attempts.by_kind.items()):
        if kind not in NEVER_REFUSED:  # a healthy system may refuse this kind for ever, as it may a lock
            continue
        most_serving = most_at_once(tracks_by_node.values(), [Span(0, FOREVER)])
        if most_serving != len(tracks_by_node):  # perhaps only a leader serves it
            continue
        for _, track in sorted(tracks_by_node.items()):
            if refusals := track.last_refusals(0, FOREVER):
                yield refusals


def attempt_of(operation: Operation, node: str) -> Attempt:
    """Return an operation of a history as the judge sees it."""
    return Attempt(
        node=node,
        f=operation.f,
        key=operation.key,
        process=operation.process,
        invoked=operation.time or 0,
        ended=FOREVER if operation.end_time is None else operation.end_time,
        status=operation.status,
        error=operation.error,
        position=operation.invoke,
        completion=-1 if operation.complete is None else operation.complete,
        only_reads=only_reads(operation.f, operation.value),
        applied=operation.applied,
    )
