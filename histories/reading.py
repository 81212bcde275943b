"""Detects the format of a history file from its first characters, and reads it in one pass.

    {"process": ...}            an object a line: JSON lines
    {"process": ... {           objects over several lines, or a history inside an object: JSON as well
    {:process ...}              any other map: EDN, a map a line
    [{"process": ...}, ...]     JSON array; so is []
    [{:process ...} ...] (...)  EDN, one vector or list
    ; comment, #tag             EDN
    INFO  jepsen.util - 3 :ok   any line with a process and a type: a Jepsen log
    w(0,1,2,3)  [[{"events": ...  sessions of transactions: PolySI and Plume, dbcop
    client,op,start,end         a header line: a table
    12:00 INFO {"process": ...  any line with an object or with name=value pairs: a log

Any of them may be compressed (`readers/packed.py`) and may use other field names (`readers/names.py`).
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from importlib import import_module
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from .builder import HistoryBuilder, show
from .conventions import TRANSACTION
from .directories import files_of, unread_beside
from .errors import HistoryError, MemoryLimitError, NoHistoryError, TornHistoryError
from .gc_pause import collection_paused
from .history import INFO, NO_TIME, WITHOUT_CLOCK, History
from .kafka import is_kafka
from .keys import KEYED, Keyed
from .readers.etcd_reports import is_etcd, translate_etcd
from .readers.json_lines import read_json_lines
from .readers.names import Names, is_ours, names_process
from .readers.source import Entry, Source

if TYPE_CHECKING:
    from .readers.translator import Translator


Format: TypeAlias = Literal["auto", "jsonl", "json", "edn", "jepsen-log", "csv", "log", "polysi", "dbcop"]
FORMATS: tuple[Format, ...] = ("auto", "jsonl", "json", "edn", "jepsen-log", "csv", "log", "polysi", "dbcop")
SCANNER_MIN_BYTES = 1 << 15
"""File size in bytes from which the scanner is faster than the general readers."""
OURS = Names()
"""No renamings."""


def read_history(
    path: str | os.PathLike[str],
    format: Format = "auto",  # noqa: A002 - the word of the command line's option
    keyed: Keyed = "auto",
    *,
    names: Names = OURS,
    data_types: Collection[Collection[str]] = (),
    tolerate_torn: bool = False,
    max_memory_mb: float | None = None,
) -> History:
    """Read a history in one pass from a file, pipe, device, or directory (see `directories`).

    `format` is one of `FORMATS`: "auto" decides from the content, never from the name. `keyed` selects
    whether values are Jepsen's tuples of key and value (see `keys`). `names` renames fields and functions.
    `data_types` lists the functions of each candidate data type, to which synonyms are mapped (see
    `function_names`). With `tolerate_torn` a truncated last entry is dropped and reported in `notes`.
    Reading ends with `MemoryLimitError` when this process holds more than `max_memory_mb`.

    Raises `HistoryError`, naming file and line, for anything else that is not a history or can't be read, and
    `ValueError` for an unknown option.
    """
    if format not in FORMATS:
        raise ValueError(f"unknown format {format!r}, expected one of {', '.join(FORMATS)}")
    files = files_of(Path(path))
    if len(files) == 1 and not names and format in ("auto", "jsonl", "edn") and keyed in KEYED:
        with collection_paused():
            scanned = _scanned(
                files[0], os.fspath(path), format, keyed, data_types=data_types, max_memory_mb=max_memory_mb
            )
        if scanned is not None:
            return _with_tested(scanned, files[0])
    builder, translator = HistoryBuilder(os.fspath(path)), _lazy("translator:Translator")(names)
    notes = unread_beside(Path(path))
    found: str = format
    with collection_paused():
        for file in files:
            with Source(file, max_memory_mb) as source:
                try:
                    found = detect(source) if format == "auto" else format
                    _read(source, found, builder, translator)
                except TornHistoryError as torn:
                    if not tolerate_torn:
                        raise
                    notes.append(f"torn last line dropped (line {torn.line})")
                notes.extend(source.notes)
        history = replace(translator.finish(builder.finish(keyed, notes, data_types)), format=found)
        history = _with_tested(history, files[0])
        if len(files) > 1:
            history = replace(history, lines=None)  # line numbers are ambiguous across files
        sorts = translator.whole or (len(files) > 1 and NO_TIME not in history.time)
        return _by_time(history) if sorts else history


def _lazy(reference: str) -> Callable[..., Any]:
    """Return a function of a reader, "module:name", which is imported when it is first called."""
    module, _, name = reference.partition(":")

    def call(*arguments: Any) -> Any:
        return getattr(import_module(f"{__package__}.readers.{module}"), name)(*arguments)

    return call


def _by_time(history: History) -> History:
    from .time_order import by_time  # noqa: PLC0415 - most files are in order

    return by_time(history)


def _scanned(
    file: Path,
    name: str,
    found: str,
    keyed: Keyed,
    *,
    data_types: Collection[Collection[str]],
    max_memory_mb: float | None,
) -> History | None:
    """Read a file with the compiled scanner, if it can. A pipe can't be read again, so it is not tried."""
    if not os.path.isfile(file) or file.stat().st_size < SCANNER_MIN_BYTES:  # noqa: PTH113 - it raises nothing
        return None
    from .readers.scanner import scan_file  # noqa: PLC0415 - small files don't need it

    try:
        with Source(file, max_memory_mb) as source:
            found = detect(source) if found == "auto" else found
            scanned = scan_file(source, edn=found == "edn") if found in ("jsonl", "edn") else None
    except MemoryLimitError:
        raise
    except HistoryError:  # the general reader may find something wrong earlier in the file
        return None
    if scanned is None or source.notes:
        return None
    history = None
    if keyed != "yes" and TRANSACTION in scanned.draft.functions:
        from .readers.transactions import as_transactions  # noqa: PLC0415 - as above

        history = as_transactions(scanned, name)
    if history is None:
        history = HistoryBuilder(name, scanned.with_values()).finish(keyed, (), data_types)
    if is_kafka(history) and INFO in history.status:
        return None  # the scanner drops the values of timeouts, which hold offsets here
    return replace(history, format=found)


def _with_tested(history: History, file: Path) -> History:
    """Attach the test settings implied by the format or found in the files beside the history."""
    said = None
    if history.format in ("polysi", "dbcop"):
        said = WITHOUT_CLOCK
    elif file.name.startswith("history.") and history.tested is None:
        from .jepsen_store import tested  # noqa: PLC0415 - only a file of this name may lie in a store

        said = tested(file, history.functions)
    return history if said is None else replace(history, tested=said, notes=(*history.notes, said.remark))


def read_entries(
    entries: Iterable[Mapping[str, Any]],
    source: str = "<memory>",
    keyed: Keyed = "auto",
    *,
    names: Names = OURS,
    data_types: Collection[Collection[str]] = (),
) -> History:
    """Read entries that are already parsed, exactly as `read_history` reads them from a file.

    Raises `HistoryError` for anything that is not a history.
    """

    def numbered() -> Iterator[Entry]:
        for line, entry in enumerate(entries, 1):
            if not isinstance(entry, Mapping):
                raise HistoryError(source, line, f"found {show(entry)}, expected an object")
            yield Entry(line, dict(entry))

    builder, translator = HistoryBuilder(source), _lazy("translator:Translator")(names)
    for line, entry in _in_our_names(numbered(), source, translator):
        builder.add(line, entry)
    history = translator.finish(builder.finish(keyed, (), data_types))
    return _by_time(history) if translator.whole else history


def _read(source: Source, found: str, builder: HistoryBuilder, translator: Translator) -> None:
    foreign = found in ("csv", "log") or (found.startswith("json") and NAMED_PROCESS.search(source.head))
    if found in _IN_BATCHES and not (foreign or translator.names) and (found != "jsonl" or _are_ours(source)):
        for first, entries in _IN_BATCHES[found](source):
            builder.add_all(first, entries)
        return
    read = _entries(source, found)
    if foreign:
        ours: Iterable[Entry] = translator.translate(source.name, read, is_log=found == "log")
    else:
        ours = _in_our_names(read, source.name, translator)
    for line, entry in ours:
        builder.add(line, entry)


def _are_ours(source: Source) -> bool:
    """Return whether the first line of a JSON lines file uses the native field names."""
    first = _first_object(source.head)
    return first is None or not first or (is_ours(first) and not names_process(first))


def _first_object(head: bytes) -> dict[str, Any] | None:
    """Return the object that a text begins with, if the text holds the whole of it."""
    return _decoded(head.decode(errors="replace").lstrip())[0]


def _decoded(text: str) -> tuple[dict[str, Any] | None, int]:
    """Return the object that a text begins with, and its end; None if there is no complete object."""
    try:
        value, end = json.JSONDecoder().raw_decode(text)
    except (ValueError, RecursionError):
        return None, 0
    return (value, end) if isinstance(value, dict) else (None, 0)


def _entries(source: Source, found: str) -> Iterator[Entry]:
    if found in _IN_BATCHES:
        for first, entries in _IN_BATCHES[found](source):
            for line, entry in enumerate(entries, first):
                yield Entry(line, entry)
        return
    yield from _lazy(_READERS[found])(source)


def _in_our_names(entries: Iterator[Entry], source: str, translator: Translator) -> Iterable[Entry]:
    """Translate the entries if the first has foreign field names, or the caller gave renamings."""
    first = next(entries, None)
    if first is None:
        return ()
    rest = chain([first], entries)
    if is_etcd(first.fields):
        translator.whole = True
        return translate_etcd(source, rest, translator.remarks)
    plain = is_ours(first.fields) and not names_process(first.fields) and not translator.names
    return rest if plain else translator.translate(source, rest)


_IN_BATCHES = {"jsonl": read_json_lines, "jepsen-log": _lazy("jepsen_log:read_jepsen_log")}
_READERS = {
    "json": "json_array:read_json_array",
    "json-stream": "json_stream:read_json_stream",
    "json-object": "json_stream:read_json_object",
    "edn": "edn:read_edn",
    "csv": "csv_table:read_csv",
    "log": "log_lines:read_log_lines",
    "polysi": "sessions:read_polysi",
    "dbcop": "sessions:read_dbcop",
}

NAMED_PROCESS = re.compile(rb'"process"\s*:\s*"(?!nemesis")')
BLANK = rb"[\s,]*"
JSON_OBJECT = re.compile(rb'\{\s*(?:"[^"\\]*(?:\\.[^"\\]*)*"\s*:|\}|\Z|"[^"]*\Z)', re.DOTALL)
JSON_ARRAY = re.compile(rb"\[\s*(?:\]|\Z)")
EDN = re.compile(rb"[{(;]|#\S|\[" + BLANK + rb"(?:[{(;#\]]|\Z)")
LOG = re.compile(rb"(?m)(?:^|\s)(?:-?[0-9]{1,18}|:nemesis)[ \t]+:(?:invoke|ok|fail|info)(?:\s|$)")


_holds_list = _lazy("json_stream:holds_list")
_is_dbcop = _lazy("sessions:is_dbcop")
PYTHON = re.compile(rb"\{'")
"""The beginning of a printed Python dict."""
PYTHON_LIST = re.compile(rb"\[\s*[\[({]*'")
ARCHIVES = (b"PK\x03\x04", b"7z\xbc\xaf")


def detect(source: Source) -> str:
    """Return the format that the first characters of a file show; an empty file is JSON lines.

    Raises `HistoryError` for a file that is none of them.
    """
    head = source.head.lstrip()
    if not head:
        return "jsonl"
    if head.startswith(ARCHIVES) or head[257:262] == b"ustar":
        raise NoHistoryError(
            source.name, None, "this is an archive: unpack it, or save it as CSV if it is a spreadsheet"
        )
    if PYTHON_LIST.match(head):
        raise NoHistoryError(
            source.name, 1, "this is a list as Python prints it, not JSON; write it with json.dump"
        )
    if JSON_OBJECT.match(head) and not (b'"data"' in head and _is_dbcop(head)):
        return _detect_objects(head)
    for name, recognise in RECOGNISED:
        if recognise(head):
            return name
    raise NoHistoryError(
        source.name,
        1,
        "the format is not recognised, expected JSON lines, a JSON array, EDN, a table or a log; "
        "name it with --format",
    )


def _is_array(head: bytes) -> bool:
    inside = JSON_OBJECT.match(head[1:].lstrip()) is not None
    return JSON_ARRAY.match(head) is not None or (head.startswith(b"[") and inside)


RECOGNISED: tuple[tuple[str, Callable[[bytes], object]], ...] = (
    ("dbcop", _is_dbcop),
    ("polysi", _lazy("sessions:is_polysi")),
    ("json", _is_array),
    ("log", PYTHON.match),
    ("edn", EDN.match),
    ("jepsen-log", LOG.search),
    ("csv", _lazy("csv_table:find_header")),
    ("log", _lazy("log_lines:holds_entries")),
)
"""Format detectors, the most reliable first."""


def _detect_objects(head: bytes) -> str:
    """Distinguish JSON lines, multi-line objects, and one object that contains a history."""
    text = head.decode(errors="replace")
    first, end = _decoded(text)
    if first is None:  # it is malformed, or longer than the head
        line, ends, _ = text.partition("\n")
        if ends and not line.rstrip().endswith(("{", "[", ",")):
            return "jsonl"
        return "json-object" if _holds_list(text, len(text)) else "json-stream" if ends else "jsonl"
    if is_ours(first) or not text[end:].strip():
        held = not is_ours(first) and _holds_list(text, end)
        if held and not is_etcd(first):
            return "json-object"
    if "\n" in text[:end]:
        return "json-stream"
    return "log" if text[end : end + 1] == "," else "jsonl"
