"""Puts the lines of the nodes' logs on the run's clock, and chooses the most informative ones.

Every excerpt of a span of time is made here: for the story of a failure, an outage, or a trial of a sweep.

A line gets its time in one of two ways. Beside a node's log, a file `LOG_TIMES` records each size that the
log had, and when; a line has arrived when the log first grew beyond its start. Without that file, the time
stamp in the line itself is used.

The kind of a line (`kind_of`) is its text without what differs from one occurrence to the next. A
complaint is a line with a word such as "error" or "failed". A caller's `closeness` says how closely a line
belongs to the failure, from 0 up.
"""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, Protocol

from splitbrain.systems.contract import SECOND
from splitbrain.systems.shortening import ELLIPSIS, beginning_of

from ..agent.exits import without_colours
from ..agent.log_times import LOG_NAME, LOG_TIMES, POLL_SECONDS
from .log_lines import (
    COMPLAINT,
    MAX_LINE_CHARACTERS,
    SAMPLE_BYTES,
    has_whole_seconds,
    kind_of,
    lines_near,
    timed,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

ROUTINE_PER_SECOND, MIN_ROUTINE = 2, 6
"""A kind of line is routine if it comes more often than this rate, and more than `MIN_ROUTINE` times."""
NEAR_SECONDS = 2.0
LAG_SECONDS = 3 * POLL_SECONDS
"""A line may be seen this long after the answer that it belongs to."""
BYTES_BEFORE, BYTES_AFTER = 2 << 20, 256 << 10
"""How much of a log is read on each side of a violation."""
JOURNAL_NAME = re.compile(r"(?i)\d{3}|wal|journal|raft|commit|data|redo|append")
"""File names that suggest a store's data, such as 000012.log, and not a log for people."""
MAX_OWN_LOGS = 3
"""Of a node's own logs, those that were written last are read."""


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
        A stamp of whole seconds is put at the end of its second, so that no line stands before its cause. In
        the second of `moment`, it is put at that moment.
        """
        sizes, times = self._arrivals()
        if sizes:
            return list(self._by_arrival(sizes, times, moment))
        if self.wall_clock is None:
            return []
        lines = timed(lines_near(self.path, self.wall_clock, moment), self.wall_clock)
        dated = [LogLine(time, self.node, text) for time, text in lines if time is not None and text.strip()]
        if not has_whole_seconds(line.text for line in dated):
            return dated
        return [
            line._replace(time=moment if line.time <= moment < line.time + 1 else line.time + 1)
            for line in dated
        ]

    def last_lines(self, moment: float) -> list[LogLine]:
        """Return the last lines of the log, all with the time `moment`.

        This is for older runs, in which the time of no line may be known.
        """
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
        """Yield the lines from `BYTES_BEFORE` before the log's end at `moment` to `BYTES_AFTER` after it.

        With the `sizes` 100 and 250 at the `times` 1.0 and 2.0, a line that begins at byte 120 gets 2.0.
        """
        size_then = sizes[max(0, bisect_left(times, moment) - 1)]
        with self.path.open("rb") as file:
            offset = file.seek(max(0, size_then - BYTES_BEFORE))
            # Skip the rest of a line that the seek has cut.
            offset += len(file.readline(BYTES_AFTER)) if offset else 0
            lines = file.read(size_then + BYTES_AFTER - offset).splitlines(keepends=True)
            if lines and file.read(1) and not lines[-1].endswith(b"\n"):
                lines[-1] = lines[-1].rstrip() + ELLIPSIS.encode()
        for line in lines:
            if text := without_colours(line.decode("utf-8", "replace")).rstrip():
                yield LogLine(times[min(bisect_right(sizes, offset), len(times) - 1)], self.node, text)
            offset += len(line)

    def news_since(self, moment: float, most: int) -> list[str]:
        """Return up to `most` of the errors and new kinds of line that were logged from second `moment` on.

        Each kind of line is returned only once.
        """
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
        return [beginning_of(line.text, MAX_LINE_CHARACTERS) for line in chosen]


class RunClocks(Protocol):
    """The time at which a run began, by several clocks, as the run's outcome records it."""

    @property
    def wall_clock(self) -> float | None:
        """The Unix time at which the run began, if it is known."""

    @property
    def clock(self) -> int:
        """This machine's monotonic time when the run began."""

    @property
    def origins(self) -> Mapping[str, int]:
        """For each node on another host, that host's monotonic time when the run began."""


def logs_of_run(run: Path, clocks: RunClocks) -> list[NodeLog]:
    """Return the log of each node of a real run."""
    return [
        NodeLog(log.parent.name, log, clocks.wall_clock, clocks.origins.get(log.parent.name, clocks.clock))
        for log in sorted(run.glob("nodes/*/node.log"))
        if log.resolve().is_relative_to(run.resolve())
    ]


def own_logs_of_run(run: Path, clocks: RunClocks) -> list[NodeLog]:
    """Return the logs that servers wrote into their own folders, as far as the run has kept those."""
    logs = []
    for folder in sorted(run.glob("nodes/*/")):
        named = (file for file in folder.rglob("*") if file.parent != folder and LOG_NAME.search(file.name))
        kept = (file for file in named if file.is_file() and file.resolve().is_relative_to(run.resolve()))
        texts = sorted(filter(_is_text, kept), key=lambda file: (-file.stat().st_mtime, file))
        logs += [NodeLog(folder.name, file, clocks.wall_clock) for file in texts[:MAX_OWN_LOGS]]
    return logs


def _is_text(file: Path) -> bool:
    """Return whether a file is a log for people to read.

    Many stores call their journal a log too. A journal is binary, or has a `JOURNAL_NAME` and no times of
    day.
    """
    with suppress(OSError), file.open("rb") as content:
        start = content.read(SAMPLE_BYTES)
        lines = start.decode("utf-8", "replace").splitlines()
        is_dated = any(time is not None for time, _ in timed(lines, 0))
        return b"\0" not in start and (is_dated or (bool(start) and not JOURNAL_NAME.search(file.name)))
    return False


def without_routine(
    lines: Sequence[LogLine],
    logged: Sequence[LogLine],
    calm_until: float,
    faults: int,
    closeness: Callable[[LogLine], int],
) -> list[LogLine]:
    """Leave out the lines that tell nothing new, unless they are close to the failure.

    A kind of line is routine if its node had logged it often before `calm_until`, and more often than the
    number of `faults` explains. Of any other kind, a node's first and last lines are kept.
    """
    earlier = Counter((line.node, kind_of(line.text)) for line in logged if line.time < calm_until)
    by_kind = defaultdict(list)
    for line in lines:
        by_kind[line.node, kind_of(line.text), closeness(line)].append(line)
    kept = set[LogLine]()
    for (node, kind, close), alike in by_kind.items():
        if earlier[node, kind] <= max(MIN_ROUTINE, faults + 1):
            kept.update((alike[0], alike[-1]))
        elif close:
            kept.add(alike[-1])
    return [line for line in dict.fromkeys(lines) if line in kept]


def most_telling(
    lines: Sequence[LogLine],
    logged: Sequence[LogLine],
    most: int,
    closeness: Callable[[LogLine], int],
    events: Sequence[float] = (),
) -> list[LogLine]:
    """Return the `most` most informative of `lines`, in their order. `logged` has all lines that were read.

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
    # A node's first line of a kind in this order counts as not repeated: the latest of those near an event.
    for number in sorted(range(len(lines)), key=lambda number: (is_far[number], -number)):
        line = lines[number]
        kind = kind_of(line.text)
        close = closeness(line)
        repeated = repeats[line.node, kind, close]
        if counts[kind] <= routine or (close and not repeated):
            ranks[number] = (repeated, -close, is_far[number], not COMPLAINT.search(line.text), counts[kind])
            repeats[line.node, kind, close] += 1
    return [lines[number] for number in sorted(sorted(ranks, key=ranks.__getitem__)[:most])]
