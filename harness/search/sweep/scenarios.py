"""Learns from trials without faults what each operation does: its steps, its rivals, and how to see harm.

Each operation runs a few times on a fresh key, and once after each other operation on the same key. The
first shows its steps. The second shows steps that need earlier data, as a withdrawal needs a deposit, and
which operations only read: their result depends on others, and not on themselves.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import UsageError, meant
from ...runner.trials.idle import Polling, unasked_roles
from ...runner.trials.labels.base import ANYTHING
from .grid import Script

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ...faults.trials import MessagePoint
    from ...spec.trial_log import Message, TrialLog, TrialRecord
    from .calls import Calls

REPEATS = 3
"""A message is a step if most of this many trials have it. A slow timer's message is in one at most."""
MAX_OCCURRENCES = 3
"""Later rounds of a loop are much like its first ones."""


class Declared(NamedTuple):
    """An entry of an adapter's `sweeps`: the operations that race with one, follow it and precede it."""

    rivals: tuple[str, ...] = ()
    then: tuple[str, ...] = ()
    before: tuple[str, ...] = ()


@dataclass(frozen=True)
class Scenario:
    """An operation to sweep. `lease` is the longest that it was seen to take, in seconds."""

    script: Script
    steps: list[MessagePoint]
    rivals: tuple[str, ...]
    lease: float

    @property
    def title(self) -> str:
        if self.script.before:
            return f"{self.script.operation} after {', '.join(self.script.before)}"
        return self.script.operation


def read_declared(system: type, operations: Collection[str], others: Collection[str]) -> dict[str, Declared]:
    """Return an adapter's `sweeps`. `others` are operations that can't be swept, but may be named beside one.

    Raises:
        UsageError: it is malformed.
    """
    where, sweeps = f"`sweeps` of {system.__name__}", getattr(system, "sweeps", {})
    form = f'{where} must look like {{"order": (["cancel"], ["status"])}}: rivals, then what runs afterwards.'

    def names(given: Any, known: Collection[str]) -> tuple[str, ...]:
        if isinstance(given, str):
            given = [given]
        if not isinstance(given, list | tuple) or not all(isinstance(name, str) for name in given):
            raise UsageError(form)
        for name in sorted(set(given).difference(known)):
            raise UsageError(
                f"{where}: there is no operation {name!r}{meant(name, known)}; there are {', '.join(known)}."
            )
        return tuple(given)

    if not isinstance(sweeps, dict):
        raise UsageError(form)
    declared = {}
    for operation in names(list(sweeps), operations):
        entry = sweeps[operation]
        if not isinstance(entry, tuple | list) or not 2 <= len(entry) <= len(Declared._fields):
            raise UsageError(form)
        declared[operation] = Declared(*(names(part or (), (*operations, *others)) for part in entry))
    return declared


def lesson_scripts(calls: Calls, declared: Mapping[str, Declared]) -> list[Script]:
    """Return the trials to learn from. The first of each operation only warms the cluster up."""
    before = {name: declared.get(name, Declared()).before for name in calls.names}
    scripts = [Script(name, before[name], then=tuple(calls.on_same_key(name)[:1])) for name in calls.names]
    for name in calls.names:
        scripts += [Script(name, before[name], listens=True)] * REPEATS
        if calls.has_fresh_keys and calls.on_same_key(name):
            scripts.append(Script(name, before[name], listens=True, on_own_key=True))
    for name in calls.names:
        scripts += [Script(name, (*before[name], earlier)) for earlier in calls.on_same_key(name)]
    return scripts


class Lessons:
    """What the run of `lesson_scripts` showed."""

    def __init__(self, calls: Calls, declared: Mapping[str, Declared], log: TrialLog) -> None:
        self.polling = Polling(log.idle)
        self._calls, self._declared = calls, declared
        self._alone: dict[str, list[TrialRecord]] = defaultdict(list)
        self._after: dict[str, dict[str, TrialRecord]] = defaultdict(dict)
        self._on_own_key: dict[str, TrialRecord] = {}
        trials = list(zip(lesson_scripts(calls, declared), log.trials, strict=True))
        for script, record in trials[len(calls.names) :]:
            if script.on_own_key:
                self._on_own_key[script.operation] = record
            elif script.listens:
                self._alone[script.operation].append(record)
            else:
                self._after[script.operation][script.before[-1]] = record

    def _records(self, name: str) -> list[TrialRecord]:
        return [*self._alone[name], *self._after[name].values()]

    def never_succeeded(self) -> dict[str, str]:
        """Return the error of each operation that was never ok."""
        return {
            name: self._alone[name][0].result
            for name in self._calls.names
            if all(record.outcome != "ok" for record in self._records(name))
        }

    def need_own_keys(self) -> dict[str, set[MessagePoint]]:
        """Return the steps that operations have only on the workload's own keys, as where data is seeded."""
        missing = {}
        for name, record in self._on_own_key.items():
            own = {point for point, _ in self._own_steps(record)}
            fresh = [{point for point, _ in self._own_steps(other)} for other in self._records(name)]
            if len(own) > max(map(len, fresh)) and (only_there := own.difference(*fresh)):
                missing[name] = only_there
        return missing

    def scenarios(self, name: str) -> Iterator[Scenario]:
        """Yield an operation on a fresh key, and after each other one that gives it new steps."""
        counts = Counter(
            point for record in self._alone[name] for point, _ in self.polling.steps(record.messages)
        )
        steps = [point for point, seen in counts.items() if 2 * seen > REPEATS]
        before = self._declared.get(name, Declared()).before
        yield self._scenario(name, before, steps)
        known = set(counts)
        for earlier, record in self._after[name].items():
            steps = [point for point, _ in self._own_steps(record)]
            if any(point not in known and point.occurrence <= MAX_OCCURRENCES for point in steps):
                known.update(steps)
                yield self._scenario(name, (*before, earlier), steps)

    def left_out(self, name: str, scenarios: Sequence[Scenario]) -> set[MessagePoint]:
        """Return the messages of an operation that are no steps: rare ones, and late rounds of a loop."""
        seen = {point for record in self._alone[name] for point, _ in self.polling.steps(record.messages)}
        return seen.difference(*(scenario.steps for scenario in scenarios))

    def _own_steps(self, record: TrialRecord) -> Iterator[tuple[MessagePoint, Message]]:
        """Leave out what workers do, which may still be for the previous operation."""
        pollers = unasked_roles(record.messages) & self.polling.roles
        return self.polling.steps(message for message in record.messages if message.asker not in pollers)

    def _scenario(self, name: str, before: tuple[str, ...], steps: list[MessagePoint]) -> Scenario:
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
        leases = [message.lease for message in self._messages(name)]
        return Scenario(
            Script(name, before, reads=reads, then=then),
            [point for point in steps if point.occurrence <= MAX_OCCURRENCES],
            rivals,
            max(leases, default=0.0),
        )

    def _messages(self, name: str) -> list[Message]:
        alone = (
            message for record in self._alone[name] for _, message in self.polling.steps(record.messages)
        )
        after = (message for record in self._after[name].values() for _, message in self._own_steps(record))
        return [*alone, *after]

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
        return self._after[name][earlier].result != self._alone[name][0].result

    def _only_reads(self, name: str) -> bool:
        if name in self._calls.known_reads:
            return True
        if self._calls.takes_value(name) or any(record.outcome != "ok" for record in self._records(name)):
            return False
        others = self._after[name]
        is_seen = any(self._changes(name, other) for other in others if not self._calls.takes_value(other))
        return not is_seen and any(self._changes(earlier, name) for earlier in others)
