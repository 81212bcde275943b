"""The books of a sweep: every message of the lesson is a step, or is set aside for a reason.

The default is doubt. A message that may write is `UNSWEPT`, and withholds the pass, unless one of the rules
in `_Sorter.reason_for` applies. `balance.py` checks the sums.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from ...faults.trials import FOLLOWS_OPERATION, NAMES_OTHER_KEY
from ...spec.trial_log import UnreadLink
from .lessons import Purpose
from .novelty import WRITE_ROUNDS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...faults.trials import MessagePoint
    from ...spec.trial_log import Link, Message, TrialLog, TrialRecord
    from .operation_runs import OperationRun
    from .scenarios import Lessons, Scenario


class Reason(StrEnum):
    """Why messages were swept or not. Those that withhold the pass come first."""

    UNSWEPT = "unswept"
    AMBIGUOUS = "ambiguous"
    LONG_LOOP = "long-loop"
    UNREAD = "unread"
    STEP = "step"
    NO_FAULT = "no-fault"
    REPEAT = "repeat"
    READ = "read"
    POLL = "poll"
    PERIODIC = "periodic"
    UNRELATED = "unrelated"
    OUTSIDE = "outside"
    UNREAD_OUTSIDE = "unread-outside"
    SET_UP = "set-up"
    PUSHED = "pushed"
    UNRECORDED = "unrecorded"
    AFTER_A_FAULT = "after-a-fault"


MEANINGS = {
    Reason.UNSWEPT: "Possible writes that could not be made steps",
    Reason.AMBIGUOUS: "Possible writes of an operation that can't be told from those of a timer",
    Reason.LONG_LOOP: f"Possible writes in a loop of more than {WRITE_ROUNDS} rounds",
    Reason.UNREAD: "Unreadable traffic during an operation",
    Reason.STEP: "Steps",
    Reason.NO_FAULT: "Steps at which none of the chosen faults can strike",
    Reason.REPEAT: "Repetitions of a step: later rounds of a read, and the requests of other calls",
    Reason.READ: "Rare requests that changed nothing",
    Reason.POLL: "Polls, which also come at rest and changed nothing",
    Reason.PERIODIC: "Possible writes that also come at rest, with no sign of an operation",
    Reason.UNRELATED: "Rare possible writes with no sign of an operation",
    Reason.OUTSIDE: "Requests at the start, in a set-up or at the end",
    Reason.UNREAD_OUTSIDE: "Unreadable traffic between operations",
    Reason.SET_UP: "Logins, pings and other upkeep of connections",
    Reason.PUSHED: "Messages that a server pushed",
    Reason.UNRECORDED: "Requests that came after hundreds of the same",
    Reason.AFTER_A_FAULT: "Requests that came only after a fault or in a race, and got no fault of their own",
}
IN_BYTES = (Reason.UNREAD, Reason.UNREAD_OUTSIDE)
DOUBTS = (Reason.UNSWEPT, Reason.AMBIGUOUS, Reason.LONG_LOOP, Reason.UNREAD)


class Entry(NamedTuple):
    """Messages with one label and one reason. The label of unread bytes is what they seem to be."""

    reason: Reason
    asker: str
    asked: str
    label: str = ""


Books = Counter[Entry]
"""How many messages each entry has, or how many bytes."""


def books_of(
    log: TrialLog,
    lessons: Lessons,
    scenarios: Sequence[Scenario],
    tried: Collection[tuple[str, MessagePoint]],
) -> Books:
    """Sort all that the lesson's run saw. `tried` are the operations and steps that have an experiment."""
    books, sorter = Books(), _Sorter(log, lessons, scenarios, tried)
    for run in lessons.runs:
        for points, message in zip(run.selecting, run.messages, strict=True):
            books[_entry(sorter.reason_for(message, points, run), message)] += 1
    books.update(_entry(sorter.reason_between(message), message) for message in log.between)
    for link in log.links:
        books.update(dict(_entries_of_link(link, log)))
    return +books


def unknown_writes_of_rivals(records: Iterable[TrialRecord], books: Books) -> list[Entry]:
    """Return the writes that rivals sent without any fault, and that the books lack.

    A single one from a node that took no part in its trial may be a slow timer's.
    """
    known = {entry[1:] for entry in books}
    seen, caused = Books(), set()
    for record in records:
        for message in record.messages:
            entry = _entry(Reason.UNSWEPT, message)
            if message.side == "rival" and message.may_write and entry[1:] not in known:
                seen[entry] += 1
                if message.names_key or FOLLOWS_OPERATION in message.marks:
                    caused.add(entry)
    return [entry for entry, count in seen.items() if count > 1 or entry in caused]


def _entry(reason: Reason, message: Message) -> Entry:
    return Entry(reason, message.asker, message.asked, message.label)


def _entries_of_link(link: Link, log: TrialLog) -> Iterator[tuple[Entry, int]]:
    ends = link.asker, link.asked
    yield Entry(Reason.SET_UP, *ends), link.set_ups
    yield Entry(Reason.PUSHED, *ends), link.pushed
    yield Entry(Reason.UNRECORDED, *ends), link.unrecorded
    during = {unread for record in log.trials for unread in record.unread}
    for protocol, size in link.unread.items():
        reason = Reason.UNREAD if UnreadLink(*ends, protocol) in during else Reason.UNREAD_OUTSIDE
        yield Entry(reason, *ends, protocol), size


class _Sorter:
    def __init__(
        self,
        log: TrialLog,
        lessons: Lessons,
        scenarios: Sequence[Scenario],
        tried: Collection[tuple[str, MessagePoint]],
    ) -> None:
        self._lessons, self._polling, self._tried = lessons, lessons.polling, tried
        # The start of the cluster lasts until it has been heard at rest.
        self._began = next(run.record.began for run in lessons.runs if run.purpose is not Purpose.FIRST)
        self._ended = log.trials[-1].ended
        self._steps: dict[str, dict[MessagePoint, bool]] = defaultdict(dict)
        """The steps of each operation, each with whether it was swept while it may write."""
        for scenario in scenarios:
            own = self._steps[scenario.script.operation]
            own |= {point: writes or own.get(point, False) for point, writes in scenario.steps.items()}
        self._kinds = {point.kind for scenario in scenarios for point in scenario.steps}
        self._background = {kind for scenario in scenarios for kind in scenario.background}
        self._ambiguous = {id(message) for message in lessons.timers.unexplained(scenarios)}

    def reason_for(self, message: Message, points: Collection[MessagePoint], run: OperationRun) -> Reason:
        """Sort a message of a trial. `points` are all that mean it."""
        if id(message) in self._ambiguous:
            return Reason.AMBIGUOUS
        steps = _that_cover(self._steps[run.script.operation], message)
        if own := steps.intersection(points):
            is_tried = any((run.script.operation, step) in self._tried for step in own)
            return Reason.STEP if is_tried else Reason.NO_FAULT
        if not message.may_write:
            return self._reason_for_read(message)
        return self._reason_for_write(message, run, steps)

    def _reason_for_write(self, message: Message, run: OperationRun, steps: set[MessagePoint]) -> Reason:
        """Sort a possible write at which none of its operation's `steps` aims. Their label is no excuse."""
        if message.kind in self._background and run.may_be_left_over(message):
            return Reason.REPEAT  # `background_writes.py` counts these
        if self._polling.has(message.kind) and not message.names_key:
            return Reason.PERIODIC  # their timing has not made them ambiguous
        if NAMES_OTHER_KEY not in message.marks and not self._lessons.is_caused(message, run):
            return Reason.OUTSIDE if run.purpose is Purpose.FIRST else Reason.UNRELATED
        rounds = _rounds_swept(steps, message.kind)
        if rounds and run.round_of(message) <= rounds:
            return Reason.REPEAT  # a step with another mark, a second node's copy, or that of the next call
        return Reason.LONG_LOOP if rounds >= WRITE_ROUNDS else Reason.UNSWEPT

    def reason_between(self, message: Message) -> Reason:
        """Sort a message that came while no operation was followed."""
        if not message.may_write and self._polling.has(message.kind):
            return Reason.POLL
        if message.kind in self._kinds:
            return Reason.REPEAT
        if not self._began <= message.sent <= self._ended or message.names_key or not message.may_write:
            return Reason.OUTSIDE
        if self._polling.has(message.kind):
            return Reason.PERIODIC
        return Reason.UNSWEPT if NAMES_OTHER_KEY in message.marks else Reason.UNRELATED

    def _reason_for_read(self, message: Message) -> Reason:
        if self._polling.has(message.kind):
            return Reason.POLL
        return Reason.REPEAT if message.kind in self._kinds else Reason.READ


def _that_cover(steps: Mapping[MessagePoint, bool], message: Message) -> set[MessagePoint]:
    """A step at which nothing was written says nothing about a message that writes."""
    return {point for point, writes in steps.items() if writes or not message.may_write}


def _rounds_swept(steps: Collection[MessagePoint], kind: MessagePoint) -> int:
    """Return how many messages of a kind the steps reach. Those with another trial's key count apart."""
    last = {False: 0, True: 0}
    for step in steps:
        if step.kind == kind:
            is_apart = step.only == NAMES_OTHER_KEY
            last[is_apart] = max(last[is_apart], step.occurrence)
    return sum(last.values())
