"""The progress of work that makes many simulated runs of one failure, such as shrinking it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self, TextIO

from ..support.terminal import overwrite_line
from .text import plural

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..search.shrink.shrinker import Size


class SearchProgress:
    """Shows the progress of a search or of shrinking, in one line on a terminal."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._shown = ""
        self._terminal = self._stream.isatty()

    def __call__(self, name: str, size: Size, runs: int) -> None:
        """Show the current size of the case that is being shrunk, whenever it has become smaller."""
        text = f"{size}, {plural(size.nodes, 'node')}"
        self._show_progress(f"{text}  (try {runs}, now working on: {name})", text)

    def searching(self, runs: int, kinds: Mapping[str, int]) -> None:
        """Show how many runs a search has made and which violations it has seen, every hundred runs."""
        seen = ", ".join(f"{kind} in {many}" for kind, many in kinds.items()) or "nothing yet"
        self._show_progress(f"{plural(runs, 'run')}, {seen}", str(runs // 100))

    def futures(self, futures: int, seconds: float) -> None:
        """Say how many reruns were made, every ten seconds."""
        self._show_progress(f"{plural(futures, 'rerun')} in {seconds:.0f} s", str(seconds // 10))

    def revisions(self, runs: int, left: int, seconds: float) -> None:
        """Say how many runs of revisions there were and how many commits are left, every ten seconds."""
        line = f"{plural(runs, 'run')} in {seconds:.0f} s, {plural(left, 'commit')} left"
        self._show_progress(line, f"{seconds // 10} {left}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        """Clear the line of a terminal."""
        if self._terminal:
            overwrite_line(self._stream)

    def _show_progress(self, line: str, news: str) -> None:
        if self._terminal:
            overwrite_line(self._stream, line)
        elif news != self._shown:
            print(line, file=self._stream, flush=True)
        self._shown = news
