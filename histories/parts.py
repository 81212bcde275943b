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
    """The index of the whole operation in the original draft."""
    f: str
    key: Any
    value: Any
    status: int
    result: Any
    final: bool


def part_of(draft: Draft, row: int, place: int = 0) -> Part:
    """Return a whole operation as a `Part`, for the caller to modify with `_replace`."""
    end = None
    if draft.complete[row] != NEVER:
        end = (draft.complete[row], place)
    return Part(
        begin=(draft.invoke[row], place),
        end=end,
        row=row,
        f=draft.functions[draft.f[row]],
        key=draft.keys.table[draft.key[row]],
        value=draft.values[row],
        status=draft.status[row],
        result=draft.results[row],
        final=row in draft.final,
    )


def made_of(draft: Draft, parts: Sequence[Part]) -> Draft:
    """Return a new draft that has these parts as its operations."""
    position_of = _number_moments(draft, parts)
    split = Draft()
    for index, part in enumerate(sorted(parts, key=lambda part: part.begin)):
        # `begin` takes the entry that was counted last as the invocation.
        split.lines.count = position_of[part.begin] + 1
        split.begin(draft.process[part.row], part.f, part.key, part.value, draft.time[part.row])
        split.status[index] = part.status
        split.results[index] = part.result
        split.end_time[index] = draft.end_time[part.row]
        if part.end is not None:
            split.complete[index] = position_of[part.end]
        if part.final:
            split.final.add(index)
        _copy_details(draft, part.row, split, index)
    split.nemesis = [{**entry, "position": position_of[entry["position"], 0]} for entry in draft.nemesis]
    split.lines = Lines.of(draft.lines[old_position] for old_position, _ in position_of)
    return split


def _number_moments(draft: Draft, parts: Sequence[Part]) -> dict[tuple[int, int], int]:
    """Return the new position of each nemesis entry, and of each part's beginning and end, in order."""
    moments = {(entry["position"], 0) for entry in draft.nemesis}
    moments.update(part.begin for part in parts)
    moments.update(part.end for part in parts if part.end is not None)
    return {moment: position for position, moment in enumerate(sorted(moments))}


def _copy_details(original: Draft, row: int, split: Draft, index: int) -> None:
    """Give a part what only some operations have."""
    if row in original.unapplied:
        split.unapplied.add(index)
    if row in original.errors:
        split.errors[index] = original.errors[row]
    if row in original.unread:
        split.add_unread(index, original.unread[row])
    if row in original.written:
        split.add_written(index, original.written[row])
