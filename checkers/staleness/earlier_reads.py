"""Lets each read of a history begin earlier, by moving its invocation back past other entries.

A read that began at time t moves in front of the first entry whose time is t - D or later. Every entry then
gets a new position: its old one, plus the number of reads that now stand before it. For example, with D = 5:

    time   entry               position   new position
       0   invoke write 1             0              0
       2   ok write 1                 1              2
       6   invoke read                2              1
       7   ok read null               3              4

Reads that move to one place keep their order. A certificate uses the new positions, so this numbering is part
of its format.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import accumulate, chain, compress, repeat
from operator import add, sub
from typing import TYPE_CHECKING, Any

from splitbrain.histories.clock import has_real_times
from splitbrain.histories.columns import column, picked, places_in_order
from splitbrain.histories.conventions import is_transaction
from splitbrain.histories.history import LAST, NEVER, NO_TIME, OK, History, Operation

from ..models.base import Call, ModelMismatch, WorkloadModel
from ..models.predicates import ClosedPredicate
from ..models.variants import is_users
from ..values import show_duration

if TYPE_CHECKING:
    from array import array
    from collections.abc import Mapping

    from ..models.base import Model

READS = frozenset({"read", "get", "range", "list"})
"""Besides a model's `observers`, these functions are reads, unless a user's model says that they do more."""
MAX_DISORDER = 0.1
"""The share of the bound by which time stamps may fall from one entry to a later one.

The entries' order counts, so a stamp that is too late lets the reads behind it move further than they should.
"""


class Reads:
    """The reads of a history, and the time at each of its positions."""

    def __init__(self, history: History, model: Model) -> None:
        """Take a history in the form that the model gets.

        Raises:
            ModelMismatch: the model has no reads that change nothing, or the history has no times.
        """
        self.history = history
        self.indices = _reads_of(history, model)
        completed = [status == OK for status in history.status]
        if not has_real_times(history) or NO_TIME in chain(
            history.time, compress(history.end_time, completed)
        ):
            raise ModelMismatch(
                "A bound on staleness needs the time of each request and answer, which the history lacks. "
                "Record `time` in nanoseconds, or leave out --max-staleness."
            )
        if history.log is not None and not history.has_nanoseconds:
            raise ModelMismatch(
                "A bound on staleness needs the unit of the time stamps, which the log doesn't state. Save "
                "the output of --show-reading, give the unit in its table `units`, and pass it as --reading."
            )
        stamps = [NO_TIME] * (1 + max(chain(history.invoke[-1:], history.complete)))
        for positions, times in ((history.invoke, history.time), (history.complete, history.end_time)):
            for position, time in zip(positions, times, strict=True):
                if position != NEVER and time != LAST:
                    stamps[position] = time
        self.clock = list(accumulate(stamps, max))
        """For each position, the latest time up to there."""
        self.disorder = max(
            late - time for late, time in zip(self.clock, stamps, strict=True) if time != NO_TIME
        )

    def require_order(self, bound: int) -> None:
        """Raise `ModelMismatch` if the time stamps are too far out of order to test a bound."""
        if self.disorder > MAX_DISORDER * bound:
            raise ModelMismatch(
                f"The time stamps go back by up to {show_duration(self.disorder)}, which is too much to test "
                f"a bound of {show_duration(bound)}. If they are right, sort the history with --order time."
            )

    def begun_earlier(self, bound: int) -> Loosened:
        """Return the history in which each read begins `bound` nanoseconds earlier."""
        history = self.history
        since = map(sub, picked(history.time, self.indices), repeat(bound))
        anchors = column(map(bisect_left, repeat(self.clock), since))
        arrivals = Counter(anchors)
        moved_before = accumulate(map(arrivals.get, range(len(self.clock)), repeat(0)))
        positions = [*map(add, range(len(self.clock)), moved_before), NEVER]  # so NEVER, or -1, stays
        invoke = column(map(positions.__getitem__, history.invoke))
        for rank, read in enumerate(places_in_order(anchors)):
            invoke[self.indices[read]] = anchors[read] + rank
        complete = column(map(positions.__getitem__, history.complete))
        return _reordered(history, Moves(history, invoke, complete))


class Moves:
    """The new positions of each operation of a history, by its index there."""

    def __init__(self, history: History, invoke: array[int], complete: array[int]) -> None:
        self.history = history
        self.invoke = invoke
        self.complete = complete

    @cached_property
    def origins(self) -> Mapping[int, int]:
        """The position in the original history, by the new one."""
        history = self.history
        return dict(zip(self.invoke + self.complete, history.invoke + history.complete, strict=True))


@dataclass(frozen=True, eq=False)
class Loosened(History):
    """A history whose reads begin earlier. Messages still name each operation by its place in the file."""

    moves: Moves = field(kw_only=True, repr=False)

    def _build(self, index: int) -> Operation:
        operation = super()._build(index)
        original = self.moves.history
        recorded = original[bisect_left(original.invoke, self.moves.origins[operation.invoke])]
        return replace(operation, moved_from=recorded)


def _reordered(history: History, moves: Moves) -> Loosened:
    order = places_in_order(moves.invoke)
    new_index = places_in_order(order)
    columns: dict[str, Any] = {
        name: picked(getattr(history, name), order)
        for name in ("process", "f", "key", "status", "time", "end_time")
    }
    return Loosened(
        history.source,
        **columns,
        invoke=picked(moves.invoke, order),
        complete=picked(moves.complete, order),
        values=list(map(history.values.__getitem__, order)),
        results=list(map(history.results.__getitem__, order)),
        unapplied=frozenset(new_index[index] for index in history.unapplied),
        final=frozenset(new_index[index] for index in history.final),
        errors={new_index[index]: error for index, error in history.errors.items()},
        versions={new_index[index]: versions for index, versions in history.versions.items()},
        functions=history.functions,
        keys=history.keys,
        clients=history.clients,
        moves=moves,
    )


def require_reads(model: Model) -> None:
    """Raise `ModelMismatch` unless some function of the model is a read that changes nothing."""
    if isinstance(model, WorkloadModel | ClosedPredicate):
        why = "is not checked by a search for a linearization"
    elif not (model.observers or READS.union(["txn"]).intersection(model.functions or READS)):
        why = "has no read that leaves the data unchanged"
    else:
        return
    raise ModelMismatch(
        f"The model {model.name} {why}, so a bound on staleness doesn't apply. Leave out --max-staleness, or "
        "name another model."
    )


def _reads_of(history: History, model: Model) -> array[int]:
    """Return the indices of the completed reads. A compare-and-set is none, even if it changed nothing."""
    require_reads(model)
    functions = history.functions
    # A built-in model may learn its initial state from a read, and still the data stays as it was.
    is_certain = [name in model.observers or (name in READS and not is_users(model)) for name in functions]
    is_possible = [name in READS or name == "txn" for name in functions]

    def only_observes(index: int) -> bool:
        call = Call(functions[history.f[index]], history.values[index], history.results[index])
        is_mixed = call.f == "txn" and not is_transaction(call.value)  # as etcd's, which compares
        return not is_mixed and not model.complaint(call) and model.is_observer(call)

    return column(
        index
        for index, (f, status) in enumerate(zip(history.f, history.status, strict=True))
        if status == OK and (is_certain[f] or (is_possible[f] and only_observes(index)))
    )
