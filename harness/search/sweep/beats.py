"""Uses timing to tell whether a request comes only from a periodic task, or from an operation too.

The *beat* of a request is the shortest pause between two of them that a node makes at rest. If an operation
sends the same request, that splits one of the timer's pauses, so one part is at most half as long. Messages
that are so close together are *crowded*.

A timer may send several at each tick. Its beat is then the time from one message to the same message of the
next tick.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import chain, count
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ...faults.trials import FOLLOWS_OPERATION
from .lessons import THOROUGH_REST_SECONDS, Purpose

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...faults.trials import MessagePoint
    from ...spec.trial_log import Message
    from .operation_runs import OperationRun
    from .scenarios import Scenario

SHORTEST_BEAT_NS = SECOND // 20
"""Messages that are closer at rest belong to one tick."""
UNKNOWN_BEAT_NS = round(THOROUGH_REST_SECONDS / 2 * SECOND)
"""A timer that a thorough look hears only once is at least this slow."""
CROWDED_SHARE = 0.6
"""Crowded messages span less than this share of the beat. It is above a half, since load lengthens pauses."""
MIN_CROWDS = 2
"""A single one may be a timer that catches up after a delay."""


class Beat(NamedTuple):
    """At rest, a node sends at most `burst` such requests within `period` nanoseconds."""

    burst: int
    period: int

    def crowds(self, messages: Iterable[Message]) -> list[list[Message]]:
        """Return the groups of messages that are too close together to be all the timer's."""
        groups = _neighbours(messages, self.burst + 1)
        return [group for group in groups if _span(group) < CROWDED_SHARE * self.period]


class Timers:
    """The requests that come at rest, compared with the same requests in `runs`, which had no faults."""

    def __init__(self, at_rest: Iterable[Message] = (), runs: Sequence[OperationRun] = ()) -> None:
        by_kind = defaultdict(list)
        for message in at_rest:
            by_kind[message.kind].append(message)
        self._beats = {kind: _beat_of(messages) for kind, messages in by_kind.items()}
        self._runs = [run for run in runs if run.purpose is not Purpose.FIRST]

    def is_only_periodic(self, kind: MessagePoint) -> bool:
        """Return whether the timing shows that all such requests that name no key come from a timer."""
        beat = self._beats.get(kind)
        if beat is None or beat.burst > 1:  # among messages that are close anyway, one more may not show
            return False
        return not beat.crowds(message for _, message in self._keyless(kind))

    def unexplained(self, scenarios: Sequence[Scenario]) -> Iterator[Message]:
        """Yield the crowded writes: an operation sends some of them, and no trial can pick those out."""
        steps = [(scenario, step) for scenario in scenarios for step in scenario.steps]
        marked = {step.kind for _, step in steps if step.only != FOLLOWS_OPERATION}
        # If the operation waits for its message, a trial notices when it has stopped another.
        awaited = {(one.script.operation, step.kind) for one, step in steps if step.kind in one.awaited}
        for kind in self._beats.keys() - marked:
            writes = [
                message
                for run, message in self._keyless(kind)
                if message.may_write
                if not (run.may_await(message) and (run.script.operation, kind) in awaited)
            ]
            crowds = [
                crowd
                for crowd in self._beats[kind].crowds(writes)
                if any(FOLLOWS_OPERATION in message.marks for message in crowd)
            ]
            if len(crowds) >= MIN_CROWDS:
                yield from chain.from_iterable(crowds)

    def _keyless(self, kind: MessagePoint) -> Iterator[tuple[OperationRun, Message]]:
        for run in self._runs:
            for message in run.record.messages:
                if message.kind == kind and not message.names_key:
                    yield run, message


def _beat_of(at_rest: Sequence[Message]) -> Beat:
    """Return the beat of messages that have one label."""
    beats = (
        Beat(burst, min(map(_span, _neighbours(at_rest, burst + 1)), default=UNKNOWN_BEAT_NS))
        for burst in count(1)
    )
    return next(beat for beat in beats if beat.period >= SHORTEST_BEAT_NS)


def _neighbours(messages: Iterable[Message], size: int) -> Iterator[list[Message]]:
    """Yield every group of `size` messages that one node sent in a row."""
    by_node = defaultdict(list)
    for message in sorted(messages, key=lambda message: message.sent):
        by_node[message.node].append(message)
    for own in by_node.values():
        for start in range(len(own) - size + 1):
            yield own[start : start + size]


def _span(group: Sequence[Message]) -> int:
    return group[-1].sent - group[0].sent
