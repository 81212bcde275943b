"""Turns the records of a foreign log into entries of the native format, once the fields' meanings are known.

A record of an event becomes one entry. A record of a whole operation becomes an invocation and a completion.
Fields without a role stay with their operation as `unread`.
"""

from __future__ import annotations

from collections import Counter
from math import isfinite
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from ..answers import TRANSFER
from ..builder import FINAL_MARKS, NEMESIS, show
from ..conventions import is_acknowledgement
from ..errors import HOW_TO_CONVERT, Caveat, Doubt, LimitingConvention
from ..history import LAST
from ..readers.clients import Clients
from ..readers.rows import Row
from ..readers.source import Entry
from ..readers.spellings import settle_spellings
from ..readers.times import UNITS, StampTable
from ..unread import Field, Translated
from . import vocabulary
from .ends import Ends
from .guess_frame import functions_of
from .guess_times import stamps_of
from .reading import ANY, PUT_IF_ABSENT, ROLES, SKIP, VERSIONED_PUT
from .records import FLAG_WORDS, word_of
from .replaced import ANSWERS_OF, with_checked_answers
from .unchecked import UncheckedAnswers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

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
        words = (function, *(column[number] for column in self._columns.values()))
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


class _Layout(NamedTuple):
    """The fields of one function."""

    fields: Mapping[str, list[str]]
    """The fields that have each role, such as "result", in this kind of operation."""
    unread: list[Field]
    shared: frozenset[str]
    """The fields that other functions use. Go writes their zero values for this one too."""
    opened: frozenset[str]
    """The fields whose members are fields too, in the records that have an object there."""
    request: str | None
    answer: str | None
    """The objects that a user's model gets whole, because they hold more than a value."""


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
        self._layouts: dict[str, _Layout] = {}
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

    def entries(self) -> Iterator[Entry]:
        """Yield the native entries. Raises `HistoryError` for a record that doesn't fit the reading."""
        rows = self._rows()
        self.remarks += settle_spellings(rows)
        self.clients.number(rows)
        self.by_line = len({row.line for row in rows}) == len(rows)
        has_deletes = any(vocabulary.kind_of(function) == "delete" for function in self._layouts)
        self._has_cas = self._has_cas and has_deletes and all(map(self._goes_with_cas, rows))
        entries = self._operations(rows) if self.is_whole else self._events(rows)
        fields = (layout.fields for layout in self._layouts.values())
        if self._has_cas or any(each["previous"] or each["total"] for each in fields):
            roles = {function: layout.fields for function, layout in self._layouts.items()}
            entries = with_checked_answers(entries, roles, self.remarks)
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
        for number, (record, named) in enumerate(
            zip(table.records, functions_of(table, reading), strict=True)
        ):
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

    def _layout(self, function: str) -> _Layout:
        if function not in self._layouts:
            self._layouts[function] = _layout_of(self._table, self._reading, function)
        return self._layouts[function]

    def _values(self, record: LogRecord, layout: _Layout, meaning: str) -> dict[str, Any]:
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
                yield self._invocation(row, self.times.placeholder(stamp))
            else:
                if row.fields["process"] in running:
                    self.records_by_process[row.fields["process"]][-1].append(row.number)
                running.discard(row.fields["process"])
                yield self._completion(row, self.times.placeholder(stamp))

    def _operations(self, rows: list[Row]) -> Iterator[Entry]:
        """Yield the entries of each row, with each client's rows in the order of time."""
        ends = Ends(self._table, self._reading, rows, self._outcomes)
        size = self._sizes["start" if self._reading.fields("start") else "end"]
        end_size = self._sizes["end"] if self._reading.fields("end") else size
        for row, start, end, doubt in ends.in_order(end_size / size):
            yield self._invocation(row, self.times.placeholder(_scaled(start, size)))
            time = LAST if end is None else self.times.placeholder(_scaled(end, end_size))
            yield self._completion(row, time, doubt)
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
        self.records_by_process.setdefault(row.fields["process"], []).append([row.number])
        entry = {"process": row.fields["process"], "type": "invoke", "value": value, "time": time}
        entry |= {"f": function} if function else {}
        entry |= {"key": row.fields["key"]} if "key" in row.fields else {}
        entry |= {
            name: record.fields[name]
            for name in layout.fields["mark"]
            if name in FINAL_MARKS and name in record.fields
        }
        unread = {} if self.is_whole else _unread(record, layout, "request")
        return Entry(row.line, Translated(entry, unread, _object(record, layout.request)))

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
        whole = _object(record, layout.answer) if is_answered else None
        return Entry(row.line, Translated(entry, _unread(record, layout, "entry"), whole))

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


def _object(record: LogRecord, path: str | None) -> Any:
    value = None if path is None else record.fields.get(path)
    return value if isinstance(value, dict) else None


def _unread(record: LogRecord, layout: _Layout, part: str) -> dict[Field, Any]:
    """Return the fields of a record that have no role, with their values, to keep with the operation.

    Unless `part` is "entry", the record's top-level fields count as belonging to the request.
    """
    fields = record.fields
    unread = {}
    for field in layout.unread:
        value = fields.get(field.name)
        is_opened = type(value) is dict and field.name in layout.opened
        if value is not None and (value or field.name not in layout.shared) and not is_opened:
            flag = (
                FLAG_WORDS.get(value.lower()) if type(value) is str and record.spellings is not None else None
            )
            located = field if field.part != "entry" or part == "entry" else Field("request", field.name)
            unread[located] = value if flag is None else flag == "true"
    return unread


def _layout_of(table: Table, reading: Reading, function: str) -> _Layout:
    fields = {role: reading.fields(role, function or ANY) for role in ROLES}
    used = {path for role, paths in fields.items() if role != "none" for path in paths}
    if function != "transfer":  # Go logs the zero values of a transfer's fields with each read
        fields |= {role: [] for role in TRANSFER}
    elif any(fields[role] for role in TRANSFER):  # a field that repeats the amount is no result
        fields["result"] = [path for path in fields["result"] if path not in fields["argument"]]
    values = used - {*fields["function"], *fields["event"]}
    is_native = fields["client"] == ["process"] and fields["event"] == ["type"]
    unread = [
        Field(vocabulary.side(path), path)
        for path in table.paths
        if path not in used and not (is_native and path in ("index", "node"))
        if not table.holds_only_objects(path) and not any(path.startswith(f"{each}.") for each in values)
    ]
    shared = frozenset(path for path, roles in reading.roles.items() if set(roles.values()) != {"none"})
    return _Layout(
        fields, unread, shared, frozenset(filter(table.is_opened, table.paths)), *whole_objects(table)
    )


_WHOLES = (
    (
        ("input", "request"),
        (vocabulary.FUNCTION, vocabulary.KEY, vocabulary.VALUE, vocabulary.EXPECTED, vocabulary.NEW),
    ),
    (
        ("output", "response", "result", "ret"),
        (
            vocabulary.VALUE,
            vocabulary.RESULT,
            vocabulary.ERROR,
            vocabulary.FLAGS["unknown"],
            vocabulary.FLAGS["found"],
        ),
    ),
)
"""For requests and then for answers: the usual names of the whole object, and those of its ordinary fields.

An object with only such fields holds just a value.
"""


def whole_objects(table: Table) -> list[str | None]:
    """Return the log's fields with the whole request and the whole answer, for a user's own model.

    Each is None unless it is an object that holds more than a value.
    """
    return [_richer_object(table, names, hints) for names, hints in _WHOLES]


def _richer_object(table: Table, names: tuple[str, ...], hints: tuple[vocabulary.Hint, ...]) -> str | None:
    for path in table.paths:
        if vocabulary.plain(path) in names:
            inner = (each for each in table.paths if each.rpartition(".")[0] == path)
            usual = ("found", "exists", "unknown", "timeout")
            if any(
                not any(hint.exactly(each) for hint in hints)
                and vocabulary.plain(vocabulary.last_name(each)) not in usual
                for each in inner
            ):
                return path
    return None
