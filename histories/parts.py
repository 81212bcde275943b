"""Replaces non-atomic operations by parts, each of which may take effect at any time during the operation.

Positions are renumbered as if the parts had been logged. Line numbers remain those of the file.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from .history import NEVER, Draft, Lines

if TYPE_CHECKING:
    from collections.abc import Sequence


class Part(NamedTuple):
    """An operation, or a part of one. `begin` and `end` are (position in the file, tie-breaker)."""

    begin: tuple[int, int]
    end: tuple[int, int] | None
    row: int
    f: str
    key: Any
    value: Any
    status: int
    result: Any
    final: bool


def part_of(draft: Draft, row: int, place: int = 0) -> Part:
    """Return a whole operation as a `Part`, for the caller to modify with `_replace`."""
    return Part(
        begin=(draft.invoke[row], place),
        end=None if draft.complete[row] == NEVER else (draft.complete[row], place),
        row=row,
        f=draft.functions[draft.f[row]],
        key=draft.keys.table[draft.key[row]],
        value=draft.values[row],
        status=draft.status[row],
        result=draft.results[row],
        final=row in draft.final,
    )


def made_of(draft: Draft, parts: Sequence[Part]) -> Draft:
    """Return the draft with these parts as its operations."""
    moments = {(each["position"], 0) for each in draft.nemesis}
    moments |= {part.begin for part in parts} | {part.end for part in parts if part.end is not None}
    position = {moment: number for number, moment in enumerate(sorted(moments))}
    read = Draft()
    for index, part in enumerate(sorted(parts, key=lambda part: part.begin)):
        row = part.row
        read.lines.count = position[part.begin] + 1
        read.begin(draft.process[row], part.f, part.key, part.value, draft.time[row])
        read.status[-1], read.results[-1], read.end_time[-1] = part.status, part.result, draft.end_time[row]
        if part.end is not None:
            read.complete[-1] = position[part.end]
        if row in draft.unapplied:
            read.unapplied.add(index)
        if part.final:
            read.final.add(index)
        if row in draft.errors:
            read.errors[index] = draft.errors[row]
    read.nemesis = [{**each, "position": position[each["position"], 0]} for each in draft.nemesis]
    read.lines = Lines.of(draft.lines[at] for at, _ in position)
    return read
