"""Turns the rows of a log into entries of the native format, once the fields' meanings are known.

A row of an event becomes one entry. A row of a whole operation becomes an invocation and a completion.
Each rule is applied to all the entries of one function that began or ended in the same way.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import FINAL_MARKS, NEMESIS, show
from ..coded import Coded, combined, first_given, together
from ..columns import column, picked
from ..conventions import is_acknowledgement
from ..errors import LimitingConvention
from . import timeline, vocabulary
from .calls import BEGINS, ENDS, INTERRUPTS, STRAYS
from .drafting import Entries
from .layouts import Layout, layout_of
from .outcomes import ANSWERED, ZERO_WORDS
from .reading import PUT_IF_ABSENT, VERSIONED_PUT
from .records import word_of
from .rows import RowMaker
from .timeline import GIVEN_UP
from .unchecked import UncheckedAnswers

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Iterator, Sequence

    from ..readers.left_out import LeftOut
    from .outcomes import StatedMeaning
    from .reading import Reading
    from .records import Table
    from .rows import Rows


class _Ending(NamedTuple):
    """How some operations ended: their `meaning`, such as "ok", and the `path` of the field that says so."""

    meaning: str
    path: str
    is_worded: bool
    """Whether that field has a word."""
    is_unfamiliar: bool
    """Whether that is an error which is not about the connection, and so may be an answer."""
    is_assumed: bool
    """Whether that is an error which is only taken for a timeout."""

    @classmethod
    def of(cls, outcome: StatedMeaning) -> _Ending:
        meaning, path, word = outcome
        is_unfamiliar = meaning == "error" and not vocabulary.NO_ANSWER.search(word)
        return cls(
            meaning,
            path,
            bool(word),
            is_unfamiliar,
            meaning == "error" and not vocabulary.TIMEOUT.search(word),
        )


class _Findings(NamedTuple):
    """What single values say about a completion."""

    differs: bool
    """Whether a cas found another value than it expected."""
    is_unapplied: bool
    """Whether the native field `applied` is false."""


class _Answer(NamedTuple):
    """The type of some completions, with their values."""

    type: str
    value: Coded[Any]
    applied: bool = True
    is_found: bool = False
    """Whether the values are previous ones or totals, with which `replaced.py` goes on."""


class Translation:
    """The entries of one log. Raises `HistoryError` for a record that doesn't fit the reading."""

    def __init__(
        self, table: Table, reading: Reading, data_types: Collection[Collection[str]], left_out: LeftOut
    ) -> None:
        """`data_types` has the functions of each built-in model that may judge the history."""
        self._table = table
        self._reading = reading
        self._has_built_in_model = bool(data_types)
        self._unchecked = UncheckedAnswers(table, reading)
        self._assumed: list[tuple[array[int], Coded[str]]] = []
        """The completions that were taken for timeouts, with the reasons."""
        self.layouts: dict[str, Layout] = {}
        self.is_whole = not reading.fields("event")
        maker = RowMaker(table, reading, self._layout, left_out)
        rows = maker.rows()
        self.functions = maker.functions
        self.clients = maker.clients.names
        self.remarks = maker.remarks
        self.by_line = len(Coded(picked(table.lines, rows.numbers), ()).firsts()) == len(rows)
        self._has_cas = (
            any({"cas", "delete"} <= set(functions) for functions in data_types)
            and any(vocabulary.kind_of(function) == "delete" for function in self.layouts)
            and all(
                self._go_with_cas(function, rows.at(places)) for function, places in rows.function.groups()
            )
        )
        """Whether a delete that found no value can be checked as a cas."""
        if self.is_whole:
            self.timeline = timeline.of_operations(rows, reading)
        else:
            self.timeline = timeline.of_events(rows, reading, has_gaps=left_out.has_unclear_lines)

    def _layout(self, function: str) -> Layout:
        if function not in self.layouts:
            self.layouts[function] = layout_of(self._table, self._reading, function)
        return self.layouts[function]

    def _go_with_cas(self, function: str, rows: Rows) -> bool:
        """Return whether rows are plain key-value operations, so that their model also supports a cas."""
        if vocabulary.plain(function) == "append":  # see `read_returned_strings`
            return all(not result or is_acknowledgement(result) for result in rows.result.distinct())
        is_plain = vocabulary.kind_of(function) in ("read", "write", "cas", "delete")
        are_faults = all(process == NEMESIS for process in rows.process.distinct())
        return are_faults or (is_plain and not self._layout(function).fields["version"])

    def entries(self) -> tuple[list[Entries], list[Entries]]:
        """Return the invocations and the completions. The timeline's rows then give up their values."""
        both = list(self._all_invocations()), list(self._all_completions())
        rows = self.timeline.rows
        nothing = rows.same(None)
        self.timeline.rows = replace(rows, outcome=nothing, key=nothing, value=nothing, result=nothing)
        return both

    def _all_invocations(self) -> Iterator[Entries]:
        rows = self.timeline.rows
        every = self.timeline.pairs.places_of(BEGINS, INTERRUPTS)
        for function, places in rows.function.at(every).groups():
            positions = picked(every, places)
            own = rows.at(positions)
            marks = [name for name in self._layout(function).fields["mark"] if name in FINAL_MARKS]
            yield Entries(positions, "invoke", *self._begun(function, own), own.key, _more(own, marks))

    def _begun(self, function: str, rows: Rows) -> tuple[Coded[str], Coded[Any]]:
        """Return the names and the arguments with which operations are invoked in the native format.

        A condition becomes part of the argument. For example, a put-if-absent becomes a cas from null.
        """
        roles = self._layout(function).fields
        kind = vocabulary.kind_of(function)
        if roles["version"] and kind != "read":
            versions = rows.field(roles["version"][0])
            return rows.same(VERSIONED_PUT), combined(lambda at, new: [at or 0, new], versions, rows.value)
        if function == PUT_IF_ABSENT:
            return rows.same("cas"), rows.value.map(lambda new: [None, new])
        name = "get" if roles["version"] else function
        values = rows.value
        if roles["expected"] and kind == "cas":
            values = together(rows.expected, rows.value).map(list)
        if not roles["if-absent"] or kind == "read":
            return rows.same(name), values
        flags = together(*map(rows.field, roles["if-absent"]))
        if_absent = flags.classify(lambda cells: any(word_of(cell) not in ZERO_WORDS for cell in cells))
        arguments = combined(
            lambda is_set, new, usual: [None, new] if is_set else usual, if_absent, rows.value, values
        )
        return if_absent.map(lambda is_set: "cas" if is_set else name), arguments

    def _all_completions(self) -> Iterator[Entries]:
        rows = self.timeline.rows
        every = self.timeline.pairs.places_of(ENDS, STRAYS)
        doubted = self.timeline.doubts
        doubts = Coded.merged(len(rows), [(column(doubted), Coded.of([*doubted.values()]))]).at(every)
        cases = together(rows.function.at(every), rows.outcome.at(every).classify(_Ending.of), doubts)
        for (function, ending, doubt), places in cases.groups():
            positions = picked(every, places)
            if doubt == GIVEN_UP:
                nothing = Coded.same(None, len(positions))
                self._assumed.append((positions, Coded.same(doubt, len(positions))))
                yield Entries(positions, "info", nothing, nothing, nothing, nothing)
                continue
            for findings, alike in self._findings(function, positions).groups():
                yield self._completions(function, picked(positions, alike), ending, doubt, findings)

    def _findings(self, function: str, positions: array[int]) -> Coded[_Findings]:
        rows = self.timeline.rows
        numbers = picked(rows.numbers, positions)
        differs = Coded.same(False, len(positions))
        if compared := self._layout(function).fields["compared"]:
            expected = rows.expected.at_or_none(picked(self.timeline.pairs.partners, positions))
            found = self._table.column(compared[0]).at(numbers)
            differs = combined(lambda one, other: bool(one != other), found, expected)
        return combined(
            _Findings, differs, self._table.column("applied").at(numbers).classify(lambda flag: flag is False)
        )

    def _completions(
        self,
        function: str,
        positions: array[int],
        ending: _Ending,
        doubt: str | None,
        findings: _Findings,
    ) -> Entries:
        """Return completions that are alike. With a `doubt` their outcome is unknown, for that reason."""
        rows = self.timeline.rows.at(positions)
        layout = self._layout(function)
        roles = layout.fields
        if ending.is_assumed:
            name = self._table.short_name(ending.path)
            self._assumed.append(
                (positions, rows.field(ending.path).map(lambda cell: f"with {name} {show(cell)}"))
            )
        elif doubt and ending.meaning not in ("error", "info"):
            self._assumed.append((positions, rows.same(doubt)))
        meaning = ending.meaning if doubt is None else "info"
        is_outcome = (
            ending.is_worded and ending.path in roles["result"] and vocabulary.kind_of(function) != "read"
        )
        results = rows.same(None) if meaning == "absent" or is_outcome else rows.result
        answer = self._answer(function, rows, results, meaning, findings)
        if meaning in ANSWERED and (layout.answer is None or self._has_built_in_model):
            is_used = answer.is_found or not answer.applied
            self._unchecked.note(
                rows, positions, roles, answer.value, is_missed=meaning == "absent" and not is_used
            )
        keeps_name = not (roles["if-absent"] or function == PUT_IF_ABSENT) and (
            not roles["version"] or function == "get"
        )
        stated = function if function and keeps_name and not self.is_whole else None
        more = _more(
            rows, roles["mark"], () if answer.type == "ok" else roles["error"], applied=answer.applied
        )
        keys = rows.same(None) if self.is_whole else rows.key
        is_answered = meaning in ANSWERED or (doubt is None and ending.is_unfamiliar)
        found_by = function if answer.is_found else None
        return Entries(
            positions, answer.type, rows.same(stated), answer.value, keys, more, is_answered, found_by
        )

    def _answer(
        self, function: str, rows: Rows, results: Coded[Any], meaning: str, findings: _Findings
    ) -> _Answer:
        kind = vocabulary.kind_of(function)
        roles = self._layout(function).fields
        nothing = rows.same(None)
        if meaning in ("info", "error", "fail"):
            return _Answer("fail" if meaning == "fail" else "info", nothing if self.is_whole else results)
        if roles["version"]:
            return _versioned_answer(
                rows.field(roles["version"][0]), results, meaning, is_read=kind == "read"
            )
        if (
            roles["previous"]
            or roles["total"]
            or (meaning == "absent" and kind == "delete" and self._has_cas)
        ):
            found = combined(
                lambda result, is_missing: None if is_missing and not result else result,
                results,
                self._say_not_found(rows),
            )
            applied = meaning == "ok" or (meaning == "absent" and kind != "cas")
            return _Answer(
                "fail" if meaning == "mismatch" and kind != "cas" else "ok", found, applied, is_found=True
            )
        return self._plain_answer(function, rows, results, meaning, findings)

    def _plain_answer(
        self, function: str, rows: Rows, results: Coded[Any], meaning: str, findings: _Findings
    ) -> _Answer:
        """Return the answer to operations that report no version, previous value or total."""
        kind = vocabulary.kind_of(function)
        roles = self._layout(function).fields
        nothing = rows.same(None)
        is_conditional = kind == "cas" or bool(roles["if-absent"])
        if findings.differs:
            return _Answer("ok", nothing, applied=False)
        if meaning == "mismatch" or (meaning == "absent" and is_conditional):
            if not (is_conditional or findings.is_unapplied) and kind in (
                "write",
                "insert",
                "lock",
                "delete",
            ):
                return _Answer("fail", nothing)
            if self.is_whole:
                results = combined(
                    lambda result, value: result if result == value else None, results, rows.value
                )
            return _Answer("ok", nothing if roles["expected"] else results, applied=False)

        def of_conditional(result: Any, argument: Any, value: Any) -> Any:
            is_kept = type(result) is bool or (kind != "write" and argument in (result, value))
            return result if is_kept else None  # an echo of the new value, or what was found

        if is_conditional:
            results = combined(of_conditional, results, self._begun(function, rows)[1], rows.value)
        return _Answer("ok", results)

    def _say_not_found(self, rows: Rows) -> Coded[bool]:
        """Return for each row whether a flag says that the key had no value, so that "" or 0 is none."""
        outcomes = self._reading.outcomes

        def says_so(path: str) -> Coded[bool]:
            words = {
                word
                for word, meanings in outcomes.get(path, {}).items()
                if word and "absent" in meanings.values()
            }
            # Go's `ok` is false for a read that found nothing, but also for any cas that compared unequal.
            if vocabulary.FLAGS["success"].fits(path) or vocabulary.COUNT.fits(path):
                words.clear()
            if vocabulary.FLAGS["found"].fits(path):
                words |= {"false", "0"}
            return (
                rows.field(path).classify(lambda cell: word_of(cell) in words)
                if words
                else rows.same(value=False)
            )

        return together(*map(says_so, self._table.paths)).classify(any)

    def last_remarks(self) -> list[str]:
        """Return the remarks on the entries, after all have been made."""
        remarks = [*self.timeline.remarks, *self._unchecked.remarks()]
        if self._assumed:
            assumed = Coded.merged(len(self.timeline.rows), self._assumed).counts()
            del assumed[None]
            reasons = ", ".join(f"{count:,} {why}" for why, count in assumed.most_common(5))
            total = assumed.total()
            counted = (
                "1 operation was taken for a timeout"
                if total == 1
                else f"{total:,} operations were taken for timeouts"
            )
            remarks.append(LimitingConvention(f"{counted}, which may or may not have happened: {reasons}"))
        return remarks


def _more(
    rows: Rows, marks: Sequence[str], errors: Sequence[str] = (), *, applied: bool = True
) -> Coded[dict[str, Any]]:
    """Return the fields that only some entries have: their marks, their error, and `applied`."""

    def fields(error: Any, *values: Any) -> dict[str, Any]:
        named = zip((*marks, "error", "applied"), (*values, error, None if applied else False), strict=True)
        return {name: value for name, value in named if value is not None}

    def telling(error: Any) -> Any:
        return None if vocabulary.meaning_of_error(word_of(error)) == "ok" else error

    first_errors = first_given((rows.field(path).map(telling) for path in errors), len(rows))
    return combined(fields, first_errors, *map(rows.field, marks))


def _versioned_answer(versions: Coded[Any], results: Coded[Any], meaning: str, *, is_read: bool) -> _Answer:
    def read(version: Any, result: Any) -> list[Any]:
        is_blank = meaning == "absent" or (not version and result in ("", None))
        return [0, None] if is_blank else [version, result]

    if is_read:
        return _Answer("ok", combined(read, versions, results))
    # A put to a missing key tells the version, which is 0.
    return _Answer(
        "ok", Coded.same(0 if meaning == "absent" else None, len(results)), applied=meaning == "ok"
    )
