"""Excerpts of the nodes' logs for a report: the end of each, and the lines around the violation."""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ..agent.exits import without_colours
from ..support.log_lines import lines_near, timed
from .text import clock, printable, shorten

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..spec.record import Outcome
    from ..store.directory import RunDirectory

TAIL_BYTES = 40_000
LINES_BEFORE, LINES_AFTER = 25, 8
MAX_LINE_CHARS = 600


class LogExcerpt(NamedTuple):
    """The end of a log with its caption, and its lines around the violation if they have times."""

    node: str
    caption: str
    tail: str
    near: str


def log_excerpts(
    directory: RunDirectory, outcome: Outcome | None, moment: int | None
) -> Iterator[LogExcerpt]:
    """Yield an excerpt of each log that isn't empty. `moment` is the violation's, in nanoseconds."""
    for path in (*sorted(directory.nodes.glob("*/node.log")), *directory.nodes.glob("clients.log")):
        near: list[str] = []
        if moment is not None and outcome is not None and outcome.wall_clock is not None:
            began, second = outcome.wall_clock, moment / SECOND
            near = lines_around(lines_near(path, began, second), began, second)
        with path.open("rb") as file:
            size = file.seek(0, 2)
            file.seek(max(0, size - TAIL_BYTES))
            tail = without_colours(file.read().decode("utf-8", "replace")).rstrip()
        if tail:
            yield LogExcerpt(
                path.parent.name if path.name == "node.log" else path.stem,
                "whole log" if size <= TAIL_BYTES else f"end of the log ({path} has {size:,} bytes)",
                "\n".join(map(printable, tail.expandtabs().split("\n"))),
                "\n".join(near),
            )


def lines_around(lines: Iterable[str], began: float, moment: float) -> list[str]:
    """Return the lines of a log around a moment of a run, which `began` at that Unix time.

    A marker stands at the moment. A log without times gives no lines.
    """
    before: deque[str] = deque(maxlen=LINES_BEFORE)
    after: list[str] = []
    time: float | None = None
    for time, line in timed(lines, began):
        text = shorten(printable(line.rstrip().expandtabs()), MAX_LINE_CHARS)
        (after if after or (time is not None and time > moment) else before).append(text)
        if len(after) == LINES_AFTER:
            break
    return [] if time is None else [*before, f"──── violation at {clock(moment)} ────", *after]
