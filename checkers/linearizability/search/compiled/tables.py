"""Prepares one key for the compiled search: dense states, classes of calls, transition tables.

Calls of a register are accesses to a value; values are numbered densely, those that no call reads, compares
with or excludes as one (pruning 6 of `search/configuration_graph.py`). Any other model is asked for all its
transitions in advance, if it has few: the states that its calls reach, and a row of next states for each
kind. Kinds with equal rows are one. The appends of a store get edges from `strings.py`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column

from ....models.kv import Kv
from ....models.register import CasRegister, Register
from ...calls import FOREVER, NONE
from ..transitions import IMPOSSIBLE, Transitions
from .memory import BLIND, BY_EDGES, BY_ROW, CLASS, DIFFERS, NIL, OBSERVER, OTHER, READS, RULE, RULES, WRITES

if TYPE_CHECKING:
    from array import array
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from ....budget import Budget
    from ....models import Model
    from ...calls import Calls, Kinds

MAX_QUERIED_TRANSITIONS = 100_000
"""The maximum number of transitions that a model is queried for in advance."""
BASE_MAX_STRINGS, MAX_STRINGS_PER_CALL = 10_000, 4
"""The limit on the states of a key with appends. Unique pieces lead to one each at most."""
OF_ONE_VALUE = (Register, CasRegister, Kv)
"""Models whose tables are cheap, and in which making a call optional doesn't change its effect."""


class Tables(NamedTuple):
    """A key's kinds in columns. `kinds` has one entry per call (`NIL`: crashed, and never needed)."""

    kinds: list[int]
    rules: list[int]
    table: array[int]
    states: Sequence[Any]
    """The states by number."""
    initial: int
    numbers: Mapping[int, int]
    """The states by the ids of the values that accesses name; empty where the model was asked."""


class _Rule(NamedTuple):
    """The effect of a kind (an access to a value, edges, or a row of a table), and its class."""

    reads: int
    writes: int
    differs: int
    row: bytes
    kind_class: int


def tabulate(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Tables | None:
    """Return the tables of a key, or None if its model reaches too many states.

    Raises:
        ModelError: the model contradicts itself.
        BudgetExceeded: asking the model took too long.
    """
    present = list(dict.fromkeys(calls.kinds))
    if all(kinds.flat[kind] for kind in present):
        return _accesses(calls, kinds, present)
    if type(model) is Kv:
        return _with_appends(calls, kinds, present, budget)
    lens = model.lens(kinds.calls[kind] for kind in present)
    transitions = Transitions(model, kinds, initial, lens)
    rows = _closure(transitions, present, budget)
    if rows is None:
        return None
    rules = {
        kind: _Rule(BY_ROW, NONE, NONE, column(row).tobytes(), _class_of(row)) for kind, row in rows.items()
    }
    useful = set(rules)
    return _assemble(calls, rules, useful, transitions.states, 0, {})


def _accesses(calls: Calls, kinds: Kinds, present: Sequence[int]) -> Tables:
    reads, writes, differs = kinds.reads, kinds.writes, kinds.differs
    named = {reads[kind] for kind in present} | {differs[kind] for kind in present}
    numbers: dict[int, int] = {NONE: NONE}
    values: list[Any] = []
    unnamed: int | None = None

    def number(value: int) -> int:
        if value not in numbers:
            numbers[value] = len(values)
            values.append(kinds.values[value])
        return numbers[value]

    initial = number(kinds.initial)
    rules = {}
    for kind in present:
        written = writes[kind]
        if written != NONE and written not in named:
            unnamed = written if unnamed is None else unnamed
            numbers.setdefault(written, number(unnamed))
            written = unnamed
        access = number(reads[kind]), number(written), number(differs[kind])
        rules[kind] = _Rule(*access, b"", _class_of_access(*access))
    return _assemble(calls, rules, _useful(calls, rules), values, initial, numbers)


def _with_appends(calls: Calls, kinds: Kinds, present: Sequence[int], budget: Budget) -> Tables | None:
    """Describe the calls of a store's key, of which all but the appends are accesses."""
    from .strings import HIDDEN, Strings  # noqa: PLC0415 - only appends need it

    reads, writes, differs = kinds.reads, kinds.writes, kinds.differs
    pieces = {kind: kinds.calls[kind].value for kind in present if not kinds.flat[kind]}
    named = dict.fromkeys(way[kind] for way in (reads, differs) for kind in present if way[kind] != NONE)
    strings = Strings((kinds.values[value] for value in named), set(pieces.values()))
    values = (kinds.initial, *named, *(writes[kind] for kind in present if writes[kind] != NONE))
    numbers = {NONE: NONE} | {value: strings.number(kinds.values[value]) for value in values}
    edges = strings.edges(BASE_MAX_STRINGS + MAX_STRINGS_PER_CALL * len(calls.kinds), budget)
    if edges is None:
        return None
    # An append that no read shows hides the state, as a write does; but only a string can be appended to.
    unseen = (
        _Rule(NONE, HIDDEN, NONE, b"", BLIND)
        if edges.are_all_text
        else _Rule(BY_EDGES, NONE, NONE, b"", OTHER)
    )
    appends = {piece: _Rule(BY_EDGES, number, NONE, b"", OTHER) for piece, number in edges.pieces.items()}
    rules = {}
    for kind in present:
        if kind in pieces:
            rules[kind] = appends.get(pieces[kind], unseen)
        else:
            access = numbers[reads[kind]], numbers[writes[kind]], numbers[differs[kind]]
            rules[kind] = _Rule(*access, b"", _class_of_access(*access))
    tables = _assemble(calls, rules, set(rules), strings.states, numbers[kinds.initial], numbers)
    return tables._replace(table=edges.table)


def _class_of_access(reads: int, writes: int, differs: int) -> int:
    if writes in (NONE, reads):
        return OBSERVER
    return BLIND if reads == NONE and differs == NONE else OTHER


def _useful(calls: Calls, rules: dict[int, _Rule]) -> set[int]:
    """Return the kinds of crashed register calls whose effect a completed call may need.

    They write a value that a completed call or another useful cas reads. If any completed call excludes a
    value, every kind may be needed.
    """
    if FOREVER not in calls.returns:
        return set(rules)
    completed = {
        kind for kind, returned in zip(calls.kinds, calls.returns, strict=True) if returned != FOREVER
    }
    if any(rules[kind].differs != NONE for kind in completed):
        return set(rules)
    writers: dict[int, list[int]] = {}
    for kind, rule in rules.items():
        if rule.writes != NONE:
            writers.setdefault(rule.writes, []).append(kind)
    useful: set[int] = set()
    pending = [rules[kind].reads for kind in completed]
    while pending:
        for kind in writers.pop(pending.pop(), ()):
            useful.add(kind)
            pending.append(rules[kind].reads)
    return useful


def _closure(
    transitions: Transitions, present: Sequence[int], budget: Budget
) -> dict[int, tuple[int, ...]] | None:
    """Ask for every transition from every state that the kinds reach; None if there are too many."""
    rows: dict[int, list[int]] = {kind: [] for kind in present}
    state = 0
    while state < len(transitions.states):
        if len(transitions.states) * len(present) > MAX_QUERIED_TRANSITIONS:
            return None
        for kind, row in rows.items():
            budget.spend()
            row.append(transitions.step(kind, state))
        state += 1
    return {kind: tuple(row) for kind, row in rows.items()}


def _class_of(row: tuple[int, ...]) -> int:
    if all(after in (state, IMPOSSIBLE) for state, after in enumerate(row)):
        return OBSERVER
    return BLIND if row[0] != IMPOSSIBLE and row.count(row[0]) == len(row) else OTHER


def _assemble(
    calls: Calls,
    rules: dict[int, _Rule],
    useful: set[int],
    states: Sequence[Any],
    initial: int,
    of_values: Mapping[int, int],
) -> Tables:
    """Number the different rules, and give each call the number of its rule."""
    numbers: dict[Hashable, int] = {}
    number_of = {kind: numbers.setdefault(rule, len(numbers)) for kind, rule in rules.items()}
    numbered = list(map(number_of.__getitem__, calls.kinds))
    if len(useful) < len(rules):
        crashed = {kind: number if kind in useful else NIL for kind, number in number_of.items()}
        for call, returned in enumerate(calls.returns):
            if returned == FOREVER:
                numbered[call] = crashed[calls.kinds[call]]
    distinct: Iterable[_Rule] = numbers  # type: ignore[assignment]  # in the order of their numbers
    flattened = [0] * (len(numbers) * RULE)
    table = column(())
    for number, rule in enumerate(distinct):
        base = number * RULE - RULES
        flattened[base + READS], flattened[base + WRITES] = rule.reads, rule.writes
        flattened[base + DIFFERS], flattened[base + CLASS] = rule.differs, rule.kind_class
        table.frombytes(rule.row)
    return Tables(numbered, flattened, table, states, initial, of_values)
