"""Finds the operations of a log that lack a cell, an error or an argument.

What is missing is read as null, or as "no error". It may instead just not have been recorded. That is
suspected only where the log shows that it has another way to say the same:

    an error           other answers of the function have the field, as null
    an argument        other operations of the function have one
    a result's cell    no read has an empty cell while its key may still have had no value

`histories/dialects/missing_fields.py` asks about a result or an outcome whose whole field is missing. A
log in which a key is missing is refused.
"""

from __future__ import annotations

from array import array
from collections import Counter, defaultdict
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.dialects.vocabulary import kind_of
from splitbrain.histories.history import INFO, NEVER, OK

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories import History
    from splitbrain.histories.coded import Coded
    from splitbrain.histories.dialects.log import Log

ERROR, ARGUMENT, RESULT = "error", "argument", "result"


class Gap(NamedTuple):
    """The `operation` with this index lacks the field `path`, which has this `role`."""

    operation: int
    role: str
    path: str
    line: int


def gaps_in(history: History) -> list[Gap]:
    """Return what the successful operations of a log lack."""
    log = history.log
    if log is None or log.is_native or not any(_may_lack(log, each) for each in history.functions):
        return []
    by_function: dict[str, list[tuple[int, list[int]]]] = defaultdict(list)
    seen = Counter[int]()
    counts = Counter(history.process)
    for index, process in enumerate(history.process):
        of_process = log.records_by_process.get(process, [])
        if len(of_process) == counts[process] and history.status[index] == OK:
            records = of_process[seen[process]]
            by_function[history.functions[history.f[index]]].append((index, records))
        seen[process] += 1
    gaps = [gap for function, calls in by_function.items() for gap in _gaps_of(log, function, calls)]
    empty_cells = [gap.operation for gap in gaps if gap.role == RESULT]
    if _may_mean_no_value(history, empty_cells):
        gaps = [gap for gap in gaps if gap.role != RESULT]
    return sorted(gaps)


def _roles(log: Log, function: str) -> list[str]:
    """Return the roles in which the operations of a function may have gaps."""
    return [RESULT] * (log.format == "csv") if kind_of(function) == "read" else [ERROR, ARGUMENT]


def _has(log: Log, path: str, role: str) -> Coded[bool]:
    """Return for each record whether it has a field. In a table, only an error may be empty."""
    if log.format == "csv" and role != ERROR:
        return log.table.column(path).map(lambda cell: cell not in (None, ""))
    return log.table.layouts.map(lambda names: any(f"{name}.".startswith(f"{path}.") for name in names))


def _may_lack(log: Log, function: str) -> bool:
    """Return whether any record at all lacks a field that a function needs, which is quickly seen."""
    paths = ((path, role) for role in _roles(log, function) for path in log.reading.fields(role, function))
    return not all(all(_has(log, path, role).distinct()) for path, role in paths)


def _gaps_of(log: Log, function: str, calls: list[tuple[int, list[int]]]) -> Iterator[Gap]:
    table = log.table

    @cache
    def having(path: str, role: str) -> list[bool]:
        return list(_has(log, path, role))

    def has(records: list[int], path: str, role: str) -> bool:
        return any(map(having(path, role).__getitem__, records))

    error_fields = list(map(table.column, log.reading.fields(ERROR, function)))

    def errors(records: list[int]) -> tuple[str, ...]:
        return tuple(str(field[number]) for number in records for field in error_fields if field[number])

    for role in _roles(log, function):
        paths = log.reading.fields(role, function)
        lacking = [call for call in calls if not any(has(call[1], path, role) for path in paths)]
        if role == RESULT:  # an error that is an answer, such as "key not found", stands for the cell
            empty = {index for index, _ in lacking}
            usual = {errors(records) for index, records in calls if index not in empty}
            lacking = [call for call in lacking if errors(call[1]) in usual]
        if paths and len(lacking) < len(calls):
            yield from (Gap(index, role, paths[0], table.lines[records[-1]]) for index, records in lacking)


def _may_mean_no_value(history: History, reads: list[int]) -> bool:
    """Return whether any of some reads began before its key had a value, or after it was deleted."""
    written: dict[int, int] = {}
    deleted = set()
    for index, f in enumerate(history.f):
        kind = kind_of(history.functions[f])
        if kind == "delete":
            deleted.add(history.key[index])
        elif kind != "read" and history.status[index] == OK:
            key = history.key[index]
            written[key] = min(history.complete[index], written.get(key, history.complete[index]))
    return any(
        history.key[index] in deleted
        or not NEVER < written.get(history.key[index], NEVER) < history.invoke[index]
        for index in reads
    )


def as_unknown(history: History) -> History:
    """Return the history with a timeout in place of each answer that a gap leaves open.

    A write without its argument may have written anything. So the later reads of its key are left open too.
    """
    status = array("q", history.status)
    anything: dict[int, int] = {}
    for gap in gaps_in(history):
        status[gap.operation] = INFO
        if gap.role == ARGUMENT:
            anything.setdefault(history.key[gap.operation], history.invoke[gap.operation])
    for index, key in enumerate(history.key if anything else ()):
        is_later = key in anything and history.complete[index] > anything[key]
        if is_later and status[index] == OK and kind_of(history.functions[history.f[index]]) != "write":
            status[index] = INFO
    return replace(history, status=status)
