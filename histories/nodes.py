"""Reads the node that served each operation from a history's file, since a `History` doesn't keep it.

It is the field `node` of the completion, or else of the invocation. No other name is taken for it.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from .errors import HistoryError
from .readers.source import Source

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from pathlib import Path

    from .dialects.log import Log
    from .history import History
    from .readers.source import Block

_IN_EDN = re.compile(rb':node [":]([\w.:-]+)')


class _Entry(msgspec.Struct):
    node: str | int = ""


_decode = msgspec.json.Decoder(_Entry).decode


def named_nodes(history: History, file: Path, indices: Sequence[int]) -> list[str]:
    """Return the node of some operations; "" where the file names none, or can't be read again."""
    log = history.log
    if log is not None and (paths := [path for path in log.table.paths if path.lower() == "node"]):
        return _in_records(history, log, paths[0], indices)
    lines = history.lines
    nodes = [""] * len(indices)
    field, read = _FORMATS.get(history.format, (b"", _of_json))
    if lines is None or not field or not any(field in block.text for block in _blocks(file)):
        return nodes
    for column in (history.complete, history.invoke):
        positions = ((place, column[index]) for place, index in enumerate(indices) if not nodes[place])
        places = {lines[position]: place for place, position in positions if 0 <= position < lines.count}
        for number, line in _lines(file, places.keys()):
            nodes[places[number]] = read(line)
    return nodes


def _in_records(history: History, log: Log, path: str, indices: Sequence[int]) -> list[str]:
    """Return the field at `path` in the log's records of some operations, or "" where there is none.

    Records are matched to operations process by process, since reading a log may reorder operations, but not
    those of one process.
    """
    counts = Counter(history.process)
    records = {
        process: iter(numbers)
        for process, numbers in log.records_by_process.items()
        if len(numbers) == counts[process]
    }
    of_operations = [next(records[process]) if process in records else [] for process in history.process]
    words = log.table.words(path)
    return [
        next((words[number] for number in reversed(of_operations[index]) if words[number]), "")
        for index in indices
    ]


def _blocks(file: Path) -> Iterator[Block]:
    with suppress(HistoryError, OSError):
        if file.is_file():  # a pipe would block
            with Source(file, is_only_shown=True) as source:
                yield from source.blocks()


def _lines(file: Path, numbers: Iterable[int]) -> Iterator[tuple[int, bytes]]:
    wanted = sorted(numbers)
    if not wanted:
        return
    for block in _blocks(file):
        start, stop = (
            bisect_left(wanted, block.first + offset) for offset in (0, block.text.count(b"\n") + block.torn)
        )
        lines = block.lines if start < stop else []
        yield from ((number, lines[number - block.first]) for number in wanted[start:stop])


def _of_edn(line: bytes) -> str:
    found = _IN_EDN.search(line)
    return found[1].decode() if found else ""


def _of_json(line: bytes) -> str:
    try:
        return str(_decode(line).node)
    except (ValueError, RecursionError):
        return ""


_FORMATS = {"edn": (b":node ", _of_edn), "jsonl": (b'"node"', _of_json)}
"""How a format spells the field, and the function that reads it from a line."""
