"""`Log`: the records of a log with their guessed reading, from which its history is made."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..builder import EXAMPLE_ENTRY, HistoryBuilder
from ..errors import HistoryError, NoHistoryError
from ..history import NEVER, NO_TIME, OK, STATUSES
from ..time_order import by_time
from .guess import Guess
from .guess_frame import guess_frame
from .guess_outcomes import guess_outcomes
from .guess_values import guess_values
from .questions import find_questions
from .reading import ANY
from .records import Record, Table
from .translation import Translation

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ..history import History
    from ..keys import Keyed
    from ..readers.names import Names
    from .reading import Choice, Reading


class Log:
    """A log as it is read under some names. `data_types` and `keyed` are those of `read_history`."""

    def __init__(
        self,
        source: str,
        table: Table,
        names: Names,
        data_types: Collection[Collection[str]] = (),
        keyed: Keyed = "auto",
        *,
        notes: Sequence[str] = (),
        format: str = "",  # noqa: A002 - as in `History`
    ) -> None:
        self.source, self.table, self.names, self.format = source, table, names, format
        self._data_types, self._keyed, self._notes = data_types, keyed, notes
        self._guess = guess = Guess(table, names, {name for functions in data_types for name in functions})
        guess_frame(guess)
        if not guess.problems:
            guess_values(guess)
            guess_outcomes(guess)
            find_questions(guess)
        self.reading = guess.reading
        self.questions = [each for each in guess.questions if each.alternatives]
        self.functions = list(guess.calls)
        if names.reading is not None:
            self._account_for(names.reading)

    def _account_for(self, stated: Reading) -> None:
        """Name what a stated reading has and the log doesn't. It may be misspelt, or be for other logs.

        Raises:
            HistoryError: a field has a role for a function that the log lacks, and none for one that it has.
        """
        for path in stated.roles:
            strangers = sorted(self.reading.roles.get(path, {}).keys() - {ANY, *self.functions})
            having = self.functions_with(path) if strangers else []
            if without := [each for each in having if self.reading.role(path, each) is None]:
                raise HistoryError(
                    self.source,
                    None,
                    f"the reading gives {path} a role for {strangers[0]}, which is no function of the log, "
                    f'and none for {without[0]}; correct the name, or add {without[0]} = "none"',
                )
        unused = [
            path for path in (*stated.roles, *stated.outcomes, *stated.units) if path not in self.table.paths
        ]
        words = {word for path in self.reading.fields("function") for word in self.table.words(path)}
        unused += [word for word in stated.functions if words and word not in words]
        if unused:
            self._guess.remarks.append(
                f"the reading names {', '.join(dict.fromkeys(unused))}, which the log lacks"
            )

    def __repr__(self) -> str:
        return f"Log({self.source!r}, {self.reading!r})"

    def functions_with(self, path: str, word: str | None = None) -> list[str]:
        """Return the functions whose records have a field, or have a word in it."""
        column, words = self.table.column(path), self.table.words(path) if word is not None else []
        return [
            function
            for function, calls in self._guess.calls.items()
            if any(
                number is not None and (column[number] is not None if word is None else words[number] == word)
                for call in calls
                for number in (call.request, call.answer)
            )
        ]

    def has_dates(self, path: str) -> bool:
        return any(isinstance(each, str | dict) and each for each in self.table.column(path))

    def choosing(self, choice: Choice) -> Log:
        """Return the log as it is read with the options of a choice too."""
        names = self.names.choosing(choice)
        return Log(
            self.source,
            self.table,
            names,
            self._data_types,
            self._keyed,
            notes=self._notes,
            format=self.format,
        )

    def history(self) -> History:
        """Return the history. Raises `HistoryError` if the reading is incomplete, or doesn't fit."""
        self._refuse_problems()
        translation = Translation(self.table, self.reading, is_log=self.format == "log")
        builder = HistoryBuilder(self.source)
        for line, entry in translation.entries():
            builder.add(line, entry)
        history = translation.times.in_order(builder.finish(self._keyed, self._notes, self._data_types))
        has_lines = (
            len({record.source for record in self.table.records}) == 1
        )  # of several files they are ambiguous
        history = replace(
            history,
            notes=(*history.notes, *self._guess.remarks, *translation.remarks),
            clients=translation.clients.names,
            by_line=translation.by_line,
            lines=history.lines if has_lines else None,
            format=self.format,
            has_nanoseconds=translation.has_units,
            log=self,
        )
        sorts = translation.is_whole or (not has_lines and NO_TIME not in history.time)
        return by_time(history) if sorts else history

    def _refuse_problems(self) -> None:
        """Name all that keeps the log from being read, at once."""
        guess = self._guess
        if guess.problems:
            record = self.table.records[min(number for number, _ in guess.problems)]
            said = "; ".join(dict.fromkeys(words for _, words in guess.problems))
            more = "--show-reading prints what was understood" if guess.calls else EXAMPLE_ENTRY
            # Many other files, such as a package manifest, have a field with one of our names.
            told = sum(bool(guess.reading.fields(role)) for role in ("client", "function", "start", "event"))
            kind = HistoryError if told > 1 else NoHistoryError
            raise kind(record.source, record.line, f"{said}. The fields are {guess.listed}. {more}")


def table_of(history: History) -> Table:
    """Return the records of a history in the native format, with the fields that were not read."""
    written = history.as_written()
    entries: dict[int, dict[str, Any]] = {entry["position"]: dict(entry) for entry in history.nemesis}
    for entry in entries.values():
        del entry["position"]
    for index, operation in enumerate(written):
        common = {"process": operation.process, "f": operation.f}
        common |= {} if operation.key is None else {"key": operation.key}
        invocation = {**common, "type": "invoke", "value": operation.value, "time": operation.time}
        entries[operation.invoke] = invocation | ({"final": True} if index in history.final else {})
        if written.complete[index] != NEVER:
            completion = {**common, "type": STATUSES[written.status[index]], "time": operation.end_time}
            completion["value"] = operation.result if written.status[index] == OK else operation.value
            completion |= {} if operation.applied else {"applied": False}
            completion |= {} if operation.error is None else {"error": operation.error}
            unread = written.unread.get(index, {}).items()
            completion |= {field.name: value for field, value in unread if field.part == "entry"}
            entries[written.complete[index]] = completion
    lines = history.lines
    return Table(
        [
            Record.of(history.source, at + 1 if lines is None else lines[at], entries[at])
            for at in sorted(entries)
        ]
    )
