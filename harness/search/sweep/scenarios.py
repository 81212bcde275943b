"""Learns from the lesson what each operation does: its steps, its rivals, and how to see harm.

A *scenario* is an operation with the calls that run before it, and the steps that it has then. Each operation
has one on a fresh key. It gets another wherever it sends a new message, or one that had changed nothing so
far does: after other operations, as a withdrawal needs a deposit, or as the first on its cluster. So it does
where it comes to a write by a shortcut, or writes in more rounds. `novelty.py` compares the steps.

Nothing here decides that a message may be left out. Whatever is no step is up to `books.py`.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.base import CLIENTS
from ...faults.trials import FOLLOWS_OPERATION, NAMES_OTHER_KEY, REQUEST_NAMES_KEY, Mark
from ...runner.trials.idle import Polling
from ...runner.trials.labels.base import ANYTHING
from .beats import Timers
from .grid import Script
from .lessons import FROM_SECOND_NODE, REPEATS, Purpose
from .novelty import READ_ROUNDS, WRITE_ROUNDS, KnownSteps
from .operation_runs import GUESSES, OperationRun, Steps, guessed_steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...faults.trials import MessagePoint
    from ...spec.trial_log import Message, TrialLog
    from .calls import Calls
    from .declared import Declared
    from .lessons import Exercise

SIGNS: tuple[Mark, ...] = (REQUEST_NAMES_KEY, FOLLOWS_OPERATION)
NEARLY_ALWAYS = 0.9


@dataclass(frozen=True)
class Scenario:
    """An operation to sweep. `lease` is the longest that it was seen to take, in seconds."""

    script: Script
    steps: Steps
    rivals: tuple[str, ...]
    rivals_on_other_keys: tuple[str, ...]
    """Keys may share data, such as a counter, which a lock for each key does not protect."""
    lease: float
    awaited: frozenset[MessagePoint]
    """The kinds of request that always came before the operation ended."""
    second_node: int | None
    """Where its further races are run: the next node if that does the same, or else its own. None if there is
    only one."""

    @property
    def background(self) -> set[MessagePoint]:
        """The kinds of step that the operation may not wait for, and that more than a weak sign picks out."""
        return {step.kind for step in self.steps if step.only != FOLLOWS_OPERATION} - self.awaited

    @property
    def only_reads(self) -> bool:
        """Whether nothing but our client's own request may write, as when an operation is refused."""
        return not any(writes and step.asker != CLIENTS for step, writes in self.steps.items())

    @property
    def title(self) -> str:
        title = self.script.operation
        if self.script.before:
            title += f" after {', '.join(self.script.before)}"
        if self.script.nodes == FROM_SECOND_NODE:
            title += " on the second node"
        return f"{title}, on a new cluster" if self.script.is_first else title


class Lessons:
    """What the run of the `exercises` showed. It has a record for each of them."""

    def __init__(
        self, calls: Calls, declared: Mapping[str, Declared], exercises: Sequence[Exercise], log: TrialLog
    ) -> None:
        self.polling = Polling(log.idle)
        self._is_thorough = any(script.rest for _, script in exercises)
        self.runs = [
            OperationRun(purpose, script, record, self.polling, self._is_settled(purpose))
            for (purpose, script), record in zip(exercises, log.trials, strict=True)
        ]
        self.timers = Timers(log.idle, self.runs)
        self._calls, self._declared = calls, declared
        self._by_purpose: dict[tuple[str, Purpose], list[OperationRun]] = defaultdict(list)
        for run in self.runs:
            self._by_purpose[run.script.operation, run.purpose].append(run)
        self._usual_kinds = {
            point.kind
            for run in self.runs
            if run.purpose is Purpose.ALONE
            for point, _ in run.points
            if point.only != NAMES_OTHER_KEY
        }
        """What any operation causes on a fresh key. Workers may send it late, during the next trial."""

    def _is_settled(self, purpose: Purpose) -> bool:
        if purpose in (Purpose.AFTER, Purpose.REPLAY):
            return self._is_thorough
        return purpose is not Purpose.FIRST

    def is_caused(self, message: Message, run: OperationRun) -> bool:
        """Return whether a message bears a sign of a run's operation, or can't be a timer's."""
        return run.is_caused(message) or (run.is_settled and message.kind in self.timers.too_frequent)

    def _runs(self, name: str, *purposes: Purpose) -> list[OperationRun]:
        """Return the runs of an operation with these purposes, or else all on fresh keys but the first."""
        purposes = purposes or (Purpose.ALONE, Purpose.AFTER, Purpose.REPLAY)
        return [run for purpose in purposes for run in self._by_purpose[name, purpose]]

    # Whether the operations did their work

    def never_succeeded(self) -> dict[str, str]:
        """Return the error of each operation that was never ok."""
        return {
            name: self._runs(name)[0].record.result
            for name in self._calls.names
            if all(run.record.outcome != "ok" for run in self._runs(name))
        }

    def need_own_keys(self) -> dict[str, set[MessagePoint]]:
        """Return the steps that operations have only on the workload's own keys, as where data is seeded."""
        missing = {}
        for name in self._calls.names:
            fresh = [self._steps_of(run) for run in self._runs(name)]
            for run in self._runs(name, Purpose.OWN_KEY):
                own = self._steps_of(run)
                only_there = {point for point, _ in set(own.items()).difference(*map(dict.items, fresh))}
                only_there -= self._usual_writes_among(only_there, name)
                # A timer's request may have come, or a usual one may be picked out by another mark.
                has_news = self._is_thorough and all(KnownSteps(steps).new_steps(own) for steps in fresh)
                if not has_news and not self._has_new_result(run):
                    continue
                writes_more = any(own[point] for point in only_there) and self._has_new_result(run)
                if only_there and (len(own) > max(map(len, fresh)) or writes_more):
                    missing[name] = only_there
        return missing

    def _usual_writes_among(self, points: set[MessagePoint], name: str) -> set[MessagePoint]:
        """Return the guessed steps that are sure ones on every fresh key, up to the rounds seen there.

        The workload's own keys are too short to be followed, so there a write that also comes at rest can
        only be guessed.
        """
        sure = (
            {point.kind for point, message in run.points if message.may_write}
            for run in self._runs(name, Purpose.ALONE)
        )
        usual = set.intersection(*sure)
        rounds: Counter[MessagePoint] = Counter()
        for run in self._runs(name):
            writes = (message for message in run.messages if message.may_write and run.is_caused(message))
            rounds |= Counter(message.kind for message in writes if message.kind in usual)
        return {point for point in points if point.only in GUESSES and point.occurrence <= rounds[point.kind]}

    def refusal_of(self, name: str) -> str:
        """Say why an operation seems to have been refused every time, or return ""."""
        runs = self._runs(name)
        results = {run.record.result for run in runs}
        if not self._calls.has_results or name in self._calls.known_reads:
            return ""
        if all(re.fullmatch(r"4\d\d", run.status) for run in runs):
            return f"always got the status {runs[0].status}"
        if results == {"false"}:
            return "always returned false"
        # A check that the user has vouched for, or that says true, has a right to change nothing.
        is_check = name in self._declared or results == {"true"}
        if len(results) == 1 and not is_check and not any(run.has_written for run in runs):
            return "always had the same result, and never wrote"
        return ""

    # Steps

    def usual_points(self) -> set[MessagePoint]:
        """Return the messages that need no fault to come, other than those of a new cluster."""
        return {point for run in self.runs if run.purpose is not Purpose.FIRST for point, _ in run.points}

    def usual_marks(self) -> dict[tuple[str, MessagePoint], set[Mark]]:
        """Return, by operation and step, the signs of the operation that its message nearly always bore."""
        messages = defaultdict(list)
        for name in self._calls.names:
            for run in self._runs(name):
                for point, message in run.points:
                    messages[name, point].append(message)
        return {
            step: {
                mark for mark in SIGNS if sum(mark in one.marks for one in own) >= NEARLY_ALWAYS * len(own)
            }
            for step, own in messages.items()
        }

    def scenarios(self, name: str) -> Iterator[Scenario]:
        """Yield an operation on a fresh key, and in each other state that gives it new steps."""
        alone = self._runs(name, Purpose.ALONE)
        usual = self._usual_steps(alone)
        known = KnownSteps(usual)
        yield self._scenario(alone[0].script, usual, alone)
        runs = self._runs(name, Purpose.AFTER, Purpose.REPLAY, Purpose.SECOND_NODE)
        later = {run: self._steps_of(run) for run in runs}
        # A guessed step counts as a write whatever its reply, so `known` can't tell when it takes effect.
        without_effect = {step.kind for step in usual if step.only in GUESSES}
        without_effect.intersection_update(*(run.awaited_kinds(writing=False) for run in alone))
        for run, steps in later.items():
            effective = without_effect & (run.awaited_kinds(writing=True) - run.awaited_kinds(writing=False))
            is_new = self._is_evidence(run, known.new_steps(steps)) or known.skips_earlier_request(steps)
            if is_new or effective:
                without_effect -= effective
                known.add(steps)
                yield self._scenario(self._way_to(run), steps, [run])
        # A loop may grow with each call. Its longest run has the rounds of all the others.
        for run, steps in sorted(later.items(), key=lambda item: -len(item[1])):
            if self._is_evidence(run, rounds := known.new_writes(steps)):
                known.add(steps)
                yield self._scenario(self._way_to(run), dict.fromkeys(rounds, True), [run])
        for run in self._runs(name, Purpose.FIRST):
            steps = self._steps_of(run)
            if self._is_evidence(run, news := known.new_writes(steps)):
                known.add(steps)
                yield self._scenario(replace(run.script, is_first=True), dict.fromkeys(news, True), [run])

    def first_calls(self, name: str) -> Iterator[Scenario]:
        """Yield each node's first call of an operation, with those of its steps that later calls may lack.

        It can't stand for a later call that comes to one of its writes by a shortcut, such as without a lock.
        """
        kinds = ({point.kind for point in self._steps_of(run)} for run in self._runs(name, Purpose.ALONE))
        always = set.intersection(*kinds)
        later = self._runs(name, Purpose.ALONE, Purpose.AFTER, Purpose.REPLAY, Purpose.SECOND_NODE)
        for first in self._runs(name, Purpose.FIRST):
            steps = self._steps_of(first)
            occasional = {point: writes for point, writes in steps.items() if point.kind not in always}
            known = KnownSteps({point: True for point, writes in steps.items() if writes})
            on_its_node = (self._steps_of(run) for run in later if run.script.nodes == first.script.nodes)
            alike = (other for other in on_its_node if not occasional.keys().isdisjoint(other))
            if not any(map(known.skips_earlier_request, alike)):
                yield self._scenario(replace(first.script, is_first=True), occasional, [first])

    def _usual_steps(self, runs: Sequence[OperationRun]) -> Steps:
        """Return what most runs on a fresh key have, and the writes that any has for that key."""
        counts = Counter(point for run in runs for point, _ in run.points)
        writes = {point: message for run in runs for point, message in run.points if message.may_write}
        steps = {
            point: point in writes
            for point, count in counts.items()
            if 2 * count > REPEATS and not self._is_late_work(point, runs[0])
        }
        steps = _with_guesses(steps, runs)
        kinds = {point.kind for point in steps}
        rare = [point for point, message in writes.items() if message.names_key and point.kind not in kinds]
        steps |= dict.fromkeys(rare, True)
        return _in_order(_first_rounds(steps), runs[0])

    def _is_late_work(self, point: MessagePoint, run: OperationRun) -> bool:
        is_of_a_worker = point.asker in run.workers
        return is_of_a_worker and point.only == NAMES_OTHER_KEY and point.kind in self._usual_kinds

    def _steps_of(self, run: OperationRun) -> Steps:
        """Return the steps of a single run. With no others to compare it with, timers can't be told apart."""

        def is_own(message: Message) -> bool:
            if message.asker not in run.workers and message.sent <= run.record.completed:
                return True
            if message.kind in self._usual_kinds and run.may_be_left_over(message):
                return False
            return run.script.listens and self.is_caused(message, run)

        steps = {point: message.may_write for point, message in run.points if is_own(message)}
        kinds = {message.kind for message in run.messages if is_own(message)}
        steps = _with_guesses(steps, [run])
        steps = {point: writes for point, writes in steps.items() if point.kind in kinds}
        return _in_order(_first_rounds(steps), run)

    def _is_evidence(self, run: OperationRun, news: Sequence[MessagePoint]) -> bool:
        """Return whether new steps are the operation's. Until the look is thorough, they may be a timer's."""
        if not news:
            return False
        if self._is_thorough or any(message.names_key for point, message in run.points if point in news):
            return True
        return run.purpose is not Purpose.FIRST and self._has_new_result(run)

    def _has_new_result(self, run: OperationRun) -> bool:
        alone = self._runs(run.script.operation, Purpose.ALONE)
        return all(run.record.result != other.record.result for other in alone)

    def _way_to(self, run: OperationRun) -> Script:
        """Return a script that leads a fresh key to the state in which a run began."""
        if run.purpose is not Purpose.REPLAY:
            return run.script
        first = last = self.runs.index(run)
        while self.runs[first].script.goes_on:
            first -= 1
        needed = [earlier.script for earlier in self.runs[first:last] if earlier.has_written]
        return Script(
            run.script.operation,
            (*self.runs[first].script.before, *(script.operation for script in needed)),
            samples=tuple(sample for script in (*needed, run.script) for sample in script.samples),
        )

    # Rivals, and what runs afterwards

    def _scenario(self, way: Script, steps: Steps, runs: Sequence[OperationRun]) -> Scenario:
        name = way.operation
        related = [other for other in self._calls.on_same_key(name) if self._are_related(name, other)]
        rivals = tuple(other for other in related if self._calls.may_overlap(name, other))
        reads = tuple(other for other in related if self._only_reads(other))
        then = tuple(other for other in related if other not in reads)
        # A pool may hand out a broken connection once more, and a call with a value is not repeated.
        then += tuple(filter(self._calls.takes_value, then[:1]))
        if name in self._declared:
            # Final operations follow anyway, and only there has the system had time to catch up.
            finals = {call.f for call in self._calls.finals}.difference(self._calls.names)
            rivals, reads = self._declared[name].rivals, ()
            then = tuple(other for other in self._declared[name].then if other not in finals)
        script = Script(
            name,
            way.before,
            reads=reads,
            then=then,
            samples=way.samples,
            is_first=way.is_first,
            nodes=way.nodes,
        )
        lease = max((message.lease for message in self._messages(name)), default=0.0)
        awaited = (frozenset(message.kind for message in filter(run.may_await, run.messages)) for run in runs)
        on_other_keys = tuple(
            rival
            for rival in rivals
            if rival not in reads
            and self._calls.has_several_keys(name)
            and self._calls.has_several_keys(rival)
        )
        return Scenario(
            script,
            steps,
            rivals,
            on_other_keys,
            lease,
            frozenset.intersection(*awaited),
            self._second_node(way),
        )

    def _second_node(self, way: Script) -> int | None:
        if not self._calls.has_several_nodes:
            return None
        (run,) = self._runs(way.operation, Purpose.SECOND_NODE)
        usual = (
            {message.kind for _, message in alone.points if alone.may_await(message)}
            for alone in self._runs(way.operation, Purpose.ALONE)
        )
        is_alike = set.intersection(*usual) <= {message.kind for message in run.messages}
        return 1 if is_alike and not way.is_first else way.nodes[0]

    def _messages(self, name: str) -> list[Message]:
        return [
            message
            for run in self._runs(name)
            for point, message in run.points
            if run.purpose is Purpose.ALONE or message.asker not in run.workers
            if not self._is_late_work(point, run)
        ]

    def _touches(self, name: str) -> set[tuple[str, str]]:
        """Return the data that an operation uses, by role. A service that asks others counts for none."""
        messages = self._messages(name)
        askers = {message.asker for message in messages}
        return {
            (message.asked, data)
            for message in messages
            if message.asked not in askers
            for data in message.touches
        }

    def _are_related(self, name: str, other: str) -> bool:
        """Return whether two operations may see each other: they were seen to, or use the same data."""
        if self._changes(name, other) or self._changes(other, name) or other in self._calls.known_reads:
            return True
        own, others = self._touches(name), self._touches(other)
        if not own or not others or any(data == ANYTHING for _, data in own | others):
            return True
        return not own.isdisjoint(others)

    def _changes(self, earlier: str, name: str) -> bool:
        """Return whether an operation has another result after an earlier one than on a fresh key."""
        (after,) = (run for run in self._runs(name, Purpose.AFTER) if run.script.before[-1] == earlier)
        return after.record.result != self._runs(name)[0].record.result

    def _only_reads(self, name: str) -> bool:
        """Return whether an operation's result depends on others, and theirs not on it."""
        if name in self._calls.known_reads:
            return True
        if self._calls.takes_value(name) or any(run.record.outcome != "ok" for run in self._runs(name)):
            return False
        others = self._calls.on_same_key(name)
        is_seen = any(self._changes(name, other) for other in others if not self._calls.takes_value(other))
        return not is_seen and any(self._changes(earlier, name) for earlier in others)


def _with_guesses(steps: Steps, runs: Sequence[OperationRun]) -> Steps:
    """Add the writes that also come at rest. The weakest guess is needless where a sure step has its kind."""
    sure = {point.kind for point in steps}
    return steps | {
        point: True
        for kind, points in guessed_steps(runs).items()
        for point in points
        if point.only != FOLLOWS_OPERATION or kind not in sure
    }


def _first_rounds(steps: Steps) -> Steps:
    return {
        point: writes
        for point, writes in steps.items()
        if point.occurrence <= (WRITE_ROUNDS if writes else READ_ROUNDS)
    }


def _in_order(steps: Steps, run: OperationRun) -> Steps:
    """Sort steps as their messages came in a run. Those that it lacks go last."""
    places = {point: place for place, points in enumerate(run.selecting) for point in points}
    return dict(sorted(steps.items(), key=lambda step: places.get(step[0], len(run.messages))))
