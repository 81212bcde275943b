"""Finds the kinds of a history's calls (`calls.py`), and asks the model about each kind once.

`find_kinds` describes each operation by three numbers, its fields: the shape (function and outcome), the
value and the result. Equal values get equal numbers (`numbering.py`), so equal rows are one kind:

    operation   shape      value  result  kind
    write 1     write, ok  #1     #1      0        #1 is the number of the value 1
    read -> 1   read, ok   #null  #1      1
    read -> 1   read, ok   #null  #1      1

If the model looks at the process or the key, that is a further column. An imported history may reuse a
process after a crash. The two then share only the name, which is what identifies a lock's holder.

`ask_model` then asks which kinds only observe, to which part of the object each belongs, and how it accesses
a register. A model takes `Call` objects, and a million of those are slow to build. So there are two
shortcuts, which change no verdict:

- `LazyCalls` builds the `Call` of a kind only when somebody asks for it. A model that treats all values
  alike is asked about one kind of each pattern (`patterns.py`), so that most calls are never built.
- Some algorithms, such as that of queues, need only the numbers. These are kept on `Kinds.calls` as its
  `numeric_form`, where `numbered` finds them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple, overload

from splitbrain.histories.columns import (
    column,
    number_rows,
    picked,
    plain,
    zeros,
)
from splitbrain.histories.errors import printable

from ..budget import Budget, BudgetExceeded, Watch
from ..models import Call, Model, ModelMismatch
from ..values import freeze, show_name
from .calls import NONE
from .numbering import Numbering

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

from .calls import Calls, Kinds, KindTable

MANY_KINDS = 100
"""With more kinds than this, a symmetric model is queried once per pattern (`patterns.py`)."""

APPLIED, KNOWN, SHAPES = 1, 2, 4
"""The shape of a call is its function's number times `SHAPES`, plus these bits.

`KNOWN` says that it returned, and `APPLIED` that it was not declined, as a cas may be. So a call of function
1 has the shape 7 if it succeeded, 6 if it was declined, and 5 if it crashed.
"""


class Fields(NamedTuple):
    """Three integer columns that describe each distinct call of a history.

    `shapes` encodes its function and outcome. `values` and `results` have the numbers of its value and its
    result.
    """

    shapes: Column
    values: Column
    results: Column


class _NumericForm(NamedTuple):
    """The distinct calls of a history as integer columns, with the tables that decode the numbers.

    The fast algorithms for some data types work on this form.
    """

    fields: Fields
    functions: Sequence[str]
    numbering: Numbering


class _ListedCalls(list[Call]):
    """A list of a history's distinct calls that also carries them as integer columns, for `numbered`."""

    numeric_form: _NumericForm


@dataclass(eq=False, repr=False)
class LazyCalls(Sequence[Call]):
    """The call of each kind, built on demand from the kind's first operation.

    `operations` has the index of that operation for each kind, and `shapes` its shape. With `is_loose`, a
    read of null is legal in any state. With `names_keys`, each call carries its key.
    """

    history: History
    model: Model
    operations: Column
    shapes: Column
    is_loose: bool
    names_keys: bool
    numeric_form: _NumericForm | None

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
        key = (freeze(history.keys[history.key[index]]),) if self.names_keys else None
        call = Call(
            history.functions[shape // SHAPES],
            history.values[index],
            history.results[index] if known else None,
            known,
            shape & APPLIED != 0,
            history.process[index] if self.model.by_process else None,
            key,
        )
        return self.model.loosen(call) if self.is_loose else call

    def table(self, kinds: Sequence[int], initial: Any, budget: Budget | None) -> KindTable:
        """Return a table of what the model says about each of the distinct calls in `kinds`.

        Raises `ModelMismatch` if the model finds one of them malformed.
        """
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


class FoundKinds(NamedTuple):
    """A history's operations, grouped into kinds of identical calls, before the model is asked about them."""

    of_operation: Column
    """The kind of each operation."""
    calls: LazyCalls
    fields: Fields
    numbering: Numbering
    differ_only_in_fields: bool
    """False if the process or the key tells kinds apart, too."""


def find_kinds(
    history: History,
    model: Model,
    operations: Column,
    shapes: Column,
    *,
    keyed: bool,
    nil_reads: str,
    budget: Budget | None,
) -> FoundKinds:
    """Group operations into kinds, so that all operations of one kind look the same to the model.

    `shapes` has a number for each operation that encodes its function and outcome.
    """
    numbering = Numbering(Watch(budget or Budget()))
    values, results = numbering.of_operations(history, operations)
    names_keys = model.keys_within and not keyed  # then one object holds all keys
    extra_columns = []
    if model.by_process:
        extra_columns.append(picked(history.process, operations))
    if names_keys:
        extra_columns.append(picked(history.key, operations))

    # The first operation of each kind stands for the others.
    kind_of, first_of_kind = number_rows(shapes, values, results, *extra_columns)
    fields = Fields._make(picked(field, first_of_kind) for field in (shapes, values, results))
    examples = picked(operations, first_of_kind)
    is_loose = nil_reads == "any"
    # A loosened call no longer agrees with its numbers.
    keeps_numbers = model.fast and not is_loose
    numeric_form = _NumericForm(fields, history.functions, numbering) if keeps_numbers else None
    calls = LazyCalls(history, model, examples, fields.shapes, is_loose, names_keys, numeric_form)
    return FoundKinds(kind_of, calls, fields, numbering, differ_only_in_fields=not extra_columns)


class ModelAnswers(NamedTuple):
    """What a model says about each distinct call of a history.

    `observers` tells which calls never change the state, and `parts` which part of the object each one
    touches.
    """

    kinds: Kinds
    observers: Column
    parts: Column


def ask_model(found: FoundKinds, initial: Any, budget: Budget | None, *, is_large: bool) -> ModelAnswers:
    """Ask the model to describe each distinct call of a history, such as which value it reads or writes.

    If there are many, and the model treats all values alike, it is asked about only a few examples. With
    `is_large`, the answers that are derived from those are kept in arrays instead of lists.
    """
    # `vars`, because a subclass that merely inherits the flag may treat some values specially.
    is_symmetric = vars(type(found.calls.model)).get("symmetric")
    if is_symmetric and found.differ_only_in_fields and len(found.calls) > MANY_KINDS:
        return _ask_by_pattern(found, initial, budget, is_large=is_large)
    return _ask_by_kind(found.calls, initial, budget)


def _ask_by_kind(calls: LazyCalls, initial: Any, budget: Budget | None) -> ModelAnswers:
    """Ask the model to describe each distinct call of a history, one by one."""
    table = calls.table(range(len(calls)), initial, budget)
    kinds = table.build()
    part_numbers = dict[Any, int]()
    parts = column(part_numbers.setdefault(part, len(part_numbers)) for part in table.parts)
    if calls.numeric_form:
        listed = _ListedCalls(kinds.calls)
        listed.numeric_form = calls.numeric_form
        kinds = kinds._replace(calls=listed)
    return ModelAnswers(kinds, column(kinds.observer), parts)


def _ask_by_pattern(
    found: FoundKinds, initial: Any, budget: Budget | None, *, is_large: bool
) -> ModelAnswers:
    """Ask a model that treats all values alike about one kind of each pattern, such as one `write`.

    The answers for the other kinds follow by putting in their values. On the way, a value has three numbers:

    1. its id in `examples`, which knows only the values of the kinds that were asked about;
    2. its number in the history's `numbering`, by which the patterns find it among a kind's operands;
    3. its id in the result. Only accessed values get one, in order of first access, and the initial one is 0.

    The object is not split into parts here: all kinds belong to part 0.
    """
    from .patterns import find_patterns  # a short history doesn't need it

    calls = found.calls
    numbering = found.numbering
    patterns = find_patterns(*found.fields, numbering)
    examples = calls.table(patterns.firsts, initial, budget).build()
    # Translates the examples' value ids to the history's numbers. `NONE` is -1, so it maps to itself.
    numbers = [*map(numbering.of, examples.values), NONE]
    accesses_of_examples = (
        [numbers[value] for value in access] for access in (examples.reads, examples.writes, examples.differs)
    )
    # `number_of_id` leads back from the result's ids to the history's numbers.
    accesses, number_of_id = patterns.accesses(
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
        values=list(map(numbering.values.__getitem__, number_of_id)),
        initial=0,
    )
    return ModelAnswers(kinds, picked(column(examples.observer), patterns.of_kind), zeros(len(calls)))


def arguments_of(kinds: Kinds, chosen: Iterable[int]) -> dict[int, Any]:
    """Return the argument of each `chosen` kind of call, without building `Call` objects if possible."""
    described = kinds.calls
    if isinstance(described, LazyCalls) and not described.is_loose:
        values = described.history.values
        operations = described.operations
        return {kind: values[operations[kind]] for kind in chosen}
    return {kind: described[kind].value for kind in chosen}


def numbered(calls: Calls, kinds: Kinds, watch: Watch) -> tuple[Fields, Column, Sequence[str], Numbering]:
    """Return a key's calls as integers, for the compiled algorithms.

    The result has the columns that describe the distinct calls, each call's row in those columns, the names
    of the functions, and the `Numbering` of the values.
    """
    described = kinds.calls
    if isinstance(described, (LazyCalls, _ListedCalls)) and (kept := described.numeric_form):
        return kept.fields, column(calls.kinds), kept.functions, kept.numbering
    # No numbers were kept, as in a history that is still growing. So each call gets a row of its own.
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
