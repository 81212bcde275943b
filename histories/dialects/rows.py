"""`Rows`: the records of a log that are operations or events, with their values by our names.

The other records are skipped here, with a remark, or asked about if they may be pieces of operations.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Any

from ..answers import TRANSFER
from ..builder import NEMESIS
from ..coded import Coded, combined, is_given, together
from ..columns import column, counting, picked
from ..errors import HOW_TO_CONVERT, Caveat
from ..readers.clients import Clients
from ..readers.left_out import SKIP_OPTION, listed_lines, question
from ..readers.spellings import Group, settle_spellings
from . import vocabulary
from .guess_frame import functions_of
from .outcomes import ANSWERED, Outcomes
from .reading import SKIP
from .records import word_of
from .vocabulary import MESSAGE

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from ..columns import Column
    from .layouts import Layout
    from .outcomes import StatedMeaning
    from .reading import Reading
    from .records import Table

KEPT, FAULT, SKIPPED_AS_TOLD, SKIPPED, WITHOUT_CLIENT = range(5)
"""What becomes of a record."""
NAMES = ("process", "key", "value", "expected", "result")


@dataclass(frozen=True)
class Rows:
    """Events or whole operations, as columns. A value that a row lacks is None."""

    table: Table
    numbers: array[int]
    """The record from which each row was made."""
    function: Coded[str]
    outcome: Coded[StatedMeaning]
    process: Coded[Any]
    key: Coded[Any]
    value: Coded[Any]
    expected: Coded[Any]
    result: Coded[Any]

    def __len__(self) -> int:
        return len(self.numbers)

    def at(self, places: Column) -> Rows:
        columns = (getattr(self, name).at(places) for name in ("function", "outcome", *NAMES))
        return Rows(self.table, picked(self.numbers, places), *columns)

    def field(self, path: str) -> Coded[Any]:
        return self.table.column(path).at(self.numbers)

    def same(self, value: Any) -> Coded[Any]:
        return Coded.same(value, len(self))

    def line(self, place: int) -> int:
        return self.table.lines[self.numbers[place]]


class RowMaker:
    """Makes the rows of one log. Afterwards it has the `remarks` on them, and the names of the `clients`."""

    def __init__(
        self, table: Table, reading: Reading, layout: Callable[[str], Layout], *, skips_unclear: bool
    ) -> None:
        self._table = table
        self._reading = reading
        self._layout = layout
        self._skips_unclear = skips_unclear
        self._is_whole = not reading.fields("event")
        self._outcomes = Outcomes(table, reading)
        self._clients = table.first_of(reading.fields("client"))
        self._kept: set[str] = set()
        """The functions of the rows that are no faults."""
        self.functions = functions_of(table, reading)
        """The function of each record."""
        self.clients = Clients()
        self.remarks: list[str] = []

    def rows(self) -> Rows:
        """Return the rows. Raises `HistoryError` for a record that doesn't fit the reading."""
        table = self._table
        named = self.functions
        functions = self._with_implied_functions(named)
        outcomes = self._outcomes.of_all(functions)
        fates = combined(self._fate, named, functions, outcomes, *self._circumstances())
        if lacking := fates.where(WITHOUT_CLIENT.__eq__):
            field = self._reading.fields("client")[0]
            raise table.error(
                lacking[0], f"the entry has no {field}, which names the client. {HOW_TO_CONVERT}"
            )
        if FAULT in fates.distinct():
            steps = table.first_of(self._reading.fields("function"))
            functions = combined(_name_of_step, fates, functions, steps)
            outcomes = self._outcomes.of_all(functions)
        self.functions = functions
        numbers = fates.where((KEPT, FAULT).__contains__)
        nothing = [Coded.same(None, len(numbers))] * (len(NAMES) - 1)
        rows = Rows(
            table, numbers, functions.at(numbers), outcomes.at(numbers), self._clients.at(numbers), *nothing
        )
        rows, remarks = self._with_values(rows, fates.at(numbers))
        if len(numbers) < len(table):
            self.remarks += self._remarks_on_skipped(fates)
        self.remarks += remarks
        return replace(rows, process=self.clients.numbered(rows.process, rows.function))

    def _circumstances(self) -> tuple[Coded[str | None], Coded[bool]]:
        """Return for each record whether its client is None or the nemesis, and whether it has an event."""
        clients = self._clients.classify(lambda client: client if client in (None, NEMESIS) else "")
        return clients, self._table.first_of(self._reading.fields("event")).classify(is_given)

    def _fate(
        self, named: str, function: str, outcome: StatedMeaning, client: str | None, has_event: object
    ) -> int:
        if client == NEMESIS and not self._is_whole and not vocabulary.kind_of(function):
            return FAULT
        if SKIP in (function, outcome[0]):
            return SKIPPED_AS_TOLD
        if not (named if self._is_whole else has_event):
            return SKIPPED
        return WITHOUT_CLIENT if client is None and not self._is_whole else KEPT

    def _with_implied_functions(self, named: Coded[str]) -> Coded[str]:
        """Give a record that names no function that of its client's latest invocation."""
        names_both = bool(self._reading.fields("function-event"))

        def is_bare(function: str) -> bool:  # such as "gave_up"
            return names_both and function != SKIP and not vocabulary.kind_of(function)

        if all(function and not is_bare(function) for function in named.distinct()):
            return named
        situations = together(named, *self._circumstances(), *self._outcomes.words)

        @cache
        def implied(situation: int, invoked: str | None) -> tuple[str, bool]:
            own, client, has_event, *words = situations.values[situation]
            borrows = not own or (is_bare(own) and self._outcomes.stated(own, *words)[0][0] != "invoke")
            function = invoked if borrows and invoked is not None else own
            outcome = self._outcomes.stated(function, *words)[0]
            return function, outcome[0] == "invoke" and self._fate(
                own, function, outcome, client, has_event
            ) == KEPT

        latest: dict[int, str] = {}
        functions = []
        for client, situation in zip(self._clients.classify(word_of).codes, situations.codes, strict=True):
            function, is_invocation = implied(situation, latest.get(client))
            functions.append(function)
            if is_invocation:
                latest[client] = function
        return Coded.of(functions)

    def _with_values(self, rows: Rows, fates: Coded[int]) -> tuple[Rows, list[str]]:
        """Return the rows with their values, and the remarks on how those were spelled."""
        meanings = rows.outcome.classify(lambda outcome: outcome[0])
        parts = []
        for (fate, function, meaning), places in together(fates, rows.function, meanings).groups():
            if fate == KEPT:
                numbers = picked(rows.numbers, places)
                values = self._values(numbers, self._layout(function).fields, meaning)
                parts.append(Group(places, function, meaning in ANSWERED, values))
        self._kept = {part.function for part in parts}
        remarks = list(settle_spellings(parts))
        columns: dict[str, Any] = {}
        for name in NAMES:
            having = [(part.places, part.cells[name][0]) for part in parts if name in part.cells]
            if having:
                others = [(counting(len(rows)), rows.process)] if name == "process" else []
                columns[name] = Coded.merged(len(rows), [*others, *having])
        return replace(rows, **columns), remarks

    def _values(
        self, numbers: Column, roles: Mapping[str, Sequence[str]], meaning: str
    ) -> dict[str, tuple[Coded[Any], Coded[str | None]]]:
        """Return the values of some records with one function and outcome, each with its spellings."""
        table = self._table

        def cells(paths: Sequence[str], rule: Callable[..., Any]) -> tuple[Coded[Any], Coded[str | None]]:
            columns = [table.column(path).at(numbers) for path in paths]
            if len(paths) == 1:
                return columns[0], table.spellings(paths[0]).at(numbers)
            nothing: Coded[Any] = Coded.same(None, len(numbers))
            return combined(rule, *columns) if paths else nothing, nothing

        found = {}
        if len(roles["client"]) == 1 and str in table.spellings(roles["client"][0]).kinds:
            found["process"] = cells(roles["client"], _first)
        if roles["key"]:
            found["key"] = cells(roles["key"], _key)
        if self._is_whole or meaning == "invoke":
            found["value"] = cells(roles["argument"], lambda *values: _argument(roles["argument"], values))
            if any(roles[role] for role in TRANSFER):
                paths = _parts_of_transfer(roles)
                parts = together(*(table.column(path).at(numbers) for path in paths.values()))
                transfers = parts.map(lambda values: dict(zip(paths, values, strict=True)))
                found["value"] = (transfers, Coded.same(None, len(numbers)))
            if roles["expected"]:
                found["expected"] = cells(roles["expected"], lambda first, *_: first)
        if meaning != "invoke":
            found["result"] = cells(roles["previous"] or roles["total"] or roles["result"], _first)
        return found

    def _remarks_on_skipped(self, fates: Coded[int]) -> Iterator[str]:
        table = self._table
        unclear = self._unclear(fates)
        if unclear and not self._skips_unclear:
            lacking = self._reading.fields("function" if self._is_whole else "event")[0]
            doubt = f"has fields of the log's operations, but no {lacking}"
            lines = self._lines(each for each in unclear if table.source(each) == table.source(unclear[0]))
            raise table.error(unclear[0], question(doubt, lines))
        if unclear:
            yield Caveat(f"{self._were_skipped(unclear)}, as {SKIP_OPTION} says")
        skipped = column(sorted({*fates.where((SKIPPED, SKIPPED_AS_TOLD).__contains__)} - {*unclear}))
        if not skipped:
            return
        if self._is_whole and all(client == NEMESIS for client in self._clients.at(skipped).distinct()):
            yield Caveat(
                f"{self._were_skipped(skipped)}: the faults of a nemesis are read only from a log that has "
                "separate lines for invocations and completions"
            )
        else:
            reason = "they are not operations" if skipped[1:] else "it is not an operation"
            yield Caveat(f"{self._were_skipped(skipped)} because {reason}")

    def _unclear(self, fates: Coded[int]) -> list[int]:
        """Return the records that name no function or event, but may be pieces of operations.

        Such a record has a field with a role, other than the time of its line. Or else nothing shows that it
        is the logger's own: it has no message, and no field that operations lack, but for a torn first one.
        """
        table = self._table
        roles = ("client", "function", "event", "key", "argument", "expected", "result", "start", "end")
        telling = {path for each in self._kept for role in roles for path in self._layout(each).fields[role]}
        unmeant = fates.where(SKIPPED.__eq__)
        if not telling or not unmeant:
            return []
        own = {path for paths in table.layouts.at(fates.where(KEPT.__eq__)).distinct() for path in paths}

        def is_unclear(paths: tuple[str, ...], client: Any, *has_role: bool) -> bool:
            is_piece = len(paths) > 1 and own.issuperset(paths[1:]) and not any(map(MESSAGE.fits, paths))
            return client != NEMESIS and (any(has_role) or is_piece)

        given = (table.column(path).at(unmeant).classify(is_given) for path in telling)
        found = combined(is_unclear, table.layouts.at(unmeant), self._clients.at(unmeant), *given)
        return list(picked(unmeant, found.where(bool)))

    def _lines(self, records: Iterable[int]) -> list[int]:
        return sorted(set(map(self._table.lines.__getitem__, records)))

    def _were_skipped(self, records: Sequence[int]) -> str:
        lines = self._lines(records)
        if len(records) == 1:
            return f"line {lines[0]} was skipped"
        return (
            f"{len(records):,} entries, in line{'s' * (len(lines) > 1)} {listed_lines(lines)}, were skipped"
        )


def _name_of_step(fate: int, function: str, written: Any) -> str:
    """Return the function of a record. A fault keeps its name, although it is no operation."""
    return word_of(written) if fate == FAULT and function == SKIP else function


def _first(*values: Any) -> Any:
    return next(filter(is_given, values), None)


def _key(*parts: Any) -> list[Any] | None:
    return list(parts) if any(map(is_given, parts)) else None


def _argument(paths: Sequence[str], values: Sequence[Any]) -> Any:
    """Return the only one of some fields that has a value, or else an object of those that have."""
    given = {path: value for path, value in zip(paths, values, strict=True) if value is not None}
    if len(given) > 1:
        return {vocabulary.last_name(path).lower(): value for path, value in given.items()}
    return _first(*values)


def _parts_of_transfer(roles: Mapping[str, Sequence[str]]) -> dict[str, str]:
    """Return the field of each part of a transfer, some of which the user has named.

    The other parts have their usual names. An argument with any other name is the amount.
    """
    names = {path: vocabulary.last_name(path).lower() for path in roles["argument"]}
    paths = {name if name in TRANSFER else "amount": path for path, name in names.items()}
    paths |= {role: roles[role][0] for role in TRANSFER if roles[role]}
    return {role: paths[role] for role in TRANSFER if role in paths}
