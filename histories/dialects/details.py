"""What a log says about its operations beyond their values: unread fields, and whole requests and answers.

Few checks look at them, so they stay in the table until one does.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from ..coded import NOWHERE, Coded, places_from, together
from ..columns import column, filled, joined, number_rows, picked, places_in_order, put
from ..history import OK
from ..on_demand import OnDemand
from ..unread import Field, Written
from .calls import BEGINS, ENDS, INTERRUPTS, STRAYS
from .layouts import whole_objects
from .records import FLAG_WORDS
from .timeline import GIVEN_UP

if TYPE_CHECKING:
    from array import array
    from collections.abc import Mapping

    from ..history import Draft
    from .drafting import Drafted, Entries
    from .layouts import Layout
    from .records import Table
    from .timeline import Timeline


class Origins:
    """By the index of each operation: its process, and its two records, each of which may be `NOWHERE`."""

    def __init__(self, timeline: Timeline, drafted: Drafted) -> None:
        self.process = drafted.builder.draft.process
        self.requests = filled(len(self.process), NOWHERE)
        self.answers = filled(len(self.process), NOWHERE)
        for records, kinds in ((self.requests, (BEGINS, INTERRUPTS)), (self.answers, (ENDS, STRAYS))):
            positions = drafted.of_clients(timeline.pairs.places_of(*kinds))
            put(records, picked(drafted.indices, positions), picked(timeline.rows.numbers, positions), 0)
        for position, doubt in timeline.doubts.items():
            if doubt == GIVEN_UP:
                self.answers[drafted.indices[position]] = NOWHERE

    def by_process(self) -> dict[int, Sequence[list[int]]]:
        """Return the numbers of the records of each operation, in the order of a process's invocations."""
        begun = places_from(self.requests, 0)
        processes = picked(self.process, begun)
        codes, firsts = number_rows(processes)
        groups = Coded(codes, picked(processes, firsts), is_compact=True).groups()
        return {process: _RecordsOf(self, picked(begun, places)) for process, places in groups}


class _RecordsOf(Sequence[list[int]]):
    """The records of some operations. A witness asks for only a few."""

    def __init__(self, origins: Origins, indices: array[int]) -> None:
        self._origins = origins
        self._indices = indices

    def __len__(self) -> int:
        return len(self._indices)

    def __getitem__(self, place: Any) -> Any:
        index = self._indices[place]
        request, answer = self._origins.requests[index], self._origins.answers[index]
        return [request] if answer in (request, NOWHERE) else [request, answer]


class UnreadFields:
    """The fields without a role in the records of each operation."""

    def __init__(
        self,
        table: Table,
        functions: Coded[str],
        layouts: Mapping[str, Layout],
        sides: Mapping[str, array[int]],
    ) -> None:
        """`sides` has the record of each operation's "request", if that has one, and of its "entry"."""
        self._table = table
        self._functions = functions
        self._layouts = layouts
        self._sides = sides

    def __call__(self, index: int) -> dict[Field, Any]:
        unread = {}
        for side, records in self._sides.items():
            if (number := records[index]) != NOWHERE:
                layout = self._layouts[self._functions[number]]
                for field in layout.unread:
                    value = _kept(layout, field, self._table.column(field.name)[number])
                    if value is not None:
                        unread[
                            Field("request", field.name)
                            if (field.part, side) == ("entry", "request")
                            else field
                        ] = value
        return unread

    def by_index(self, draft: Draft) -> Mapping[int, Mapping[Field, Any]]:
        """Return them for the operations that have any, in the order of the first entry that has one."""
        total = len(draft.f)
        kinds = [self._kinds(records) for records in self._sides.values()]
        first_at = filled(total, NOWHERE)
        for own, positions in zip(reversed(kinds), (draft.complete, draft.invoke), strict=False):
            having = own.where(bool)
            put(first_at, having, picked(positions, having), 0)
        indices = places_from(first_at, 0)
        indices = picked(indices, places_in_order(picked(first_at, indices)))
        return (
            OnDemand(total, indices, indices, self, picked(together(*kinds).codes, indices))
            if indices
            else {}
        )

    def _kinds(self, records: array[int]) -> Coded[Any]:
        """Return for each record which unread fields it has, and which of those are not empty."""
        known = places_from(records, 0)
        parts = []
        for function, places in self._functions.at(picked(records, known)).groups():
            layout = self._layouts[function]
            if layout.unread:
                indices = picked(known, places)
                cells = (
                    (field, self._table.column(field.name).at(picked(records, indices)))
                    for field in layout.unread
                )
                kinds = together(*(own.classify(partial(_kind, layout, field)) for field, own in cells))
                parts.append((indices, kinds.map(lambda row: tuple(filter(None, row)))))
        return Coded.merged(len(records), parts)


def _kept(layout: Layout, field: Field, value: Any) -> Any:
    """Return the value of an unread field, or None if it says nothing."""
    if (not value and field.name in layout.shared) or (type(value) is dict and field.name in layout.opened):
        return None
    flag = FLAG_WORDS.get(value.lower()) if type(value) is str else None
    return value if flag is None else flag == "true"


def _kind(layout: Layout, field: Field, value: Any) -> tuple[Field, bool] | None:
    kept = _kept(layout, field, value)
    return None if kept is None else (field, bool(kept))


class Wholes:
    """The requests and answers that are objects with more than a value, which a user's own model gets."""

    def __init__(
        self, table: Table, origins: Origins, drafted: Drafted, completions: Sequence[Entries]
    ) -> None:
        positions = joined(each.positions for each in completions if each.is_answered)
        answered = picked(drafted.indices, drafted.of_clients(positions))
        answers = filled(len(origins.answers), NOWHERE)
        put(answers, answered, picked(origins.answers, answered), 0)
        self._table = table
        self._sides = list(zip(whole_objects(table), (origins.requests, answers), strict=True))
        self._adapted: tuple[Sequence[Any], Sequence[Any], Sequence[int]] = ((), (), ())
        self._written: Mapping[int, Written] = {}

    def keep(self, draft: Draft) -> None:
        """Put them into `written` of a draft whose values have been adapted to the built-in models."""
        having = [column(draft.written)]
        for path, records in self._sides:
            if path is not None:
                known = places_from(records, 0)
                having.append(
                    picked(known, self._table.are_objects(path).at(picked(records, known)).where(bool))
                )
        if any(having[1:]):
            every = joined(having)
            indices = picked(every, number_rows(every)[1])
            self._adapted = (draft.values, draft.results, draft.status)
            self._written = draft.written
            draft.written = OnDemand(len(draft.f), indices, indices, self)

    def __call__(self, index: int) -> Written:
        original = self._written.get(index) or Written(*(cells[index] for cells in self._adapted))
        request, answer = (
            None if path is None or records[index] == NOWHERE else self._table.column(path)[records[index]]
            for path, records in self._sides
        )
        if isinstance(request, dict):
            original = original._replace(value=request)
        return original._replace(result=answer, status=OK) if isinstance(answer, dict) else original
