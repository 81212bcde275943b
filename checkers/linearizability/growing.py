"""Incremental linearizability check of one object, which discards the decided prefix of its history.

*State.* The walk over the configuration graph (`search/configuration_graph.py`) advances from return to
return. The past matters only through the live configurations: the possible states of the object, each with
the running and crashed calls that have already taken effect. So the walk can stop anywhere, discard earlier
operations and resume later.

*Frontier.* The result of a call must be known before the walk passes its invocation, so the walk stops at the
earliest running call. A second, temporary walk covers the rest and treats all running calls as crashed: they
may have happened, with any result (`online.py`).

*A call that runs too long* would block the walk. It is treated as crashed, and a late result is ignored. That
only weakens the check, so it causes no false alarms.

*Crashed ("lost") calls* are kept indefinitely, as they may take effect at any time. Equivalent ones are
counted, and those that took effect in every configuration are dropped. So memory grows only with the distinct
values that crashed calls would write, by a few hundred bytes each.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..models import Call, ModelMismatch
from ..values import freeze, show_name
from .calls import FOREVER, NONE, Calls, KindTable
from .outcome import Outcome, Refutation
from .search.configuration_graph import Configuration, Walk
from .search.transitions import Canonical, Transitions

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ..budget import Budget
    from ..models import Model

RUNNING, OK, CRASHED, FAILED = range(4)
SPARE_CRASHED_CALLS = 64
"""The search first uses up to this many of each group of identical timed-out calls, and all if that fails."""


@dataclass(slots=True)
class Running:
    """One operation, with the positions of its lines in the history."""

    invoked: int
    process: int
    f: str
    value: Any
    status: int = RUNNING
    returned: int = FOREVER
    result: Any = None
    applied: bool = True


class _Lost(NamedTuple):
    """A group of `number` identical calls that never returned, of which `call` is one.

    `written` is the value that they write, if they do nothing else.
    """

    call: Running
    number: int
    written: Hashable | None


class _Known(NamedTuple):
    """One candidate of the incremental search: a state of the object, and the unfinished calls behind it.

    `taken` are the running calls that have taken effect. `used` counts the never-returned calls that have, by
    group.
    """

    state: Any
    taken: frozenset[int]
    used: frozenset[tuple[Hashable, int]]


class GrowingObject:
    """Checks one object for linearizability incrementally, while operations are still being added.

    It keeps only the unfinished operations, and the states that the object may be in.
    """

    def __init__(self, model: Model, initial: Any) -> None:
        self._model = model
        self._alive = [_Known(initial, frozenset(), frozenset())]
        self._lost: dict[Hashable, _Lost] = {}
        self._position = 0
        self.operations: list[Running] = []
        """The operations not yet finished at the walk's position, in order of invocation."""

    @property
    def state(self) -> list[Any]:
        """The states that the object may be in at the point that the check has reached.

        The list is empty if some of them depend on a call that is still running or has never returned.
        """
        return (
            []
            if any(each.taken or each.used for each in self._alive)
            else [each.state for each in self._alive]
        )

    @property
    def is_idle(self) -> bool:
        """Whether the object has no unfinished or timed-out operations, so only its state must be kept."""
        return not self.operations and not self._lost

    def lost(self) -> list[Running]:
        """Return the timed-out operations that may still take effect.

        Identical ones are stored as one with a count. A few copies of it are returned, with made-up negative
        positions.
        """
        again = (
            each.call
            for each in self._lost.values()
            for _ in range(min(each.number, SPARE_CRASHED_CALLS) - 1)
        )
        copies = [replace(call, invoked=-number) for number, call in enumerate(again, 1)]
        return [*(each.call for each in self._lost.values()), *copies]

    def decide(self, now: int, budget: Budget) -> tuple[Running, Sequence[Any]] | None:
        """Advance the walk; return the first unexplained operation and the states before it, if any.

        `now` is the position of the next line.

        Raises:
            BudgetExceeded: the time ran out. Nothing is lost: the next call starts where this one did.
            ModelMismatch: an operation has a shape that the model doesn't know.
        """
        operations = self.operations = [each for each in self.operations if each.status != FAILED]
        running = (each.invoked for each in operations if each.status == RUNNING)
        frontier = min(running, default=now)
        if any(each.returned < frontier for each in operations):
            settled = [each for each in operations if each.invoked < frontier]
            stuck = self._walk(settled, frontier, budget, keep=True)
            if stuck is not None:
                return stuck
        if any(frontier < each.returned < FOREVER for each in self.operations):
            return self._walk(self.operations, FOREVER, budget, keep=False)
        return None

    def _walk(
        self, operations: Sequence[Running], until: int, budget: Budget, *, keep: bool
    ) -> tuple[Running, Sequence[Any]] | None:
        """Search on up to the position `until`, and return None if the operations so far have an order.

        Otherwise return the operation that no order explains, and the states before it. The search first uses
        only a few of the timed-out operations, and then all of them if that fails. With `keep`, its progress
        is saved.
        """
        for spare in (SPARE_CRASHED_CALLS, None):
            segment = _Segment(self._model, self._alive, self._lost, operations, spare)
            outcome = segment.decide(self._position, until, budget)
            if not isinstance(outcome, Refutation):
                if keep:
                    self._keep(segment, until)
                return None
            assert outcome.cut is not None
            stuck = segment.operations[outcome.cut.stuck], outcome.cut.states
            # A refutation counts only if the walk had every lost operation that might have helped.
            if not segment.spared:
                break
        return stuck

    def _keep(self, segment: _Segment, until: int) -> None:
        """Discard the operations that returned before `until`."""
        for each in self.operations:
            if each.status == CRASHED and each.invoked < until and segment.matters(each):
                name = _name(each, self._model)
                known = self._lost.get(name) or _Lost(each, 0, segment.written(each))
                self._lost[name] = known._replace(number=known.number + 1)
        self.operations = [
            each
            for each in self.operations
            if each.invoked >= until or (each.status == OK and each.returned > until)
        ]
        self._position = until
        self._alive = self._without_common(segment.alive())

    def _without_common(self, alive: Sequence[_Known]) -> list[_Known]:
        """Forget the timed-out operations that every candidate in `alive` has already used up.

        Returns the candidates with their counts of used operations reduced accordingly.
        """
        uses = [dict(each.used) for each in alive]
        for name in uses[0]:
            common = min(each.get(name, 0) for each in uses)
            if common:
                left = self._lost[name].number - common
                self._lost[name] = self._lost[name]._replace(number=left)
                if not left:
                    del self._lost[name]
                for each in uses:
                    each[name] -= common
        return [
            known._replace(used=frozenset((name, count) for name, count in each.items() if count))
            for known, each in zip(alive, uses, strict=True)
        ]


def _name(operation: Running, model: Model) -> Hashable:
    """Return a key that is equal for timed-out operations with the same effect."""
    return operation.f, freeze(operation.value), operation.process if model.by_process else None


class _Segment:
    """The input of one step of the incremental search: usable timed-out operations, and new ones."""

    def __init__(
        self,
        model: Model,
        alive: Sequence[_Known],
        lost: dict[Hashable, _Lost],
        operations: Iterable[Running],
        spare: int | None,
    ) -> None:
        self._model = model
        self._before = alive
        self.spared = False
        """Whether this step left out timed-out operations that might have helped."""
        self._table = KindTable(model, alive[0].state)
        self._kinds: dict[Hashable, int] = {}
        self.operations: list[Running] = []
        self._offered: dict[Hashable, list[int]] = {}
        self._calls = Calls(None, [], [], [], [])
        operations = [each for each in operations if each.status == OK or self.matters(each)]
        # A lost cas or append may be what leads from a lost write to the value that is read.
        sought = self._sought([*operations, *(each.call for each in lost.values() if each.written is None)])
        for name, (operation, count, written) in lost.items():
            used = max((uses for each in alive for other, uses in each.used if other == name), default=0)
            needless = sought is not None and written is not None and written not in sought
            few = used if needless else count if spare is None else min(count, used + spare)
            self.spared |= few < count and not needless
            self._offered[name] = [self._add(operation, invoked=-1) for _ in range(few)]
        for operation in operations:
            self._add(operation, invoked=operation.invoked)

    def _sought(self, operations: Iterable[Running]) -> set[Hashable] | None:
        """Return the values that the operations read, or None unless all are plain register accesses."""
        kinds = self._table.build()
        column = [self._kind(each) for each in operations]
        if not all(kinds.flat[kind] and kinds.differs[kind] == NONE for kind in column):
            return None
        return {
            ("written", freeze(kinds.values[kinds.reads[kind]]))
            for kind in column
            if kinds.reads[kind] != NONE
        }

    def written(self, operation: Running) -> Hashable | None:
        """Return what an operation writes, if it does nothing else."""
        kinds = self._table.build()
        kind = self._kind(operation)
        plain = kinds.flat[kind] and kinds.reads[kind] == kinds.differs[kind] == NONE
        return ("written", freeze(kinds.values[kinds.writes[kind]])) if plain else None

    def matters(self, operation: Running) -> bool:
        """Return whether an operation without a result may have changed the state."""
        return not self._table.observer[self._kind(operation)]

    def _add(self, operation: Running, *, invoked: int) -> int:
        calls = self._calls
        calls.kinds.append(self._kind(operation))
        calls.invokes.append(invoked)
        calls.returns.append(operation.returned if operation.status == OK else FOREVER)
        calls.indices.append(len(self.operations))
        self.operations.append(operation)
        return len(self.operations) - 1

    def _kind(self, operation: Running) -> int:
        known = operation.status == OK
        model = self._model
        result = operation.result if known else None
        name = (_name(operation, model), known, operation.applied, freeze(result))
        kind = self._kinds.get(name)
        if kind is None:
            process = operation.process if model.by_process else None
            call = Call(operation.f, operation.value, result, known, not known or operation.applied, process)
            complaint = model.complaint(call)
            if complaint is not None:
                where = f"The operation at position {operation.invoked} doesn't fit the model {model.name}"
                raise ModelMismatch(f"{where}: {show_name(call.f)} {complaint}.")
            kind = self._kinds[name] = self._table.add(call)
        return kind

    def decide(self, position: int, until: int, budget: Budget) -> Outcome:
        """Search for a linearization from `position` to `until`, from the previous step's candidates."""
        kinds = self._table.build()
        flat = all(kinds.flat[kind] for kind in self._calls.kinds)
        transitions = Transitions(self._model, kinds, self._before[0].state, by_access=False)
        self._walk = Walk(Canonical(self._calls, transitions, flat), kinds, budget)
        numbers = {id(operation): number for number, operation in enumerate(self.operations)}
        running = {operation.invoked: numbers[id(operation)] for operation in self.operations}
        begin = [
            Configuration(
                each.state,
                [running[invoked] for invoked in each.taken],
                [call for name, uses in each.used for call in self._offered[name][:uses]],
            )
            for each in self._before
        ]
        self._walk.resume(begin, position)
        return self._walk.decide(until)

    def alive(self) -> list[_Known]:
        """Return the candidates that remain after `decide`, from which the next step of the search starts."""
        found: dict[Hashable, _Known] = {}
        for state, taken, used in self._walk.configurations():
            uses: dict[Hashable, int] = {}
            for call in used:
                name = _name(self.operations[call], self._model)
                uses[name] = uses.get(name, 0) + 1
            known = _Known(
                state, frozenset(self.operations[call].invoked for call in taken), frozenset(uses.items())
            )
            found[freeze(state), known.taken, known.used] = known
        return [*found.values()]
