"""The nodes' logs for a report: their lines on the run's clock, and the end of each."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ..agent.exits import without_colours
from ..agent.log_times import LOG_TIMES
from ..support.log_lines import lines_near, timed
from .text import printable

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..store.directory import RunDirectory

TAIL_BYTES = 40_000
BYTES_BEFORE, BYTES_AFTER = 2 << 20, 256 << 10
"""How much of a log is read on each side of a violation."""


class LogLine(NamedTuple):
    """A line of a node's log, at a second of the run."""

    time: float
    node: str
    text: str


class NodeLog(NamedTuple):
    """A log, with the time at which the run began by the wall clock and by its host's monotonic clock."""

    node: str
    path: Path
    wall_clock: float | None
    origin: int = 0

    def lines_around(self, moment: float) -> list[LogLine]:
        """Return the lines around a second of the run, as far as their times are known.

        The time of arrival is preferred to a line's own, which may be coarse or come from a skewed clock.
        """
        sizes, times = self._arrivals()
        if sizes:
            return list(self._by_arrival(sizes, times, moment))
        if self.wall_clock is None:
            return []
        lines = timed(lines_near(self.path, self.wall_clock, moment), self.wall_clock)
        return [LogLine(time, self.node, text) for time, text in lines if time is not None and text.strip()]

    def _arrivals(self) -> tuple[list[int], list[float]]:
        """Return the sizes that the log had, and the second of each (`agent/log_times.py`)."""
        file, sizes, times = self.path.with_name(LOG_TIMES), [], []
        for line in file.read_bytes().split(b"\n")[:-1] if file.is_file() else ():
            size, _, time = line.strip().partition(b" ")
            if size.isdigit() and time.isdigit():
                sizes.append(int(size))
                times.append((int(time) - self.origin) / SECOND)
        return sizes, times

    def _by_arrival(self, sizes: list[int], times: list[float], moment: float) -> Iterator[LogLine]:
        size_then = sizes[max(0, bisect_left(times, moment) - 1)]
        with self.path.open("rb") as file:
            offset = file.seek(max(0, size_then - BYTES_BEFORE))
            offset += len(file.readline(BYTES_AFTER)) if offset else 0
            lines = file.read(size_then + BYTES_AFTER - offset).splitlines(keepends=True)
        for line in lines:
            if text := without_colours(line.decode("utf-8", "replace")).rstrip():
                yield LogLine(times[min(bisect_right(sizes, offset), len(times) - 1)], self.node, text)
            offset += len(line)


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
    with log.open("rb") as file:
        file.seek(max(0, file.seek(0, 2) - TAIL_BYTES))
        tail = without_colours(file.read().decode("utf-8", "replace")).rstrip()
    return [printable(line) for line in tail.expandtabs().split("\n")] if tail else []
