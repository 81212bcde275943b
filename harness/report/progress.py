"""A progress line, on standard error.

On a terminal the line is redrawn in place, at most five times a second. Elsewhere (a CI log) a plain line is
written when the state has changed, at most every five seconds, and otherwise once a minute. Time is that
given to `say`. If standard error can't be written, progress stops but the work continues.
"""

from __future__ import annotations

import sys
from typing import Self, TextIO

from ..support.terminal import overwrite_line
from .text import shorten, terminal_width

REDRAW_SECONDS = 0.2
LOG_LINE_SECONDS = 5.0
UNCHANGED_LOG_LINE_SECONDS = 60.0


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

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        """Leave the last state on the screen, and the cursor below it."""
        if self._line and self._line != self._shown:
            self._draw()
        if self._on_terminal and self._shown:
            self._write("\n")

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

    def erase(self) -> None:
        """Take the line off a terminal, and forget it, so that it is not drawn again at the end."""
        if self._on_terminal and self._shown:
            self._write("", over=True)
        self._line = self._shown = ""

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
