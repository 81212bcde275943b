"""Gathers the entries of a history: native ones in a builder, and all others as the records of a log."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from itertools import chain, count, islice, repeat
from typing import TYPE_CHECKING, Any

from .builder import HistoryBuilder
from .errors import Caveat, Convention, HistoryError, NotNativeError, TornHistoryError
from .gc_pause import collection_paused
from .history import NO_TIME, WITHOUT_CLOCK, History
from .readers.detection import detect, first_object, lazy
from .readers.json_lines import read_json_lines, read_json_records
from .readers.left_out import LeftOut
from .readers.names import Names, is_etcd, is_ours
from .readers.source import Entry, Source

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from .dialects.filling import Filling
    from .dialects.log import Log
    from .keys import Keyed
    from .readers.pipes import Pipes
ENTRIES_PER_BATCH = 2000


class Gathered:
    """The entries of a history's files: native ones go to a builder, and all others become records."""

    def __init__(
        self, source: str, names: Names, files: Sequence[Path] = (), *, as_records: bool = False
    ) -> None:
        self._as_records = as_records
        self.source = source
        self.names = names
        self.files = files
        self.builder = HistoryBuilder(source)
        self.records: Filling | None = None
        self.left_out = LeftOut(names, has_several_files=len(files) > 1)
        self.notes: list[str] = []
        self.format = ""
        self._is_unordered = False

    def read_all(
        self,
        found: str,
        max_memory_mb: float | None,
        pipes: Pipes | None = None,
        *,
        tolerate_torn: bool = False,
        is_whole: bool = True,
    ) -> None:
        with collection_paused():
            for file in self.files:
                with Source(
                    file,
                    max_memory_mb,
                    is_whole=is_whole and len(self.files) == 1,
                    left_out=self.left_out,
                    encoding=self.names.encoding,
                    pipes=pipes,
                ) as source:
                    try:
                        self.format = detect(source) if found == "auto" else found
                        self.read(source)
                    except TornHistoryError as torn:
                        if tolerate_torn:
                            self.notes.append(Caveat(f"torn last line dropped (line {torn.line})"))
                        else:
                            self.left_out.add_torn_end(torn)
                    self.notes.extend(source.notes)

    def read(self, source: Source) -> None:
        found = self.format
        if found in _OF_RECORDS:
            lazy(_OF_RECORDS[found])(source, self._filling())
        elif (
            found in _IN_BATCHES
            and not (self._as_records or self.names)
            and (found != "jsonl" or _are_ours(source))
        ):
            for first, entries in _IN_BATCHES[found](source):
                with self._giving_up():
                    self.builder.add_all(first, entries)
        elif found == "jsonl" and (self._as_records or _are_records(first_object(source.head), self.names)):
            read_json_records(source, self._filling())
        else:
            self.add(
                source.name, entries_in(source, found), source if found in ("json", "json-stream") else None
            )

    @contextmanager
    def _giving_up(self) -> Iterator[None]:
        """Leave it to the records if the builder misses an entry that may stand in an unclear line."""
        try:
            yield
        except HistoryError as error:
            if self.left_out.has_unclear_lines and type(error) is HistoryError:
                raise NotNativeError(error.path, error.line, error.message) from error
            raise

    def _filling(self) -> Filling:
        from .dialects.filling import Filling

        if self.records is None:
            self.records = Filling()
        return self.records

    def add(self, source: str, entries: Iterator[Entry], of_json: Source | None = None) -> None:
        first = next(entries, None)
        if first is None:
            return
        rest: Iterable[Entry] = chain([first], entries)
        if self._as_records or _are_records(first.fields, self.names):
            if of_json is not None:
                of_json.columns = lazy("json_columns:JsonColumns")()
            self._filling().add_entries(source, rest)
            return
        if is_etcd(first.fields):
            self._is_unordered = True
            rest = lazy("etcd_reports:translate_etcd")(source, rest, self.notes)
        elif "process" not in first.fields:
            rest = lazy("lone_transactions:with_own_clients")(source, rest)
        with self._giving_up():
            for line, entry in rest:
                self.builder.add(line, entry)

    def add_parsed(self, entries: Iterator[dict[str, Any]]) -> None:
        """Add a program's entries, numbered from 1. Native ones go to the builder in batches."""
        with collection_paused():
            batch = list(islice(entries, ENTRIES_PER_BATCH))
            if (
                self._as_records
                or self.names
                or not (batch and begins_natively(batch[0]))
                or is_etcd(batch[0])
            ):
                self.add(self.source, map(Entry, count(1), chain(batch, entries)))
                return
            first = 1
            while batch:
                self.builder.add_all(first, batch)
                first += len(batch)
                batch = list(islice(entries, ENTRIES_PER_BATCH))

    def log(self, keyed: Keyed, data_types: Collection[Collection[str]]) -> Log:
        from .dialects.log import Log

        table = self._filling().table()
        self.left_out.know_names(path.rpartition(".")[2] for path in table.paths)
        return Log(
            self.source,
            table,
            self.names,
            data_types,
            keyed,
            notes=[*self.notes, *filter(None, [self._filling().decimal_marks.remark])],
            left_out=self.left_out,
            format=self.format,
        )

    def history(self, keyed: Keyed, data_types: Collection[Collection[str]]) -> History:
        with collection_paused():
            if self.records and not self.builder.is_empty:
                raise HistoryError(
                    self.records.sources[0][1], None, "its fields differ from those of the other files"
                )
            if self.records:
                history = self.log(keyed, data_types).history()
                return with_tested(history, self.files[0]) if self.files else history
            fields = frozenset(self.builder.draft.invocation_fields)
            history = self.builder.finish(keyed, [*self.notes, *self.left_out.remarks()], data_types)
            history = replace(history, format=self.format, invocation_fields=fields)
            history = with_tested(history, self.files[0]) if self.files else history
            if len(self.files) > 1:
                history = replace(history, lines=None)  # line numbers are ambiguous across files
            if self._is_unordered or (len(self.files) > 1 and NO_TIME not in history.time):
                history = _by_time(history)
            return completed(history, self.names, data_types)


def log_of(history: History, names: Names, data_types: Collection[Collection[str]]) -> Log:
    """Return the log that a history was read from. That of a native file is made from the history."""
    from .dialects.log import Log, table_of

    if history.log is not None:
        return history.log
    if not history:
        raise HistoryError(history.source, None, "the history has no operations, so it has no reading")
    notes = [note for note in history.notes if not isinstance(note, Convention)]
    keyed: Keyed = "yes" if history.keyed else "no"
    return Log(
        history.source, table_of(history), names, data_types, keyed, notes=notes, format=history.format
    )


def completed(history: History, names: Names, data_types: Collection[Collection[str]]) -> History:
    """Finish a history that was read in the native format.

    The times of a history with leases are converted to nanoseconds. If it has extra fields that may affect
    the verdict, their meaning is guessed as in a foreign log.
    """
    if "grant" in history.functions:  # only for a lease does the unit of time matter
        history = lazy("times:in_nanoseconds")(history)
    if not history.unread:
        return history
    from .dialects.further_fields import may_mean_something

    if not may_mean_something(history):
        return history
    log = log_of(history, names, data_types)
    has_outcomes = not set(log.reading.outcomes) <= {"type", "error", "applied"}
    if has_outcomes or len(log.reading.fields("key")) > history.keyed:
        return replace(log.history(), tested=history.tested, invocation_fields=history.invocation_fields)
    return replace(history, log=log)


def _by_time(history: History) -> History:
    from .time_order import by_time

    return by_time(history)


def with_tested(history: History, file: Path) -> History:
    """Attach the test settings implied by the format or found in the files beside the history."""
    declared = None
    if history.format in ("polysi", "dbcop"):
        declared = WITHOUT_CLOCK
    elif file.name.startswith("history.") and history.tested is None:
        from .jepsen_store import tested

        declared = tested(file, history.functions)
    return (
        history
        if declared is None
        else replace(history, tested=declared, notes=(*history.notes, declared.remark))
    )


def begins_natively(first: Mapping[str, Any]) -> bool:
    """Return whether to try the native readers. A process such as 3.0 is pandas', whose times differ too."""
    return is_ours(first) and type(first["process"]) is not float


def _are_records(first: Mapping[str, Any] | None, names: Names) -> bool:
    """Return whether entries that begin with this one are a log in a format of its own."""
    if first is None or is_etcd(first):
        return False
    return bool(names) or not (begins_natively(first) or ("process" not in first and _is_lone(first)))


def _are_ours(source: Source) -> bool:
    """Return whether the first line of a JSON lines file uses the native field names."""
    first = first_object(source.head)
    return not first or begins_natively(first)


def entries_in(source: Source, found: str) -> Iterator[Entry]:
    if found in _IN_BATCHES:
        for first, entries in _IN_BATCHES[found](source):
            yield from map(tuple.__new__, repeat(Entry), enumerate(entries, first))
        return
    yield from lazy(_READERS[found])(source)


_IN_BATCHES = {"jsonl": read_json_lines, "jepsen-log": lazy("jepsen_log:read_jepsen_log")}
_OF_RECORDS = {"csv": "csv_table:read_csv", "log": "log_lines:read_log_lines"}
"""The readers of formats that are never native. They fill a table themselves."""
_READERS = {
    "json": "json_array:read_json_array",
    "json-stream": "json_stream:read_json_stream",
    "json-object": "json_stream:read_json_object",
    "edn": "edn:read_edn",
    "polysi": "sessions:read_polysi",
    "dbcop": "sessions:read_dbcop",
}
_is_lone = lazy("lone_transactions:is_lone_transaction")
