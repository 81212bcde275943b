r"""Jepsen's log: operations among whatever else was logged.

    INFO  jepsen.util - 4	:invoke	:cas	[2 4]
    2016-01-01 10:00:00,000{GMT}	INFO	[jepsen worker 3] jepsen.util: 3	:info	:write	4	:timed-out

What follows the process is EDN: type, function, value and perhaps an error, separated by tabs or spaces.
Lines without a process and a type go to `left_out.py`. A line that has both and can't be read is unclear.
In a fail or an info a keyword stands in the place of the value
to give the reason (`:timed-out`); it is read as the error.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ..errors import TornHistoryError
from .edn import parse_forms
from .edn_values import MapKeys
from .json_lines import Batch
from .left_out import COMMENT, MARKED_AS_COMMENT, TORN

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .source import Source

OPERATION = re.compile(
    r"(?:^|\s)(?P<process>-?[0-9]{1,18}|:nemesis)\s+:(?P<type>invoke|ok|fail|info)(?:\s+(?P<rest>.*))?$"
)
FUNCTION = re.compile(r":(?P<f>\S+)(?:\s+(?P<rest>.*))?$")
PIECE = re.compile(
    r"(?<!:type ):(?:invoke|ok|fail|info)\s++:[\w-]++\s|^:?[a-z]{0,6}+(?:\t|\s{2,}+):[\w-]++\t|^:[\w-]++\t"
)
"""What is left of an operation without its process. The maps in Jepsen's analysis have other spaces."""
COMMENTED = re.compile(rf"\s*(?:{COMMENT})".encode())
SECOND = re.compile(r"\s(?:[0-9]++|:nemesis)\s++:(?:invoke|ok|fail|info)\s++:[\w-]++\s")
NEED_VALUES = frozenset({("ok", "read"), ("invoke", "write"), ("invoke", "cas")})
"""Jepsen prints even nil, so such a line without a value has lost its end."""
KEYWORD = re.compile(r":\S+")
MAX_CACHED_TEXTS, MAX_CACHED_TEXT_CHARS = 1024, 80
"""Size of the parse cache, and the longest cached text in characters. Logs repeat a few texts."""


def read_jepsen_log(source: Source) -> Iterator[Batch]:
    """Yield the operations of a Jepsen log, and note its other lines in `source.left_out`."""
    left_out = source.left_out
    keys = MapKeys()
    for block in source.blocks():
        batch = Batch(block.first, [])
        for number, line in enumerate(block.lines, block.first):
            try:
                fields = parse_line(line, keys)
            except ValueError as error:
                yield batch
                if block.torn:
                    raise TornHistoryError(source.name, number, str(error)) from error
                left_out.add(source.name, number, line.decode(), f"can't be read ({error})")
                batch = Batch(number + 1, [])
                continue
            if fields is not None and (
                not COMMENTED.match(line) or left_out.admits(source.name, number, MARKED_AS_COMMENT)
            ):
                batch.entries.append(fields)
                continue
            if batch.entries:
                yield batch
            batch = Batch(number + 1, [])
            if fields is None and line.strip():
                if block.torn:
                    raise TornHistoryError(source.name, number, "expected a newline at its end")
                text = line.decode()
                left_out.add(source.name, number, text, TORN if PIECE.search(text) else "")
        left_out.know_lines(source.name, (line for line in block.lines if OPERATION.search(line.decode())))
        yield batch


def parse_line(line: bytes, keys: MapKeys | None = None) -> dict[str, Any] | None:
    """Return the operation that a line holds, None if it holds none; raises `ValueError` with the reason."""
    match = OPERATION.search(line.decode().rstrip())
    if match is None:
        return None
    process, kind, rest = match.groups("")
    if process == ":nemesis":
        return {"process": "nemesis", **_fields(kind, rest, operation=False)}
    told = _remembered(kind, rest) if len(rest) <= MAX_CACHED_TEXT_CHARS and "{" not in rest else None
    fields = {"process": int(process), **(told or _fields(kind, rest, operation=True, keys=keys))}
    if type(fields.get("value")) is list:
        fields["value"] = fields["value"][:]
    return fields


@lru_cache(MAX_CACHED_TEXTS)
def _remembered(kind: str, rest: str) -> dict[str, Any] | None:
    """Return the fields, or None if a shallow copy of the value would share mutable objects."""
    fields = _fields(kind, rest, operation=True)
    value = fields.get("value")
    parts = [fields.get("error"), *(value if type(value) is list else [value])]
    return None if any(isinstance(each, list | dict) for each in parts) else fields


def _fields(kind: str, rest: str, *, operation: bool, keys: MapKeys | None = None) -> dict[str, Any]:
    function = FUNCTION.match(rest)
    if function is None:
        raise ValueError(f"found {rest[:40]!r} after :{kind}, expected a function such as :read")
    if operation and not function["rest"] and (kind, function["f"]) in NEED_VALUES:
        raise ValueError(
            f"the line ends after :{function['f']}, expected a value; write nil if there was none"
        )
    if SECOND.search(rest):
        raise ValueError("found a second operation in the line; put it on a line of its own")
    told = _value_and_error(kind, function["rest"] or "", keys, operation=operation)
    return {"type": kind, "f": function["f"], **told}


def _value_and_error(kind: str, text: str, keys: MapKeys | None, *, operation: bool) -> dict[str, Any]:
    """Parse the value and error after the function. Nemesis lines may contain arbitrary text."""
    try:
        forms = parse_forms(text, keys)
    except ValueError as error:
        if not operation:
            return {"value": text}
        if kind in {"fail", "info"}:
            return {"error": text}
        raise ValueError(f"the value is not EDN: {error}") from error
    if kind in {"fail", "info"} and operation and len(forms) == 1 and KEYWORD.match(text):
        return {"error": forms[0]}
    fields: dict[str, Any] = {"value": forms[0] if forms else None}
    if len(forms) > 1 and kind == "invoke" and operation:
        raise ValueError("something follows the value of an invocation, expected the end of the line")
    if len(forms) > 1:
        fields["error"] = forms[1] if len(forms) == 2 else forms[1:]
    return fields
