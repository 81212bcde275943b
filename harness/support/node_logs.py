"""Puts the lines of the nodes' logs on the run's clock, and chooses those that tell most.

Every excerpt of a span of time is made here: for the story of a failure, an outage, or a trial of a sweep.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from typing import TYPE_CHECKING, NamedTuple, Protocol

from splitbrain.systems.contract import SECOND

from ..agent.exits import without_colours
from ..agent.log_times import LOG_TIMES, POLL_SECONDS
from .log_lines import COMPLAINT, MAX_LINE_CHARACTERS, kind_of, lines_near, timed

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

ROUTINE_PER_SECOND, MIN_ROUTINE = 2, 6
NEAR_SECONDS = 2.0
LAG_SECONDS = 3 * POLL_SECONDS
"""A line may be seen this long after the answer that it belongs to."""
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

    def last_lines(self, moment: float) -> list[LogLine]:
        """Return the end of a log as if it had come at a moment. Older runs may know no time of any line."""
        return list(self._by_arrival([self.path.stat().st_size], [moment], moment))

    def _arrivals(self) -> tuple[list[int], list[float]]:
        """Return the sizes that the log had, and the second of each (`agent/log_times.py`)."""
        file = self.path.with_name(LOG_TIMES)
        sizes = []
        times = []
        if file.is_file():
            for line in file.read_bytes().split(b"\n")[:-1]:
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

    def news_since(self, moment: float, most: int) -> list[str]:
        """Return the most telling errors and new kinds of line from a second of the run on, each once."""
        logged = self.lines_around(moment)
        news = dict[str, LogLine]()
        logged = logged or self.last_lines(moment)
        earlier = {kind_of(line.text) for line in logged if line.time < moment}
        for line in (line for line in logged if line.time >= moment):
            is_error = COMPLAINT.search(line.text) and "warn" not in line.text.lower()
            if (kind := kind_of(line.text)) not in earlier or is_error:
                news.setdefault(kind, line)
        # An error may be logged for each request, and is still no routine.
        chosen = most_telling([*news.values()], logged, most, lambda line: bool(COMPLAINT.search(line.text)))
        return [line.text[:MAX_LINE_CHARACTERS] for line in chosen]


class RunClocks(Protocol):
    """When a run began, as its outcome has it."""

    @property
    def wall_clock(self) -> float | None:
        """The Unix time."""

    @property
    def clock(self) -> int:
        """This machine's monotonic time."""

    @property
    def origins(self) -> Mapping[str, int]:
        """The monotonic time of each node that is on another host."""


def logs_of_run(run: Path, clocks: RunClocks) -> list[NodeLog]:
    """Return the log of each node of a real run."""
    return [
        NodeLog(log.parent.name, log, clocks.wall_clock, clocks.origins.get(log.parent.name, clocks.clock))
        for log in sorted(run.glob("nodes/*/node.log"))
        if log.resolve().is_relative_to(run.resolve())
    ]


def most_telling(
    lines: Sequence[LogLine],
    logged: Sequence[LogLine],
    most: int,
    closeness: Callable[[LogLine], int],
    events: Sequence[float] = (),
) -> list[LogLine]:
    """Choose among some of the `logged` lines, and keep their order.

    `closeness` says how closely a line belongs to the failure, from 0 up. A kind of line that is logged more
    than `ROUTINE_PER_SECOND` times is left out, unless it is close. No node repeats a kind until all other
    kinds are shown. Within that, the closest lines come first, then those within `NEAR_SECONDS` of the time
    of one of the `events`, then complaints, and then the rarest.
    """
    if len(lines) <= most:
        return list(lines)
    counts = Counter(kind_of(line.text) for line in logged)
    routine = max(ROUTINE_PER_SECOND * (logged[-1].time - logged[0].time), MIN_ROUTINE)
    repeats = Counter[tuple[str, str, int]]()
    ranks = {}
    is_far = [all(abs(line.time - time) > NEAR_SECONDS for time in events) for line in lines]
    for number in sorted(range(len(lines)), key=lambda number: (is_far[number], -number)):
        line = lines[number]
        kind = kind_of(line.text)
        close = closeness(line)
        repeated = repeats[line.node, kind, close]
        if counts[kind] <= routine or (close and not repeated):
            ranks[number] = (repeated, -close, is_far[number], not COMPLAINT.search(line.text), counts[kind])
            repeats[line.node, kind, close] += 1
    return [lines[number] for number in sorted(sorted(ranks, key=ranks.__getitem__)[:most])]
