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

from ...faults.trials import FOLLOWS_OPERATION, NAMES_OTHER_KEY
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
        self.too_frequent: set[MessagePoint] = set()
        """Requests that a long rest did not have, and that recur sooner. No timer of the cluster does so."""
        if any(run.script.rest for run in runs):
            self.too_frequent = _soon_again(self._runs).difference(self._beats)

    def is_only_periodic(self, kind: MessagePoint) -> bool:
        """Return whether the timing shows that all such requests that name no key come from a timer."""
        beat = self._beats.get(kind)
        if beat is None or beat.burst > 1:  # among messages that are close anyway, one more may not show
            return False
        return not beat.crowds(message for _, message in self._keyless(kind))

    def unexplained(self, scenarios: Sequence[Scenario]) -> Iterator[Message]:
        """Yield the crowded writes: an operation sends some of them, and no trial can pick those out."""
        for kind, beat in self._beats.items():
            writes = [message for run in self._runs for message in _beside_steps(run, kind, scenarios)]
            crowds = [
                crowd
                for crowd in beat.crowds(writes)
                if any(FOLLOWS_OPERATION in message.marks for message in crowd)
            ]
            if len(crowds) >= MIN_CROWDS:
                yield from chain.from_iterable(crowds)

    def _keyless(self, kind: MessagePoint) -> Iterator[tuple[OperationRun, Message]]:
        for run in self._runs:
            for message in run.record.messages:
                if message.kind == kind and not message.names_key:
                    yield run, message


def _beside_steps(run: OperationRun, kind: MessagePoint, scenarios: Sequence[Scenario]) -> list[Message]:
    """Return the writes of one kind that name no key, and that the steps of a run's operation leave over."""
    own = [scenario for scenario in scenarios if scenario.script.operation == run.script.operation]
    steps = {step for scenario in own for step in scenario.steps if step.kind == kind}
    marked = {step for step in steps if step.only != FOLLOWS_OPERATION}
    if not marked.issubset(chain.from_iterable(run.selecting)):
        return []  # any of them may be a step that lacks its mark this time
    # If the operation waits for its message, a trial notices when it has stopped another.
    is_checked = steps != marked and any(kind in scenario.awaited for scenario in own)
    is_background_step = any(kind in scenario.background for scenario in scenarios)
    return [
        message
        for points, message in zip(run.selecting, run.messages, strict=True)
        if message.kind == kind and message.may_write and not message.names_key
        if marked.isdisjoint(points) and NAMES_OTHER_KEY not in message.marks
        if not (is_checked and run.may_await(message))
        if not (is_background_step and run.may_be_left_over(message))
    ]


def _soon_again(runs: Sequence[OperationRun]) -> set[MessagePoint]:
    """Return the requests that one node sent in two runs, sooner after each other than a slow timer does."""
    latest: dict[tuple[str, MessagePoint], int] = {}
    kinds = set()
    for run in runs:
        sent = {(message.node, message.kind): message.sent for message in run.record.messages}
        pauses = {name: sent[name] - latest[name] for name in sent.keys() & latest.keys()}
        # A tick that two runs share is one tick.
        kinds |= {kind for (_, kind), pause in pauses.items() if SHORTEST_BEAT_NS < pause < UNKNOWN_BEAT_NS}
        latest |= sent
    return kinds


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
