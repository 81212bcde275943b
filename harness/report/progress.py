"""The progress line of a run, on standard error.

On a terminal the line is redrawn in place, at most five times a second. Elsewhere (a CI log) a plain line is
written when the state has changed, at most every five seconds, and otherwise once a minute. Time is the run's
own, as given to `update`. If standard error can't be written, progress stops but the run continues.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, NamedTuple, Self, TextIO

from ..support.terminal import overwrite_line
from .text import shorten, terminal_width

if TYPE_CHECKING:
    from collections.abc import Sequence

REDRAW_SECONDS = 0.2
LOG_LINE_SECONDS = 5.0
UNCHANGED_LOG_LINE_SECONDS = 60.0
RATE_WINDOW_SECONDS = 1.0
PHASES = {
    "drain": "waiting for open operations",
    "heal": "ending the faults",
    "recovery": "recovering",
    "final": "last operations",
}


class Sample(NamedTuple):
    """How many operations had completed at an instant."""

    elapsed: float
    completed: int


class LiveLine:
    """A progress line as a context manager. It limits its own rate, so callers may update it at any time."""

    def __init__(self, stream: TextIO | None = None, width: int | None = None) -> None:
        """Write to `stream` (standard error), at most `width` (the terminal's) columns wide."""
        self._stream = sys.stderr if stream is None else stream
        self._width = width
        self._on_terminal = self._stream.isatty()
        self._interval = REDRAW_SECONDS if self._on_terminal else LOG_LINE_SECONDS
        self._due = 0.0 if self._on_terminal else LOG_LINE_SECONDS
        self._due_unchanged = 0.0
        self._shown_state: object = None
        self._line = ""
        self._shown = ""
        self._silent = False
        self._since = Sample(0.0, 0)
        self._rate = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        """Leave the last state on the screen, and the cursor below it."""
        if self._line and self._line != self._shown:
            self._draw()
        if self._on_terminal and self._shown:
            self._write("\n")

    def update(
        self,
        *,
        elapsed: float,
        duration: float,
        ok: int,
        fail: int,
        info: int,
        rate: float | None = None,
        faults: Sequence[str] = (),
        phase: str = "",
        skipped: float = 0.0,
    ) -> None:
        """Update the progress line with a run's elapsed seconds, counts of outcomes and active faults.

        `rate` is in operations a second. If it is None, it is measured over the last second or so. `phase`
        names the phase after the faults. `skipped` are the seconds by which the nodes' clocks were moved
        forward. A sweep's trials have no planned length, and pass a `duration` of 0.
        """
        completed = ok + fail + info
        if completed < self._since.completed:  # the run is being made again
            self._since = Sample(elapsed, completed)
        passed = elapsed - self._since.elapsed
        if passed >= RATE_WINDOW_SECONDS or (self._since.completed == 0 and passed > 0):
            self._rate = (completed - self._since.completed) / passed
            self._since = Sample(elapsed, completed)
        speed = f"{self._rate if rate is None else rate:6,.0f} ops/s"
        counts = f"ok {ok:,}  failed {fail:,}  unknown {info:,}"
        on = f"faults: {', '.join(faults)}" if faults else PHASES.get(phase, phase) or "no faults now"
        times = f"{elapsed:5.1f}/{duration:.1f} s"
        if not duration or elapsed > duration:  # a run waits for its system as long as that takes
            times = f"{elapsed:5.1f} s".ljust(len(times) if duration else 0)
        if skipped:
            times = f"{elapsed:5.1f} s, for the nodes {elapsed + skipped:,.0f} s"
        self.say(f"{times}  {speed}  {counts}  {on}", elapsed, state=on)

    def say(self, line: str, elapsed: float, *, at_once: bool = False, state: object = None) -> None:
        """Set the text of the progress line, and draw it unless it was drawn very recently.

        If the output is no terminal, a line is written only when `state` changes, or once a minute.
        """
        self._line = line
        is_wanted = self._on_terminal or state != self._shown_state or elapsed >= self._due_unchanged
        if at_once or (is_wanted and elapsed >= self._due):
            self._shown_state = state
            self._due_unchanged = elapsed + UNCHANGED_LOG_LINE_SECONDS
            self._due = elapsed + self._interval
            self._draw()

    def tell(self, sentence: str) -> None:
        """Write a sentence that stays; the progress line continues below it."""
        self._write(sentence, over=self._on_terminal)
        self._write("\n")

    def _draw(self) -> None:
        self._shown = self._line
        if self._on_terminal:
            width = terminal_width() if self._width is None else self._width
            self._write(shorten(self._line, width - 1), over=True)
        else:
            self._write(self._line + "\n")

    def _write(self, text: str, *, over: bool = False) -> None:
        if self._silent:
            return
        try:
            if over:
                overwrite_line(self._stream, text)
            else:
                self._stream.write(text)
            self._stream.flush()
        except (OSError, ValueError):  # ValueError: the stream was closed
            self._silent = True
