"""Reads the node that served each operation from a history's file, since a `History` doesn't keep it.

It is the field `node` of the completion, or else of the invocation. No other name is taken for it.
"""

from __future__ import annotations

import re
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from .errors import HistoryError
from .readers.source import Source

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from .dialects.log import Log
    from .history import History

_IN_EDN = re.compile(rb':node [":]([\w.:-]+)')


class _Entry(msgspec.Struct):
    node: str | int = ""


_decode = msgspec.json.Decoder(_Entry).decode


def named_nodes(history: History, file: Path, indices: Sequence[int]) -> list[str]:
    """Return the node of some operations; "" where the file names none, or can't be read again."""
    if history.log is not None and "node" in history.log.table.paths:
        return _in_records(history, history.log, indices)
    lines = history.lines
    by_line = _by_line(file, is_edn=history.format == "edn") if history.format in ("edn", "jsonl") else {}
    if lines is None or not by_line:
        return [""] * len(indices)

    def node_at(position: int) -> str:
        return by_line.get(lines[position], "") if 0 <= position < lines.count else ""

    return [node_at(history.complete[index]) or node_at(history.invoke[index]) for index in indices]


def _in_records(history: History, log: Log, indices: Sequence[int]) -> list[str]:
    """Other interpretations reorder operations, but not those of one process."""
    counts = Counter(history.process)
    records = {
        process: iter(numbers)
        for process, numbers in log.records_by_process.items()
        if len(numbers) == counts[process]
    }
    of_operations = [next(records[process]) if process in records else [] for process in history.process]
    words = log.table.words("node")
    return [
        next((words[number] for number in reversed(of_operations[index]) if words[number]), "")
        for index in indices
    ]


def _by_line(file: Path, *, is_edn: bool) -> dict[int, str]:
    field, read = (b":node ", _of_edn) if is_edn else (b'"node"', _of_json)
    found: dict[int, str] = {}
    with suppress(HistoryError, OSError):
        if file.is_file():  # a pipe would block
            with Source(file) as source:
                for block in (each for each in source.blocks() if field in each.text):
                    lines = enumerate(block.lines, block.first)
                    found |= {number: read(line) for number, line in lines if field in line}
    return found


def _of_edn(line: bytes) -> str:
    found = _IN_EDN.search(line)
    return found[1].decode() if found else ""


def _of_json(line: bytes) -> str:
    try:
        return str(_decode(line).node)
    except (ValueError, RecursionError):
        return ""
