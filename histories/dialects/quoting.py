"""Quotes operations as their log has them. Beside a witness, that shows a field that was misread."""

from __future__ import annotations

import json
from bisect import bisect_left
from collections import Counter
from contextlib import suppress
from itertools import compress, count
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import HistoryError
from ..readers.source import Source

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ..history import History
    from .records import LogRecord

OF_LINES = ("jsonl", "log", "csv", "edn")
"""The formats in which a record usually is a line."""
MAX_CHARS = 400


def quoted(history: History, positions: Iterable[int]) -> dict[int, list[str]]:
    """Return the lines of the operations that were invoked at some positions, each after a table's header.

    Nothing is quoted unless the reading was guessed. A record that is not one line of a file that can be read
    again is written as JSON.
    """
    log = history.log
    if log is None or log.is_native:
        return {}
    found = {}
    for position in positions:
        index = bisect_left(history.invoke, position)
        process = history.process[index]
        # Other interpretations reorder operations, but not those of one process.
        process_records = log.records_by_process.get(process, [])
        if len(process_records) == history.process.count(process):
            found[position] = [
                log.table.record(each) for each in process_records[history.process[:index].count(process)]
            ]
    table = log.table
    wanted = {record.line for records in found.values() for record in records}
    numbers = compress(count(), map(wanted.__contains__, table.lines))
    places = Counter((table.source(number), table.lines[number]) for number in numbers)
    texts = dict[tuple[str, int], str]()
    headers = dict[str, list[str]]()
    if log.format in OF_LINES:
        for source in {record.source for records in found.values() for record in records}:
            first = table.record(next(number for number, name in table.sources if name == source))
            lines = _lines_of(
                source, wanted.union(range(1, first.line) if log.format == "csv" else ()), log.names.encoding
            )
            texts |= {(source, line): text for line, text in lines.items() if places[source, line] == 1}
            name = next(iter(first.fields))
            headers[source] = [
                f"{n}: {text}" for n, text in lines.items() if n < first.line and name in text
            ][-1:]
    has_several = len(table.sources) > 1

    def line_of(record: LogRecord) -> str:
        text = texts.get((record.source, record.line), "")
        text = text if text and text.count("{") == text.count("}") else as_json(record)
        name = f"{Path(record.source).name}:" * has_several
        return f"{name}{record.line}: {text if len(text) <= MAX_CHARS else f'{text[:MAX_CHARS]}...'}"

    return {
        position: [*headers.get(records[0].source, ()), *map(line_of, records)]
        for position, records in found.items()
    }


def quoted_in_any_format(history: History, positions: Sequence[int]) -> list[str]:
    """Return the lines of those operations in one list, also if the file is in the native format."""
    if found := quoted(history, positions):
        return list(dict.fromkeys(line for lines in found.values() for line in lines))
    lines = {line for pair in native_lines(history, positions).values() for line in pair}
    return sorted(lines, key=lambda line: int(line.partition(":")[0]))


def native_lines(history: History, positions: Iterable[int]) -> dict[int, list[str]]:
    """Return the numbered lines of each operation's invocation and completion, in a native format."""
    if history.lines is None or history.format not in (*OF_LINES, "jepsen-log"):
        return {}
    numbers = {}
    for position in positions:
        ends = (position, history.complete[bisect_left(history.invoke, position)])
        numbers[position] = [history.lines[end] for end in ends if 0 <= end < history.lines.count]
    texts = _lines_of(
        history.source, {number for pair in numbers.values() for number in pair}, history.encoding
    )
    return {
        position: [f"{number}: {texts[number][:MAX_CHARS]}" for number in pair if number in texts]
        for position, pair in numbers.items()
    }


def _lines_of(path: str, numbers: set[int], encoding: str | None) -> dict[int, str]:
    """Return some lines of a file; none of a pipe, which can't be read again."""
    found: dict[int, str] = {}
    with suppress(HistoryError, OSError):
        if Path(path).is_file():
            with Source(path, encoding=encoding) as source:
                for block in source.blocks():
                    lines: Sequence[bytes] = block.lines
                    for number in sorted(numbers.intersection(range(block.first, block.first + len(lines)))):
                        found[number] = lines[number - block.first].decode().strip()
    return found


def as_json(record: LogRecord) -> str:
    """Return a record without the columns that repeat the parts of its objects and lists."""
    fields = record.fields
    whole = {name for name, value in fields.items() if isinstance(value, dict | list)}
    outermost = {name: value for name, value in fields.items() if name.rpartition(".")[0] not in whole}
    return json.dumps(outermost, ensure_ascii=False, default=str)
