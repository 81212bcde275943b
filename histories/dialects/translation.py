"""Turns the records of a foreign log into entries of the native format, once the fields' meanings are known.

A record of an event becomes one entry. A record of a whole operation becomes an invocation and a completion.
Fields without a role stay with their operation as `unread`.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from math import isfinite
from typing import TYPE_CHECKING, Any, TypeAlias

from ..answers import TRANSFER
from ..builder import FINAL_MARKS, NEMESIS, show
from ..bulk import once_for_each, picked
from ..conventions import is_acknowledgement
from ..errors import HOW_TO_CONVERT, Caveat, Doubt, LimitingConvention
from ..history import LAST
from ..readers.clients import Clients
from ..readers.rows import Row
from ..readers.source import Entry
from ..readers.spellings import settle_spellings
from ..readers.times import UNITS, StampTable
from ..unread import Translated
from . import vocabulary
from .ends import Ends
from .guess_frame import functions_of
from .guess_times import stamps_of
from .layouts import Layout, layout_of, object_in, unread_in
from .plain_rows import plain_rows, successes_of
from .reading import PUT_IF_ABSENT, SKIP, VERSIONED_PUT
from .records import word_of
from .replaced import ANSWERS_OF, make_checkable
from .unchecked import UncheckedAnswers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ..builder_fast_path import Successes
    from .reading import Reading
    from .records import LogRecord, Table

StatedMeaning: TypeAlias = tuple[str, str, str]
"""An outcome, such as "ok", with the field and the value in a record that state it."""
PRECEDENCE = ("invoke", SKIP, "info", "fail", "absent", "mismatch", "error", "ok")
"""The outcomes by priority. If the fields of one record state several, the first in this list holds."""
ZERO_WORDS = ("", "false", "0")
"""The values that Go leaves in a boolean field after an error. The error takes priority over them."""


class Outcomes:
    """Combines what the fields of a record say about its outcome."""

    def __init__(self, table: Table, reading: Reading) -> None:
        self._reading = reading
        self._columns = {path: table.words(path) for path in reading.outcomes if path in table.paths}
        self._known: dict[tuple[str, ...], tuple[StatedMeaning, ...]] = {}

    def decisive(self, number: int | None, function: str) -> StatedMeaning:
        """Return a record's outcome, such as "ok", with the field and the value that decided it.

        If `number` is None, the operation has no answer, and the outcome is "info".
        """
        return ("info", "", "") if number is None else self.by_field(number, function)[0]

    def by_field(self, number: int, function: str) -> tuple[StatedMeaning, ...]:
        """Return the outcome that each field of a record states, the one that takes priority first."""
        return self._of_words((function, *[column[number] for column in self._columns.values()]))

    def of_all(self, functions: Sequence[str]) -> list[StatedMeaning]:
        """Return what `decisive` does for each record of the log, given the function of each."""
        words = list(zip(functions, *self._columns.values(), strict=True))
        return once_for_each(lambda each: self._of_words(each)[0], words)

    def of_each(self, numbers: Sequence[int], function: str) -> list[tuple[StatedMeaning, ...]]:
        """Return what `by_field` does for each of some records of one function."""
        columns = (picked(column, numbers) for column in self._columns.values())
        return once_for_each(self._of_words, list(zip([function] * len(numbers), *columns, strict=True)))

    def _of_words(self, words: tuple[str, ...]) -> tuple[StatedMeaning, ...]:
        """Return the outcomes that a function's name and the word of each field after it state."""
        function = words[0]
        if words not in self._known:
            outcome_words = [
                (meaning, path, word)
                for path, word in zip(self._columns, words[1:], strict=True)
                if self._reading.role(path, function) not in (None, "none")
                if (meaning := self._reading.meaning(path, word, function))
            ]
            self._known[words] = tuple(sorted(outcome_words, key=_rank)) or (("ok", "", ""),)
        return self._known[words]


def _rank(outcome_word: StatedMeaning) -> tuple[float, bool]:
    meaning, _, word = outcome_word
    yields = meaning in ("absent", "mismatch") and word in ZERO_WORDS
    return PRECEDENCE.index("error") + 0.5 if yields else PRECEDENCE.index(meaning), word in ZERO_WORDS


class Translation:
    """The entries of one log. After `entries`, the attributes complete its history."""

    def __init__(
        self, table: Table, reading: Reading, data_types: Collection[Collection[str]], *, is_log: bool
    ) -> None:
        """`data_types` has the functions of each built-in model that may judge the history."""
        self._table = table
        self._reading = reading
        self._is_log = is_log
        self._has_built_in_model = bool(data_types)
        self._has_cas = any({"cas", "delete"} <= set(functions) for functions in data_types)
        """Whether a delete that found no value can be checked as a cas."""
        self._unchecked = UncheckedAnswers(table, reading)
        self._outcomes = Outcomes(table, reading)
        self._functions = functions_of(table, reading)
        self._layouts: dict[str, Layout] = {}
        self._expected: dict[int, Any] = {}
        """By process, what its latest cas expects."""
        self._assumed: Counter[str] = Counter()
        """The operations that were taken for timeouts, by the reason."""
        self.is_whole = not reading.fields("event")
        self.clients = Clients()
        self.times = StampTable()
        self.remarks: list[str] = []
        self.by_line = False
        self.records_by_process: dict[int, list[list[int]]] = {}
        """The numbers of the records of each operation, in the order of a process's invocations."""
        stamps = [path for role in ("start", "end", "time") for path in reading.fields(role)]
        self._sizes = {role: self._size(role) for role in ("start", "end", "time")}
        self.has_units = bool(stamps) and all(path in reading.units for path in stamps)

    def _size(self, role: str) -> int:
        """Return how many nanoseconds one unit of a time field is, given its `role`, such as "start".

        Returns 1 if no time stamp of the log has a known unit.
        """
        stamps = [path for each in ("start", "end", "time") for path in self._reading.fields(each)]
        known = [self._reading.units[path] for path in stamps if path in self._reading.units]
        field_units = [self._reading.units.get(path) for path in self._reading.fields(role)]
        return UNITS[(field_units[0] if field_units else None) or known[0]] if known else 1

    def entries(self) -> Iterator[Entry | Successes]:
        """Yield the native entries. Raises `HistoryError` for a record that doesn't fit the reading."""
        rows = self._plain_rows() or self._rows()
        self.remarks += settle_spellings(rows)
        self.clients.number(rows)
        self.by_line = len({row.line for row in rows}) == len(rows)
        has_deletes = any(vocabulary.kind_of(function) == "delete" for function in self._layouts)
        self._has_cas = self._has_cas and has_deletes and all(map(self._goes_with_cas, rows))
        entries: Iterable[Entry | Successes] = self._operations(rows) if self.is_whole else self._events(rows)
        fields = (layout.fields for layout in self._layouts.values())
        if self._has_cas or any(each["previous"] or each["total"] for each in fields):
            roles = {function: layout.fields for function, layout in self._layouts.items()}
            entries = list(entries)
            self.remarks += make_checkable([each for each in entries if isinstance(each, Entry)], roles)
        yield from entries
        self.remarks += self._unchecked.remarks()
        if self._assumed:
            reasons = ", ".join(f"{count:,} {why}" for why, count in self._assumed.most_common(5))
            total = self._assumed.total()
            counted = (
                "1 operation was taken for a timeout"
                if total == 1
                else f"{total:,} operations were taken for timeouts"
            )
            self.remarks.append(
                LimitingConvention(f"{counted}, which may or may not have happened: {reasons}")
            )

    def _goes_with_cas(self, row: Row) -> bool:
        """Return whether a row is a plain key-value operation, so that its model also supports a cas."""
        if vocabulary.plain(row.function) == "append":  # see `read_returned_strings`
            return not row.fields.get("result") or is_acknowledgement(row.fields["result"])
        is_plain = vocabulary.kind_of(row.function) in ("read", "write", "cas", "delete")
        return row.fields.get("process") == NEMESIS or (
            is_plain and not self._layout(row.function).fields["version"]
        )

    @cached_property
    def _decisive(self) -> list[StatedMeaning]:
        """The outcome of each record, in a log of whole operations."""
        return self._outcomes.of_all(self._functions)

    def _plain_rows(self) -> list[Row]:
        """Return what `_rows` does if every record is a plain whole operation, but sooner; or else []."""
        functions = dict.fromkeys(self._functions)
        if not self.is_whole or SKIP in functions or "" in functions:
            return []
        meanings = [meaning for meaning, _, _ in self._decisive]
        if SKIP in meanings or "invoke" in meanings:
            return []
        layouts = {function: self._layout(function) for function in functions}
        rows = plain_rows(self._table, self._functions, meanings, layouts)
        for number in (row.number for row in rows if row.spellings):
            row = rows[number]
            rows[number] = row._replace(spellings=self._spellings(self._table.records[number], row.function))
        return rows

    def _rows(self) -> list[Row]:
        table = self._table
        reading = self._reading
        events = table.first_of(reading.fields("event"))
        clients = table.first_of(reading.fields("client"))
        steps = table.first_of(reading.fields("function"))
        has_client = bool(reading.fields("client"))
        names_both = bool(reading.fields("function-event"))
        invoked: dict[Any, str] = {}
        rows = []
        skipped = []
        for number, (record, named) in enumerate(zip(table.records, self._functions, strict=True)):
            client = clients[number]
            function = named or invoked.get(word_of(client), "")
            is_bare = names_both and named != SKIP and not vocabulary.kind_of(named)
            if is_bare and self._outcomes.decisive(number, named)[0] != "invoke":  # such as "gave_up"
                function = invoked.get(word_of(client), named)
            meaning = self._outcomes.decisive(number, function)[0]
            if client == NEMESIS and not self.is_whole and not vocabulary.kind_of(function):
                step = word_of(steps[number]) if function == SKIP else function  # a fault keeps its name
                rows.append(Row(number, record.line, {"process": NEMESIS}, {}, step, is_answer=False))
            elif SKIP in (function, meaning) or (not named if self.is_whole else events[number] is None):
                skipped.append((record, SKIP in (function, meaning)))
            elif client is None and not self.is_whole:
                field = reading.fields("client")[0]
                raise record.error(f"the entry has no {field}, which names the client. {HOW_TO_CONVERT}")
            else:
                if meaning == "invoke":
                    invoked[word_of(client)] = function
                fields = self._values(record, self._layout(function), meaning)
                fields |= (
                    {"process": client} if has_client and (client is not None or not self.is_whole) else {}
                )
                spellings = self._spellings(record, function) if record.spellings else {}
                is_answer = meaning in ("ok", "absent", "mismatch")
                rows.append(Row(number, record.line, fields, spellings, function, is_answer=is_answer))
        if skipped:
            self.remarks.append(self._remark_on_skipped(skipped))
        return rows

    def _layout(self, function: str) -> Layout:
        if function not in self._layouts:
            self._layouts[function] = layout_of(self._table, self._reading, function)
        return self._layouts[function]

    def _values(self, record: LogRecord, layout: Layout, meaning: str) -> dict[str, Any]:
        fields = record.fields
        role_fields = layout.fields
        found = {}
        if key := role_fields["key"]:
            parts = [fields.get(path) for path in key]
            found["key"] = parts[0] if len(key) == 1 else None if parts.count(None) == len(key) else parts
        if self.is_whole or meaning == "invoke":
            given = {path: fields[path] for path in role_fields["argument"] if fields.get(path) is not None}
            is_object = len(given) > 1
            named = (
                {vocabulary.last_name(path).lower(): value for path, value in given.items()}
                if is_object
                else None
            )
            found["value"] = named if is_object else next(iter(given.values()), None)
            if any(role_fields[role] for role in TRANSFER):
                found["value"] = _transfer(record, role_fields)
            found |= {"expected": fields.get(role_fields["expected"][0])} if role_fields["expected"] else {}
        if meaning != "invoke":
            answers = role_fields["previous"] or role_fields["total"] or role_fields["result"]
            found["result"] = next((fields[path] for path in answers if fields.get(path) is not None), None)
        return found

    def _spellings(self, record: LogRecord, function: str) -> dict[str, str]:
        role_fields = self._layout(function).fields
        texts = record.spellings
        names = {
            "process": "client",
            "key": "key",
            "value": "argument",
            "expected": "expected",
            "result": "previous"
            if role_fields["previous"]
            else "total"
            if role_fields["total"]
            else "result",
        }
        return {
            name: texts[role_fields[role][0]]
            for name, role in names.items()
            if len(role_fields[role]) == 1 and role_fields[role][0] in texts
        }

    def _remark_on_skipped(self, skipped: list[tuple[LogRecord, bool]]) -> str:
        roles = ("client", "function", "event", "key", "argument", "result", "start", "end")
        telling = {
            path for layout in self._layouts.values() for role in roles for path in layout.fields[role]
        }
        for record, is_meant in skipped:
            if not is_meant and sum(record.fields.get(path) is not None for path in telling) > 1:
                lacking = self._reading.fields("function" if self.is_whole else "event")[0]
                if not self._is_log:
                    raise record.error(f"the entry has no {lacking}, unlike the others. {HOW_TO_CONVERT}")
                return Doubt(
                    Caveat(
                        f"line {record.line} looks like an operation, but was skipped: it has no {lacking}"
                    )
                )
        clients = self._reading.fields("client")
        are_faults = all(NEMESIS in map(record.fields.get, clients) for record, _ in skipped)
        if self.is_whole and are_faults:
            which = f"line {skipped[0][0].line} was" if len(skipped) == 1 else f"{len(skipped):,} lines were"
            return Caveat(
                f"{which} skipped: the faults of a nemesis are read only from a log that has separate lines "
                "for invocations and completions"
            )
        if len(skipped) == 1:
            return Caveat(f"line {skipped[0][0].line} was skipped because it is not an operation")
        return Caveat(f"{len(skipped):,} objects in the log were skipped because they are not operations")

    def _events(self, rows: list[Row]) -> Iterator[Entry]:
        table = self._table
        reading = self._reading
        stamps = {role: stamps_of(table, reading, role) for role in ("start", "end", "time")}
        running: set[int] = set()
        is_native = reading.fields("client") == ["process"] and reading.fields("event") == ["type"]
        for row in rows:
            record = table.records[row.number]
            is_invocation = self._outcomes.decisive(row.number, row.function)[0] == "invoke"
            roles = ("start", "time", "end") if is_invocation else ("end", "time", "start")
            known = (role for role in roles if _is_finite(stamps[role][row.number]))
            role = next(known, None)
            stamp = None if role is None else _scaled(stamps[role][row.number], self._sizes[role])
            if row.fields["process"] == NEMESIS:
                time = self.times.placeholder(stamp)
                top = {name: value for name, value in record.fields.items() if "." not in name}
                yield Entry(row.line, {**top, "process": NEMESIS, "f": row.function, "time": time})
            elif is_invocation:
                if row.fields["process"] in running and not is_native:  # the client gave up silently
                    self._assumed["without a completion"] += 1
                    given_up = {
                        "process": row.fields["process"],
                        "type": "info",
                        "time": self.times.placeholder(stamp),
                    }
                    yield Entry(row.line, given_up)
                running.add(row.fields["process"])
                self.records_by_process.setdefault(row.fields["process"], []).append([row.number])
                yield self._invocation(row, self.times.placeholder(stamp))
            else:
                if row.fields["process"] in running:
                    self.records_by_process[row.fields["process"]][-1].append(row.number)
                running.discard(row.fields["process"])
                yield self._completion(row, self.times.placeholder(stamp))

    def _operations(self, rows: list[Row]) -> Iterator[Entry | Successes]:
        """Yield the entries of each row, with each client's rows in the order of time.

        Neighbouring rows that need no rule but the simplest are yielded together.
        """
        ends = Ends(self._table, self._reading, rows, self._outcomes)
        size = self._sizes["start" if self._reading.fields("start") else "end"]
        end_size = self._sizes["end"] if self._reading.fields("end") else size
        timed = ends.in_order(end_size / size)
        starts = self.times.placeholders(_all_scaled(timed.starts, size))
        known = iter(
            self.times.placeholders(_all_scaled([end for end in timed.ends if end is not None], end_size))
        )
        end_times = [LAST if end is None else next(known) for end in timed.ends]
        for row in timed.rows:
            self.records_by_process.setdefault(row.fields["process"], []).append([row.number])
        successes, others = successes_of(
            self._table, timed.rows, self._decisive, self._layouts, (starts, end_times)
        )
        done = 0
        for place in sorted({*others, *timed.doubts}):
            if done < place:
                yield successes.part(done, place)
            yield self._invocation(timed.rows[place], starts[place])
            yield self._completion(timed.rows[place], end_times[place], timed.doubts.get(place))
            done = place + 1
        yield successes.part(done, len(rows))
        self.remarks += ends.remarks()

    def _begun(self, row: Row) -> tuple[str, Any]:
        """Return the name and the argument with which a row's operation is invoked in the native format.

        A condition becomes part of the argument. For example, a put-if-absent becomes a cas from null.
        """
        record = self._table.records[row.number]
        role_fields = self._layout(row.function).fields
        value = row.fields.get("value")
        if role_fields["version"] and not row.is_read:
            return VERSIONED_PUT, [record.fields.get(role_fields["version"][0]) or 0, value]
        is_conditional = any(
            word_of(record.fields.get(path)) not in ZERO_WORDS for path in role_fields["if-absent"]
        )
        if row.function == PUT_IF_ABSENT or (is_conditional and not row.is_read):
            return "cas", [None, value]
        if role_fields["expected"] and vocabulary.kind_of(row.function) == "cas":
            return row.function, [row.fields.get("expected"), value]
        return "get" if role_fields["version"] else row.function, value

    def _invocation(self, row: Row, time: int | None) -> Entry:
        record = self._table.records[row.number]
        layout = self._layout(row.function)
        function, value = self._begun(row)
        self._expected[row.fields["process"]] = row.fields.get("expected")
        entry = {"process": row.fields["process"], "type": "invoke", "value": value, "time": time}
        entry |= {"f": function} if function else {}
        entry |= {"key": row.fields["key"]} if "key" in row.fields else {}
        entry |= {
            name: record.fields[name]
            for name in layout.fields["mark"]
            if name in FINAL_MARKS and name in record.fields
        }
        unread = {} if self.is_whole else unread_in(record, layout, "request")
        return Entry(row.line, Translated(entry, unread, object_in(record, layout.request)))

    def _completion(self, row: Row, time: int | None, doubt: str | None = None) -> Entry:
        """Return the completion of a row. With a `doubt` its outcome is unknown, for that reason."""
        record = self._table.records[row.number]
        layout = self._layout(row.function)
        meaning, path, word = self._outcomes.decisive(row.number, row.function)
        is_familiar = bool(word) and vocabulary.NO_ANSWER.search(word) is not None
        is_answered = meaning in ("ok", "absent", "mismatch") or (meaning == "error" and not is_familiar)
        if meaning == "error" and not vocabulary.TIMEOUT.search(word):
            self._assumed[f"with {self._table.short_name(path)} {show(record.fields.get(path))}"] += 1
        elif doubt and meaning not in ("error", "info"):
            self._assumed[doubt] += 1
        is_answered, meaning = (is_answered, meaning) if doubt is None else (False, "info")
        entry: dict[str, Any] = {"process": row.fields["process"], "time": time}
        entry |= self._answer(row, record, meaning, is_outcome=bool(word) and path in layout.fields["result"])
        if not self.is_whole:
            is_plain = row.function and self._begun(row)[0] == row.function and not layout.fields["if-absent"]
            entry |= {"f": row.function} if is_plain else {}
            entry |= {"key": row.fields["key"]} if "key" in row.fields else {}
        entry |= {
            name: record.fields[name] for name in layout.fields["mark"] if record.fields.get(name) is not None
        }
        errors = (record.fields.get(each) for each in layout.fields["error"])
        entry["error"] = next(
            (each for each in errors if vocabulary.meaning_of_error(word_of(each)) != "ok"), None
        )
        if entry["type"] == "ok":
            entry["error"] = None
        if meaning in ("ok", "absent", "mismatch") and (layout.answer is None or self._has_built_in_model):
            self._unchecked.note(row, layout.fields, meaning, entry)
        whole = object_in(record, layout.answer) if is_answered else None
        return Entry(row.line, Translated(entry, unread_in(record, layout, "entry"), whole))

    def _answer(self, row: Row, record: LogRecord, meaning: str, *, is_outcome: bool) -> dict[str, Any]:
        """Return the type of a completion with its value."""
        kind = vocabulary.kind_of(row.function)
        versions = self._layout(row.function).fields["version"]
        result = None if meaning == "absent" or (is_outcome and not row.is_read) else row.fields.get("result")
        if meaning in ("info", "error", "fail"):
            return {
                "type": "fail" if meaning == "fail" else "info",
                "value": None if self.is_whole else result,
            }
        if versions:
            return _versioned_answer(record.fields.get(versions[0]), result, meaning, is_read=row.is_read)
        role_fields = self._layout(row.function).fields
        is_missed = meaning == "absent" and kind == "delete" and self._has_cas
        if role_fields["previous"] or role_fields["total"] or is_missed:  # `replaced.py` goes on from here
            is_refused = meaning == "mismatch" and kind != "cas"
            applied = meaning == "ok" or (meaning == "absent" and kind != "cas")
            return {
                "type": "fail" if is_refused else "ok",
                "value": None if not result and self._says_not_found(record) else result,
                "applied": applied,
                ANSWERS_OF: row.function,
            }
        is_conditional = kind == "cas" or bool(role_fields["if-absent"])
        compared = role_fields["compared"]
        if compared and record.fields.get(compared[0]) != self._expected.get(row.fields["process"]):
            return {"type": "ok", "value": None, "applied": False}
        if meaning == "mismatch" or (meaning == "absent" and is_conditional):
            is_native = record.fields.get("applied") is False
            is_refused = not (is_conditional or is_native) and kind in ("write", "insert", "lock", "delete")
            is_echo = result == row.fields.get("value", result) and not role_fields["expected"]
            echo = result if is_echo else None
            return {"type": "fail"} if is_refused else {"type": "ok", "value": echo, "applied": False}
        if (
            is_conditional
            and type(result) is not bool
            and (kind == "write" or self._begun(row)[1] not in (result, row.fields.get("value")))
        ):
            result = None  # an echo of the new value, or what was found
        return {"type": "ok", "value": result}

    def _says_not_found(self, record: LogRecord) -> bool:
        """Return whether a flag says that the key had no value, so that "" or 0 is no previous value."""
        for path, value in record.fields.items():
            word = word_of(value)
            if word in ("false", "0") and vocabulary.FLAGS["found"].fits(path):
                return True
            # Go's `ok` is false for a read that found nothing, but also for any cas that compared unequal.
            is_clear = word and not (vocabulary.FLAGS["success"].fits(path) or vocabulary.COUNT.fits(path))
            if is_clear and "absent" in self._reading.outcomes.get(path, {}).get(word, {}).values():
                return True
        return False


def _transfer(record: LogRecord, role_fields: Mapping[str, Sequence[str]]) -> dict[str, Any]:
    """Return the argument of a transfer, some of whose parts the user has named.

    The other parts have their usual names. An argument with any other name is the amount.
    """
    names = {path: vocabulary.last_name(path).lower() for path in role_fields["argument"]}
    paths = {name if name in TRANSFER else "amount": path for path, name in names.items()}
    paths |= {role: role_fields[role][0] for role in TRANSFER if role_fields[role]}
    return {role: record.fields.get(paths[role]) for role in TRANSFER if role in paths}


def _versioned_answer(version: Any, result: Any, meaning: str, *, is_read: bool) -> dict[str, Any]:
    if is_read:
        is_blank = meaning == "absent" or (not version and result in ("", None))
        return {"type": "ok", "value": [0, None] if is_blank else [version, result]}
    # A put to a missing key tells the version, which is 0.
    return {"type": "ok", "value": 0 if meaning == "absent" else None, "applied": meaning == "ok"}


def _is_finite(stamp: Any) -> bool:
    return type(stamp) is int or (type(stamp) is float and isfinite(stamp))


def _scaled(stamp: float, size: int) -> float:
    """Convert a time stamp to nanoseconds. Whole seconds are set aside, since a float has too few digits."""
    if type(stamp) is int or size == 1:
        return stamp * size
    whole = int(stamp)
    return whole * size + round((stamp - whole) * size)


def _all_scaled(stamps: list[float], size: int) -> list[float]:
    return stamps if size == 1 else [_scaled(stamp, size) for stamp in stamps]
