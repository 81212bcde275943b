"""Formats the SQL of a trial as text, with a column per connection. Each line can be pasted into a client."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .stepper import Line, Transcript

COLUMN_WIDTH = 32
"""The width of a connection's column. A statement may be wider, since each line has only one."""


def as_text(script: Transcript) -> str:
    """Return the setup, the columns under the names of their connections, and what was read afterwards."""
    heads = "".join(f"-- {name}".ljust(COLUMN_WIDTH) for name in script.connections).rstrip()
    parts = [
        [f"{each};" for each in script.setup],
        [heads, *(text for line in script.lines for text in _texts(line))],
        [text for line in script.afterwards for text in _texts(line)],
    ]
    return "\n\n".join("\n".join(part) for part in parts)


def _texts(line: Line) -> Iterator[str]:
    margin = " " * COLUMN_WIDTH * line.connection
    if line.sql:
        yield f"{margin}{line.sql};"
    if line.comment:
        yield f"{margin}-- {line.comment}"
