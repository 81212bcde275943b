"""The end of each node's log, for a report."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.shortening import end_of_file

from ..agent.exits import without_colours
from ..support.log_lines import open_log
from .text import printable

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..store.directory import RunDirectory

TAIL_BYTES = 40_000


class LogTail(NamedTuple):
    """The end of a log, with its caption."""

    node: str
    caption: str
    tail: str


def log_tails(directory: RunDirectory) -> Iterator[LogTail]:
    """Yield the end of each log that isn't empty."""
    for path in (*sorted(directory.nodes.glob("*/node.log")), *directory.nodes.glob("clients.log")):
        if lines := last_lines(path):
            size = path.stat().st_size
            yield LogTail(
                path.parent.name if path.name == "node.log" else path.stem,
                "whole log" if size <= TAIL_BYTES else f"end of the log ({path} has {size:,} bytes)",
                "\n".join(lines),
            )


def last_lines(log: Path) -> list[str]:
    """Return the lines in the last `TAIL_BYTES` of a log, safe to print."""
    with open_log(log) as file:
        tail = without_colours(end_of_file(file, TAIL_BYTES)).rstrip()
    return [printable(line) for line in tail.expandtabs().split("\n")] if tail else []
