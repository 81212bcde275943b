"""Translates entries whose fields have other names than ours, such as `client` or `ClientId` for `process`.

An entry is an event (an invocation or a completion) or a whole operation (`whole_operations.py`). `fields.py`
finds out which field means what, and `nested.py` lifts those of an `Input` or `Output` object.

All entries of a file are collected before any is interpreted, so that no decision depends on their order.
"""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any

from ..answers import FOUND
from ..builder import show
from ..conventions import NEW, OLD, compared
from ..errors import Doubt, HistoryError, NoHistoryError, TornHistoryError
from ..keys import whole
from ..unread import Field
from .clients import Clients
from .fields import Fields
from .names import ALIASES, FLAGS, OF_OURS, OF_TYPES, PUTS, Names
from .nested import Flat, flattened, plain
from .rows import Row
from .source import Entry
from .spellings import Spelled, settle_spellings
from .times import Times, is_infinite, other_end
from .whole_operations import NUMBER, WholeOperations

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ..history import History

OF_OPERATIONS = ("process", "type", "f", "key", "value", "result", "start", "end")
FLAG_WORDS = {"true": True, "t": True, "yes": True, "false": False, "f": False, "no": False}
OF_ANSWERS = ("type", "result", "error", "unknown", *FLAGS)


class Translator:
    """Translates the foreign entries of one history into native entries."""

    def __init__(self, names: Names) -> None:
        self.names = names
        self.whole = False
        """Whether there were whole operations, so that the order is that of time."""
        self.remarks: list[str] = []
        self._source = ""
        self._by_line = False
        self._clients = Clients()
        self._times = Times()

    def translate(self, source: str, entries: Iterable[Entry], *, is_log: bool = False) -> Iterator[Entry]:
        """Yield native entries for those of a file. In a log, other objects are skipped."""
        self._source = source
        rows: list[Row] = []
        torn = None
        try:
            for row in self._rows(entries, is_log=is_log):
                rows.append(row)  # noqa: PERF402 - the rows before a torn line count
        except TornHistoryError as error:
            torn = error
        self._settle_objects(rows)
        self.remarks += settle_spellings(rows)
        self._clients.number(rows)
        self._by_line = len({row.line for row in rows}) == len(rows)
        yield from (self._event(row) for row in rows if "start" not in row.fields)
        if rows := [row for row in rows if "start" in row.fields]:
            self.whole = True
            operations = WholeOperations(rows, self.names, self._times)
            yield from operations.entries()
            self.remarks += operations.remarks()
        if torn is not None:
            raise torn

    def finish(self, history: History) -> History:
        """Return the history with remarks and client names, and with time stamps in place of indices."""
        history = self._times.in_order(history)
        notes = (*history.notes, *self.remarks)
        return replace(history, notes=notes, clients=self._clients.names, by_line=self._by_line)

    def _rows(self, entries: Iterable[Entry], *, is_log: bool) -> Iterator[Row]:
        fields = Fields(self._source, self.names)
        skipped: list[tuple[NoHistoryError, set[str]]] = []
        meaningful: set[str] = set()
        unended, has_end = None, False
        # The mapped names of a request's fields are not lifted: the answer may have the same ones.
        mapped = [plain(name) for own, name in self.names.fields.items() if own in OF_ANSWERS]
        lifted = {"error", "err", *OF_OURS, "unknown", *ALIASES["unknown"], *mapped} - {"value"}
        for line, entry in entries:
            flat = flattened(entry, lifted)
            told = flat.fields
            try:
                names = fields.of(line, told)
            except NoHistoryError as error:
                if not is_log:
                    raise
                skipped.append((error, set(told)))
                continue
            meaningful.update(names[own] for own in OF_OPERATIONS if own in names)
            row = self._row(line, flat, names, entry.spellings if isinstance(entry, Spelled) else {})
            if "start" in row.fields:
                unended, has_end = (line, told), has_end or "end" in row.fields
            yield row
        if skipped and not meaningful:
            raise skipped[0][0]
        if skipped:
            self.remarks.append(_remark_on_skipped(skipped, meaningful))
        fields.refuse_unseen()
        if unended and not has_end:
            line, told = unended
            raise self._error(
                line, f"no operation has an end time; the fields are {', '.join(told)}: use --map end=FIELD"
            )

    def _row(self, line: int, flat: Flat, names: Mapping[str, str], texts: Mapping[str, str]) -> Row:
        told = flat.fields
        ours = {name: told[name] for name in OF_OURS if told.get(name) is not None}
        ours.update({own: told[name] for own, name in names.items() if name in told})
        if "f" in ours:
            ours["f"] = self._function(line, ours["f"])
        self._read_times(line, ours, names)
        spellings = {own: texts[name] for own, name in names.items() if name in texts}
        unread = _unused(flat, names)
        for flag in names.keys() & FLAGS:
            unread[Field("answer", flag)] = _as_flag(ours.pop(flag))
        row = Row(self._source, line, ours, spellings, plain(str(ours.get("f"))), flat, unread, {})
        is_whole = "start" in ours
        if not is_whole:
            word, ours["type"] = ours["type"], row.status(ours["type"], self.names, OF_TYPES)
            if ours["type"] == "ok" and word != "ok" and row.reported_error is not None:
                # A word such as "end" does not say that it succeeded.
                ours["type"] = row.status_of_error(row.reported_error, self.names)
        begins = is_whole or ours["type"] == "invoke"
        if begins and row.function in PUTS and not ours.keys() & {"value", "result"}:
            raise row.error(
                f"no field was recognised as the value; the fields are {', '.join(told)}: use --map "
                "value=FIELD"
            )
        if str(ours.get("unknown")).lower() == "true" and (is_whole or not begins):
            ours["type"] = "info"
        return row

    def _event(self, row: Row) -> Entry:
        ours = row.fields
        if "time" in ours:
            ours["time"] = self._times.place(ours["time"])
        if "error" in ours:
            ours["error"] = row.reported_error
        if ours["type"] == "ok" and "result" in ours:
            ours["value"] = ours.pop("result")
        return Entry(row.line, row.translated(ours))

    def _settle_objects(self, rows: list[Row]) -> None:
        """Decide for the whole file what its requests and answers are, as single ones may omit fields."""
        if "result" in self.names.fields or any(row.flat.has_value for row in rows):
            for row in rows:
                rest = row.flat.rest_of_answer
                if row.fields.get("result") is rest:  # the value was omitted, so this is not it
                    row.fields["result"] = None
                row.unread.update({Field("answer", name): value for name, value in rest.items()})
        with_more = {field.part for row in rows for field in row.unread if plain(field.name) not in FOUND}
        for row in rows:
            if "request" in with_more and "value" not in self.names.fields:
                row.wholes["request"] = row.flat.request
            if "answer" in with_more and "result" not in self.names.fields:
                row.wholes["answer"] = row.flat.answer

    def _function(self, line: int, name: Any) -> Any:
        """Apply the caller's renaming to a function. Raises `HistoryError` if it remains a number."""
        word = self.names.word(whole(name))
        if type(word) is int:
            said = "name the numbers, as in --rename 0=read,1=write"
            raise self._error(line, f"the operation's name is the number {word}: {said}")
        return word

    def _read_times(self, line: int, ours: dict[str, Any], names: Mapping[str, str]) -> None:
        """Convert an entry's time stamps to numbers, and derive a missing one from the duration.

        Raises:
            HistoryError: the start, end or duration can't be parsed.
        """
        for name in ours.keys() & {"time", "start", "end", "duration"}:
            try:
                ours[name] = self._times.read(ours[name])
            except ValueError as error:
                if name == "end" and is_infinite(ours[name]):
                    ours[name] = inf
                    continue
                if name != "time":
                    raise self._error(line, f"the {name} is {show(ours[name])}, {error}") from error
                ours[name] = None
        duration = ours.get("duration")
        if "start" not in ours and "duration" in ours and "end" in ours:
            ours["start"] = None  # unless it can be derived from the two
        if duration is None or names.keys() >= {"start", "end"}:
            return
        for known, other, sign in (("start", "end", 1), ("end", "start", -1)):
            if type(ours.get(known)) in NUMBER and type(duration) in NUMBER:
                try:
                    ours[other] = other_end(ours[known], sign * duration, names[known], names["duration"])
                except ValueError as error:
                    way_out = "log both the start and the end, and use --map start=FIELD,end=FIELD"
                    raise self._error(line, f"the duration is {duration} {error}: {way_out}") from error
                return

    def _error(self, line: int, message: str) -> HistoryError:
        return HistoryError(self._source, line, message)


def _unused(flat: Flat, names: Mapping[str, str]) -> dict[Field, Any]:
    """Return the top-level fields that were given no meaning."""
    used = {*names.values(), *OF_OURS, "index", "node"}
    if flat.answer is not None:
        used.add("result")
    unused = {}
    for name, value in flat.fields.items():
        if name in used or value is None or (name.lower() in (*OLD, *NEW) and compared(flat.fields)):
            continue
        if name in (flat.request or ()):
            unused[Field("request", name)] = value
        else:
            unused[Field("entry", name)] = _as_flag(value)
    return unused


def _as_flag(value: Any) -> Any:
    """Return true or false for the ways in which Python, spreadsheets and psql write them."""
    if isinstance(value, str):
        return FLAG_WORDS.get(value.lower(), value)
    return value


def _remark_on_skipped(skipped: list[tuple[NoHistoryError, set[str]]], meaningful: set[str]) -> str:
    alike = [error for error, names in skipped if len(names & meaningful) > 1]
    if alike:
        return Doubt(f"line {alike[0].line} looks like an operation, but was skipped: {alike[0].message}")
    return f"{len(skipped):,} objects in the log were skipped because they are not operations"
