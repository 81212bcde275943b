"""Determines the initial state of a history's objects, from the options or from the reads.

A value that was read before anything could have written it was there initially. A key shows its initial value
if an operation read or compared such a value. A key that shows two values is invalid under any initial state,
and then none is offered.

Not every unexplained value was there initially. A store that mixes up its keys returns what was written to
another key, and one that applies a refused write returns its value. So where no value is written twice, a
value that a client had already tried to write is not treated as initial.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.linearizability.calls import FOREVER, NONE, Calls, Kinds, Normalised
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.models import Model
from splitbrain.checkers.values import freeze
from splitbrain.histories.conventions import is_transaction

from ...errors import UsageError
from ..options import ANY, CheckOptions, parse_initial, parse_json

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.histories.history import History


_READS = frozenset({"read", "get"})
_PAIR = 2
MAX_RESULTS_PER_KEY = 20
"""Maximum distinct results examined per key when some operations do more than write a value."""
_CELL_READS = frozenset({"r", "read"})
_CELL_WRITES = frozenset({"w", "write"})


class InitialState(NamedTuple):
    """The default initial value, and per-key exceptions. The objects in transactions count as keys."""

    initial: Any
    initials: tuple[tuple[Any, Any], ...] = ()

    def states(self, history: History, model: Model) -> InitialState:
        """Return this state in the model's own form. A transactional model has one state for all keys."""
        if not _has_cells(model) or (isinstance(self.initial, dict) and not self.initials):
            return self
        if self.initial is None:
            return InitialState(dict(self.initials))
        transactions = filter(is_transaction, history.values)
        cells = {cell: self.initial for value in transactions for _, cell, _ in value}
        return InitialState({**cells, **dict(self.initials)})


class _Shown(NamedTuple):
    """An initial value of a key, and the position at which its first read returned."""

    key: Any
    value: Any
    returned: int


def stated_state(history: History, model: Model, options: CheckOptions, budget: Budget) -> InitialState:
    """Return the initial state that the options give.

    Raises:
        UsageError: they name a key that the history does not have.
    """
    state = InitialState(model.initial)
    if ANY in options.initial:
        state = shown_state(history, model, options, budget) or state
    stated = options.initial_values or [parse_initial(text) for text in options.initial if text != ANY]
    named = []
    for key, value in stated:
        if key is None:
            state = InitialState(value)
        else:
            named.append((_known_key(history, key), value))
    return state._replace(initials=(*state.initials, *named))


def _known_key(history: History, named: Any) -> Any:
    """Return the key of the history that `named` refers to, either literally or when parsed as JSON.

    In a history of transactions, the keys are those that the transactions act on.
    """
    keys: Sequence[Any] = history.keys
    if all(key is None for key in keys):
        transactions = filter(is_transaction, history.values)
        keys = list(dict.fromkeys(cell for value in transactions for _, cell, _ in value)) or keys
    if named in keys:
        return named
    with suppress(ValueError):
        if isinstance(named, str) and (key := parse_json(named)) in keys:
            return key
    known = ", ".join(str(each) for each in keys[:10])
    raise UsageError(f"{history.source} has no key {named}, which --initial names; its keys are {known}.")


def shown_state(
    history: History, model: Model, options: CheckOptions, budget: Budget, suspect: Any = None
) -> InitialState | None:
    """Infer the initial state from reads; None if they show none or contradict every initial state.

    `suspect` is a key that is invalid under the default initial state. If it shows no other initial value,
    the other keys are skipped.

    Raises:
        BudgetExceeded: the time or the memory is spent.
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    keyed = history.keyed if options.keyed == "auto" else options.keyed == "yes"
    if model.name == "fifo-queue":
        return _of_queues(history, keyed=keyed)
    if _has_cells(model):
        return _of_lists(history) if model.name == "list-append" else _of_cells(history)
    default = model.initial
    model, state = model.starting(default)
    only: list[int] | None = None
    shown: list[_Shown] = []
    if keyed and suspect is not None:
        numbers = {number for number, key in enumerate(history.keys) if freeze(key) == freeze(suspect)}
        only = [index for index, key in enumerate(history.key) if key in numbers]
    for among in (None,) if only is None else (only, None):
        columns = normalise(
            history, model, state, keyed=keyed, nil_reads=options.nil_reads, among=among, budget=budget
        )
        found = _shown(columns, model)
        shown = found or []
        others = [each for each in shown if freeze(each.value) != freeze(default)]
        if not others:
            return None
    if any(map(_Asked(history).explains, others)):
        return None
    if _alike(shown):
        return InitialState(others[0].value)
    return InitialState(default, tuple((each.key, each.value) for each in others)) if keyed else None


def _shown(columns: Normalised, model: Model) -> list[_Shown] | None:
    """Return the initial value that the reads reveal for each key, or None if they reveal two for one key."""
    shown = []
    for calls in columns.keys:
        values = list(_shown_by(calls, columns.kinds, model))
        if len({freeze(each.value) for each in values}) > 1:
            return None
        shown += values[:1]
    return shown


def _has_cells(model: Model) -> bool:
    return type(model).places is not Model.places


def _alike(shown: Sequence[_Shown]) -> bool:
    return len({freeze(each.value) for each in shown}) <= 1


def _shown_by(calls: Calls, kinds: Kinds, model: Model) -> Iterator[_Shown]:
    """Yield the values that were read before any operation that could have written them began."""
    written: dict[int, int] = {}
    others: dict[int, int] = {}
    for invoke, kind in _first_of_each_kind(calls.invokes, calls.kinds):
        if kinds.writes[kind] != NONE:
            written.setdefault(kinds.writes[kind], invoke)
        elif not (kinds.flat[kind] or kinds.observer[kind]):
            others.setdefault(kind, invoke)
    looked_at = 0
    for returned, kind in _first_of_each_kind(calls.returns, calls.kinds):
        number = kinds.reads[kind]
        call = kinds.calls[kind]
        if number == NONE and (kinds.flat[kind] or not kinds.observer[kind] or call.f not in _READS):
            continue
        if returned >= written.get(number, FOREVER):
            continue
        if others and looked_at == MAX_RESULTS_PER_KEY:
            return
        looked_at += 1
        value = kinds.values[number] if number != NONE else call.result
        if not any(
            invoke < returned and model.may_leave(kinds.calls[by], value) for by, invoke in others.items()
        ):
            yield _Shown(calls.key, value, returned)


def _first_of_each_kind(positions: Sequence[int], kinds: Sequence[int]) -> list[tuple[int, int]]:
    """Return the least position of each kind of call with that kind, in ascending order."""
    first = dict.fromkeys(kinds, FOREVER)
    for position, kind in zip(positions, kinds, strict=True):
        if position < first[kind]:  # noqa: PLR1730 - calling `min` would take twice as long
            first[kind] = position
    return sorted(zip(first.values(), first, strict=True))


class _Asked:
    """The values that clients tried to write, whether or not the writes succeeded."""

    def __init__(self, history: History) -> None:
        self._first: dict[Hashable, int] = {}
        self._repeats = False
        for invoke, f, value in zip(history.invoke, history.f, history.values, strict=True):
            if value is not None and history.functions[f] not in _READS:
                pair = isinstance(value, list) and len(value) == _PAIR
                written = freeze(value[1] if pair else value)
                self._repeats = self._repeats or written in self._first
                self._first.setdefault(written, invoke)

    def explains(self, shown: _Shown) -> bool:
        """Return whether a value more likely comes from a misapplied write than from the initial state."""
        return not self._repeats and self._first.get(freeze(shown.value), FOREVER) < shown.returned


def _of_lists(history: History) -> InitialState | None:
    """Infer initial lists: a common prefix of several reads that no transaction appended."""
    actions = [action for value in history.values for action in value or ()]
    appended = {freeze(action[1:]) for action in actions if action[0] == "append"}
    heads: dict[Any, list[list[Any]]] = {}
    for f, name, held in (action for result in history.results for action in result or ()):
        if f == "r":
            own = (place for place, each in enumerate(held or ()) if freeze([name, each]) in appended)
            heads.setdefault(name, []).append((held or [])[: next(own, None)])
    shown = {name: found for name, found in heads.items() if any(found)}
    differ = (len(set(map(freeze, found))) > 1 for found in shown.values())
    if sum(map(len, shown.values())) < _PAIR or any(differ):
        return None
    return InitialState(None, tuple((name, found[0]) for name, found in shown.items()))


def _of_queues(history: History, *, keyed: bool) -> InitialState | None:
    """Infer initial queues: the elements that were dequeued first and that no client enqueued."""
    known = {freeze(value) for value in (None, *history.values)}
    held: dict[int, list[Any]] = {}
    past: set[tuple[int, int]] = set()  # (queue, process) pairs past the initial elements
    for each in history:
        if each.f != "dequeue" or each.status != "ok":
            continue
        queue = history.key[each.index] if keyed else 0
        if freeze(each.result) in known:
            past.add((queue, each.process))
        elif (queue, each.process) not in past:
            known.add(freeze(each.result))
            held.setdefault(queue, []).append(each.result)
    if not held:
        return None
    initials = tuple((history.keys[key], elements) for key, elements in held.items())
    return InitialState((), initials) if keyed else InitialState(held[0])


def _of_cells(history: History) -> InitialState | None:
    """Infer the initial values of the keys in transactions, from values read before they were written."""
    written: dict[Hashable, int] = {}
    repeats = False
    for invoke, value in zip(history.invoke, history.values, strict=True):
        for f, cell, what in value or ():
            if f in _CELL_WRITES:
                access = freeze((cell, what))
                repeats = repeats or access in written
                written.setdefault(access, invoke)
            elif f not in _CELL_READS:
                return None
    shown: dict[Hashable, _Shown] = {}
    for read in _reads_of_cells(history):
        invoked = written.get(freeze((read.key, read.value)), FOREVER)
        if read.returned >= invoked:
            continue
        # A value whose only write comes later means that the lines are not in time order.
        known = shown.setdefault(freeze(read.key), read)
        if freeze(known.value) != freeze(read.value) or (invoked != FOREVER and not repeats):
            return None
    held = [each for each in shown.values() if each.value is not None]
    if held and _alike(list(shown.values())):
        return InitialState(held[0].value)
    return InitialState(None, tuple((each.key, each.value) for each in held)) if held else None


def _reads_of_cells(history: History) -> Iterator[_Shown]:
    """Yield each read in a transaction of a key that the same transaction had not written before."""
    for complete, result in zip(history.complete, history.results, strict=True):
        own = set()
        for f, cell, value in result or ():
            if f in _CELL_WRITES:
                own.add(freeze(cell))
            elif freeze(cell) not in own:
                yield _Shown(cell, value, complete)
