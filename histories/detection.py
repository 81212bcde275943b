"""Detects the format of a history file from its first characters.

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
"""

from __future__ import annotations

import json
import re
from importlib import import_module
from typing import TYPE_CHECKING, Any

from .errors import NoHistoryError
from .readers.etcd_reports import is_etcd
from .readers.names import is_ours, names_process

if TYPE_CHECKING:
    from collections.abc import Callable

    from .readers.source import Source


def lazy_reader(reference: str) -> Callable[..., Any]:
    """Return a function of a reader, "module:name", which is imported when it is first called."""
    module, _, name = reference.partition(":")

    def call(*arguments: Any) -> Any:
        return getattr(import_module(f"{__package__}.readers.{module}"), name)(*arguments)

    return call


def has_our_names(source: Source) -> bool:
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


BLANK = rb"[\s,]*"
JSON_OBJECT = re.compile(rb'\{\s*(?:"[^"\\]*(?:\\.[^"\\]*)*"\s*:|\}|\Z|"[^"]*\Z)', re.DOTALL)
JSON_ARRAY = re.compile(rb"\[\s*(?:\]|\Z)")
EDN = re.compile(rb"[{(;]|#\S|\[" + BLANK + rb"(?:[{(;#\]]|\Z)")
LOG = re.compile(rb"(?m)(?:^|\s)(?:-?[0-9]{1,18}|:nemesis)[ \t]+:(?:invoke|ok|fail|info)(?:\s|$)")


_holds_list = lazy_reader("json_stream:holds_list")
_is_dbcop = lazy_reader("sessions:is_dbcop")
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
    ("polysi", lazy_reader("sessions:is_polysi")),
    ("json", _is_array),
    ("log", PYTHON.match),
    ("edn", EDN.match),
    ("jepsen-log", LOG.search),
    ("csv", lazy_reader("csv_table:find_header")),
    ("log", lazy_reader("log_lines:holds_entries")),
    ("csv", lazy_reader("csv_table:lacks_header")),  # its reader says what is missing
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
