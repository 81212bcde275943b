"""Normalises a history into integer columns per key, dropping operations that carry no evidence.

- Linearizability is local (Herlihy & Wing 1990, theorem 1): a history is linearizable exactly if the
  calls of each object are. So each key is checked separately, as is each independent part of an object
  (`Model.partition`).
- A *failed* operation is dropped: it had no effect, and the reply may come from a deposed leader, so even
  the comparison of a failed cas is not an observation. The exception is a log known to record "compared
  unequal" as fail (`failed_cas="observed"`).
- A crashed (info, or never completed) *observer* is dropped: it changes nothing and its result is
  unknown, so it can always be added to or removed from a linearization.
- Calls that a model can't distinguish share a *kind*: function, value, result, known and applied, and the
  process if the model uses it. Kinds are small integers, so transitions can be memoised, and crashed calls
  of one kind are interchangeable. An imported history may reuse a process after a crashed operation; the
  two then share only the name, which is what identifies a lock's holder.

`normalise` drops those operations, numbers the values, gives equal rows of numbers one kind, asks the model
about each kind once, and groups the calls by key. A function marked `@kernel` is a loop over integer columns
that is compiled. For example, these operations on one key become three calls of two kinds:

    write 1, ok       kind 0
    write 2, failed   dropped
    read -> 1         kind 1
    read, crashed     dropped
    read -> 1         kind 1

`Kinds` then has two rows, which all keys share, and the key's `Calls` has the column `kinds` = [0, 1, 1].
"""

from __future__ import annotations

from array import array
from collections.abc import Container, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from itertools import accumulate, pairwise, starmap
from typing import TYPE_CHECKING, Any, NamedTuple, overload

from splitbrain.histories.columns import (
    column,
    counting,
    filled,
    largest,
    number_rows,
    picked,
    places_in_order,
    plain,
    shorter,
    zeros,
)
from splitbrain.histories.errors import printable
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import kernel

from ..budget import Budget, BudgetExceeded, Watch
from ..models import NOTHING, Access, Call, Model, ModelMismatch
from ..values import freeze, show_name
from .numbering import Numbering
from .patterns import NONE, find_patterns

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, MutableSequence

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

__all__ = [
    "FOREVER",
    "NONE",
    "Calls",
    "KindTable",
    "Kinds",
    "Normalised",
    "arguments_of",
    "normalise",
    "numbered",
]
FOREVER = 1 << 62
"""The return position of a call that never returned."""
MANY_KINDS = 100
"""With more kinds than this, a symmetric model is queried once per pattern (`patterns.py`)."""
COLUMNS_MIN_CALLS = 20_000
"""At least this many calls stay in arrays. Python indexes lists faster, but they are slow to build."""

APPLIED, KNOWN, SHAPES = 1, 2, 4
"""The *shape* of a call is its function's number times `SHAPES`, plus these bits.

`KNOWN` says that it returned, and `APPLIED` that it was not declined, as a cas may be. So a call of function
1 has the shape 7 if it succeeded, 6 if it was declined, and 5 if it crashed.
"""
_NO_ACCESS = Access()


class Kinds(NamedTuple):
    """The distinct calls of a history and the model's description of each, indexed by kind.

    `flat` is true if the model described the call as an access to one register (an access that excludes a
    value must do nothing else). Then `reads`, `writes` and `differs` hold value ids (`NONE`: no such access).
    They are the value that the call must find, that it leaves, and that it must not find.
    `values` holds the values by id, and `initial` is the id of the initial state.
    """

    calls: Sequence[Call]
    observer: Sequence[bool]
    flat: Sequence[bool]
    reads: Sequence[int]
    writes: Sequence[int]
    differs: Sequence[int]
    values: Sequence[Any]
    initial: int


class Fields(NamedTuple):
    """By kind: its shape, and the numbers of its value and its result."""

    shapes: Column
    values: Column
    results: Column


class _Numbered(NamedTuple):
    """The input of a data type's algorithm: the fields, and the tables that decode their numbers."""

    fields: Fields
    functions: Sequence[str]
    numbering: Numbering


class _Listed(list[Call]):
    """The call of each kind, together with its numeric form."""

    numbered: _Numbered


class Calls(NamedTuple):
    """The calls of one key in the order of their invocations.

    `kinds`, `invokes` (line positions), `returns` (line positions or `FOREVER`) and `indices` (into the
    history's operations) are parallel columns. They are lists, or arrays where kernels will take them.

    `invokes` rises, and each call returns after its invocation. Call a precedes call b in real time exactly
    if `returns[a] < invokes[b]`, so a crashed call precedes none.
    """

    key: Any
    kinds: MutableSequence[int]
    invokes: MutableSequence[int]
    returns: MutableSequence[int]
    indices: MutableSequence[int]

    def positions(self, order: Sequence[int]) -> list[int]:
        """Return the invocation positions of the given calls."""
        invokes = self.invokes
        if isinstance(invokes, list):
            return [invokes[call] for call in order]
        return plain(picked(invokes, column(order)))

    def restricted(self, members: Sequence[int], crashed: Container[int] = (), shift: int = 0) -> Calls:
        """Return some calls. The crashed ones lose their return, and `shift` is added to their kind."""
        return Calls(
            self.key,
            [self.kinds[call] + shift * (call in crashed) for call in members],
            [self.invokes[call] for call in members],
            [FOREVER if call in crashed else self.returns[call] for call in members],
            [self.indices[call] for call in members],
        )

    def most_open(self) -> int:
        """Return the greatest number of completed calls that are open at one time."""
        ends: list[int] = []
        most = 0
        for invoked, returned in sorted(zip(self.invokes, self.returns, strict=True)):
            if returned != FOREVER:
                while ends and ends[0] <= invoked:
                    heappop(ends)
                heappush(ends, returned)
                most = max(most, len(ends))
        return most


class Normalised(NamedTuple):
    """A history in columns: the kinds, and the calls of each key in the order in which keys first appear.

    A key whose object falls into parts has an entry for each of them.
    """

    kinds: Kinds
    keys: Sequence[Calls]
    completed: int
    """How many operations completed with an observation."""


def normalise(
    history: History,
    model: Model,
    initial: Any,
    *,
    keyed: bool,
    nil_reads: str = "exact",
    failed_cas: str = "ignored",
    among: Sequence[int] | None = None,
    budget: Budget | None = None,
) -> Normalised:
    """Convert a history to columns; `among` selects operations by ascending index.

    Raises:
        BudgetExceeded: the time ran out while large values were compared.
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    watch = Watch(budget or Budget())
    candidates = counting(len(history)) if among is None else among
    operations, shapes = _select_operations(history, candidates, failed_cas)
    numbering = Numbering(watch)
    values, results = numbering.of_operations(history, operations)
    calls_name_keys = model.keys_within and not keyed
    extra_columns = []
    if model.by_process:
        extra_columns.append(picked(history.process, operations))
    if calls_name_keys:
        extra_columns.append(picked(history.key, operations))

    # Equal rows are one kind. `fields` has the three columns with a row for each kind.
    kind_of, first_of_kind = number_rows(shapes, values, results, *extra_columns)
    fields = Fields._make(picked(column, first_of_kind) for column in (shapes, values, results))
    is_loose = nil_reads == "any"
    is_large = len(operations) >= COLUMNS_MIN_CALLS
    # A data type's own algorithm (`model.fast`) reads the numbers, and so needs few `Call` objects.
    numeric_form = _Numbered(fields, history.functions, numbering) if model.fast and not is_loose else None
    examples = picked(operations, first_of_kind)
    lazy_calls = _Described(history, model, examples, fields.shapes, is_loose, calls_name_keys, numeric_form)

    # `vars`, because a subclass that merely inherits the flag may treat some values specially.
    is_symmetric = vars(type(model)).get("symmetric") and not extra_columns
    if is_symmetric and len(first_of_kind) > MANY_KINDS:
        kinds, observers, parts = _ask_by_pattern(
            lazy_calls, fields, numbering, initial, budget, is_large=is_large
        )
    else:
        kinds, observers, parts = _ask_by_kind(lazy_calls, initial, budget)

    # Make a row for each call, drop the crashed observers, and split the rows by key and part.
    key = history.key if keyed else zeros(len(history))
    size = len(kind_of)
    rows = _Rows(kind_of, filled(size, 0), filled(size, 0), operations, zeros(size), zeros(size))
    count, completed = _fill_rows(
        history.invoke, history.complete, key, fields.shapes, observers, parts, rows
    )
    if count < size:
        rows = _Rows._make(shorter(column, count) for column in rows)
    in_columns = (numeric_form is not None or is_large) and kinds.calls is lazy_calls
    calls_by_key = _by_key(rows, history.keys if keyed else (None,), in_columns=in_columns)
    return Normalised(kinds, calls_by_key, completed)


class _Answers(NamedTuple):
    """What a model says about each kind: its description, whether it only observes, and its part's number."""

    kinds: Kinds
    observers: Column
    parts: Column


def _ask_by_kind(calls: _Described, initial: Any, budget: Budget | None) -> _Answers:
    """Ask the model about every kind."""
    table = calls.table(range(len(calls)), initial, budget)
    kinds = table.build()
    part_numbers = dict[Any, int]()
    parts = column(part_numbers.setdefault(part, len(part_numbers)) for part in table.parts)
    if calls.numbered:
        listed = _Listed(kinds.calls)
        listed.numbered = calls.numbered
        kinds = kinds._replace(calls=listed)
    return _Answers(kinds, column(kinds.observer), parts)


def _ask_by_pattern(
    calls: _Described,
    fields: Fields,
    numbering: Numbering,
    initial: Any,
    budget: Budget | None,
    *,
    is_large: bool,
) -> _Answers:
    """Ask a model that treats all values alike about one kind of each pattern, such as one `write`.

    The answers for the other kinds follow by putting in their values.
    """
    patterns = find_patterns(*fields, numbering)
    examples = calls.table(patterns.firsts, initial, budget).build()
    # Translates the examples' value ids to the history's numbers. `NONE` is -1, so it maps to itself.
    numbers = [*map(numbering.of, examples.values), NONE]
    accesses_of_examples = (
        [numbers[value] for value in access] for access in (examples.reads, examples.writes, examples.differs)
    )
    accesses, accessed = patterns.accesses(
        len(numbering.values), numbers[examples.initial], *accesses_of_examples
    )
    reads, writes, differs = accesses if is_large else map(plain, accesses)
    kinds = Kinds(
        calls=calls,
        observer=patterns.spread(examples.observer),
        flat=patterns.spread(examples.flat),
        reads=reads,
        writes=writes,
        differs=differs,
        values=list(map(numbering.values.__getitem__, accessed)),
        initial=0,
    )
    return _Answers(kinds, picked(column(examples.observer), patterns.of_kind), zeros(len(calls)))


def _select_operations(history: History, among: Iterable[int], failed_cas: str) -> tuple[Column, Column]:
    """Return the operations that didn't fail, or observed something by failing, and their shapes."""
    observed = column(failed_cas == "observed" and name == "cas" for name in history.functions)
    unapplied = zeros(len(history))
    for index in history.unapplied:
        unapplied[index] = 1
    operations = column(among)
    shapes = filled(len(operations), 0)
    count = _drop_fails(history.f, history.status, observed, unapplied, operations, shapes)
    del operations[count:], shapes[count:]
    return operations, shapes


@kernel
def _drop_fails(  # noqa: PLR0917 - a kernel takes positional arguments
    f: Column, status: Column, observed: Column, unapplied: Column, operations: Column, shapes: Column
) -> int:
    """Move the operations that count to the front, fill in their shapes, and return how many there are.

    `observed` says by function whether a failure is an observation, and `unapplied` is 1 for a declined call.
    """
    count = 0
    for index in operations:
        if status[index] == OK:
            outcome = KNOWN if unapplied[index] else KNOWN | APPLIED
        elif status[index] != FAIL:
            outcome = APPLIED
        elif observed[f[index]]:
            outcome = KNOWN
        else:
            continue
        operations[count] = index
        shapes[count] = f[index] * SHAPES + outcome
        count += 1
    return count


@dataclass(eq=False, repr=False)
class _Described(Sequence[Call]):
    """The call of each kind, built on demand from the kind's first operation.

    With `loose`, a read of null is legal in any state. With `named`, each call carries its key.
    """

    history: History
    model: Model
    operations: Column
    shapes: Column
    loose: bool
    named: bool
    numbered: _Numbered | None

    def __len__(self) -> int:
        return len(self.operations)

    @overload
    def __getitem__(self, kind: int) -> Call: ...
    @overload
    def __getitem__(self, kind: slice) -> list[Call]: ...
    def __getitem__(self, kind: int | slice) -> Call | list[Call]:
        if isinstance(kind, slice):
            return [self[number] for number in range(len(self))[kind]]
        history = self.history
        index = self.operations[kind]
        shape = self.shapes[kind]
        known = shape & KNOWN != 0
        # In a tuple, because a key of null is a key too.
        key = (freeze(history.keys[history.key[index]]),) if self.named else None
        call = Call(
            history.functions[shape // SHAPES],
            history.values[index],
            history.results[index] if known else None,
            known,
            shape & APPLIED != 0,
            history.process[index] if self.model.by_process else None,
            key,
        )
        return self.model.loosen(call) if self.loose else call

    def table(self, kinds: Sequence[int], initial: Any, budget: Budget | None) -> KindTable:
        """Ask the model about some kinds."""
        table = KindTable(self.model, initial)
        for kind in Watch(budget or Budget()).over(kinds, "asking the model about the calls"):
            call = self[kind]
            complaint = self.model.complaint(call)
            if complaint is not None:
                place = self.history[self.operations[kind]].place
                hint = _name_fitting_models(self.history, budget)
                raise ModelMismatch(_describe_mismatch(self.model, call, place, complaint, hint))
            table.add(call)
        return table


def arguments_of(kinds: Kinds, chosen: Iterable[int]) -> dict[int, Any]:
    """Return the values with which some kinds were invoked, without building their calls."""
    described = kinds.calls
    if isinstance(described, _Described) and not described.loose:
        values = described.history.values
        operations = described.operations
        return {kind: values[operations[kind]] for kind in chosen}
    return {kind: described[kind].value for kind in chosen}


def numbered(calls: Calls, kinds: Kinds, watch: Watch) -> tuple[Fields, Column, Sequence[str], Numbering]:
    """Return a key in kernel form: the fields, each call's row in them, and the decoding tables."""
    described = kinds.calls
    if isinstance(described, (_Described, _Listed)) and (kept := described.numbered):
        return kept.fields, column(calls.kinds), kept.functions, kept.numbering
    own_calls = list(map(described.__getitem__, watch.over(calls.kinds, "looking up the calls")))
    functions = dict[str, int]()
    numbering = Numbering(watch)
    shapes = column(
        functions.setdefault(call.f, len(functions)) * SHAPES + KNOWN * call.known + APPLIED * call.applied
        for call in own_calls
    )
    numbers = numbering.of_all([call.value for call in own_calls] + [call.result for call in own_calls])
    fields = Fields(shapes, numbers[: len(own_calls)], numbers[len(own_calls) :])
    return fields, column(range(len(own_calls))), list(functions), numbering


class _Rows(NamedTuple):
    """The columns of `Calls` for all keys together, and the key and the part of each call."""

    kinds: Column
    invokes: Column
    returns: Column
    indices: Column
    keys: Column
    parts: Column


def _by_key(rows: _Rows, keys: Sequence[Any], *, in_columns: bool) -> tuple[Calls, ...]:
    """Group the calls by key and part."""
    convert = _as_array if in_columns else plain
    call_columns = rows.kinds, rows.invokes, rows.returns, rows.indices
    has_one_group = rows.keys and not largest(rows.keys, 0) and not largest(rows.parts, 0)
    if has_one_group:
        return (Calls(keys[0], *map(convert, call_columns)),)
    # Sort the rows by group, and then cut each column into one slice for each group.
    groups, first_rows = number_rows(rows.keys, rows.parts)
    order = places_in_order(groups)
    sorted_columns = [convert(picked(column, order)) for column in call_columns]
    sizes = zeros(len(first_rows) + 1)  # after a 0, at which the first slice begins
    _count_groups(groups, sizes)
    slices = list(starmap(slice, pairwise(accumulate(sizes))))
    names = [keys[rows.keys[first]] for first in first_rows]
    return tuple(map(Calls, names, *(map(column.__getitem__, slices) for column in sorted_columns)))


def _as_array(values: Column) -> Column:
    return values if isinstance(values, array) else column(values)


@kernel
def _fill_rows(  # noqa: PLR0917 - a kernel takes positional arguments
    invoke: Column,
    complete: Column,
    key: Column,
    shapes: Column,
    observer: Column,
    parts: Column,
    rows: _Rows,
) -> tuple[int, int]:
    """Fill in the rows, dropping crashed observers; return the counts of remaining and completed calls."""
    count = completed = 0
    for row in range(len(rows.kinds)):
        kind = rows.kinds[row]
        index = rows.indices[row]
        known = shapes[kind] & KNOWN != 0
        if known or not observer[kind]:
            rows.kinds[count] = kind
            rows.indices[count] = index
            rows.invokes[count] = invoke[index]
            rows.returns[count] = complete[index] if known else FOREVER
            rows.keys[count] = key[index]
            rows.parts[count] = parts[kind]
            count += 1
            completed += known
    return count, completed


@kernel
def _count_groups(groups: Column, counts: Column) -> None:
    for group in groups:
        counts[group + 1] += 1


class KindTable:
    """Builds `Kinds`: asks the model once about each distinct call."""

    def __init__(self, model: Model, initial: Any) -> None:
        self.observer: list[bool] = []
        self.parts: list[Hashable] = []
        self._model = model
        self._calls: list[Call] = []
        self._flat: list[bool] = []
        self._reads: list[int] = []
        self._writes: list[int] = []
        self._differs: list[int] = []
        self._values: list[Any] = []
        self._ids: dict[Hashable, int] = {}
        self._initial = self._identify(initial)

    def add(self, call: Call) -> int:
        """Add a distinct call and return its kind."""
        model = self._model
        access = model.access(call)
        self._calls.append(call)
        self.observer.append(model.is_observer(call))
        self.parts.append(model.partition(call))
        reads, writes, differs = access or _NO_ACCESS
        is_differs_unmixed = differs is NOTHING or (reads is NOTHING and writes is NOTHING)
        self._flat.append(access is not None and is_differs_unmixed)
        self._reads.append(NONE if reads is NOTHING else self._identify(reads))
        self._writes.append(NONE if writes is NOTHING else self._identify(writes))
        self._differs.append(NONE if differs is NOTHING else self._identify(differs))
        return len(self._calls) - 1

    def _identify(self, value: Any) -> int:
        frozen = freeze(value)
        identifier = self._ids.get(frozen)
        if identifier is None:
            identifier = self._ids[frozen] = len(self._values)
            self._values.append(value)
        return identifier

    def build(self) -> Kinds:
        """Return the kinds so far; the columns grow with every further call."""
        return Kinds(
            self._calls,
            self.observer,
            self._flat,
            self._reads,
            self._writes,
            self._differs,
            self._values,
            self._initial,
        )


def _name_fitting_models(history: History, budget: Budget | None) -> str:
    from ..models.guess import fitting

    try:
        fits = fitting(history, budget)
    except BudgetExceeded as exceeded:
        return f"{exceeded} was reached before it was clear which models would fit"
    return f"these would fit: {', '.join(fits)}" if fits else "none of the built-in models fits this history"


def _describe_mismatch(model: Model, call: Call, place: str, complaint: str, hint: str) -> str:
    where = f"The operation at {place} doesn't fit the model {model.name}"
    return f"{where}: {show_name(call.f)} {printable(complaint)}; {hint}."
