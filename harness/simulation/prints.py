"""Keeps what simulated nodes `print` as their logs, where it would be if they ran as processes.

A run is simulated several times, and a search makes thousands. On the terminal, their prints would bury the
verdict. With `SPLITBRAIN_SHOW_OUTPUT` they go there too.
"""

from __future__ import annotations

import os
import sys
from collections import defaultdict, deque
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from typing import TYPE_CHECKING, Any, TextIO, cast

from splitbrain.systems.contract import BaseNode
from splitbrain.systems.service.output import MAX_LOG_ENTRIES, SHOW_OUTPUT

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from types import FrameType

DEBUGGERS = ("pdb", "cmd", "bdb")
"""The modules whose output is for the user, even within a node's handler."""


class Prints:
    """The last lines that each node has printed."""

    def __init__(self) -> None:
        self._lines: dict[str, deque[str]] = defaultdict(lambda: deque([""], maxlen=MAX_LOG_ENTRIES))

    def add(self, node: str, text: str) -> None:
        """Append some text, which may begin or end within a line."""
        lines = self._lines[node]
        lines.extend((lines.pop() + text).split("\n"))

    @property
    def logs(self) -> Mapping[str, Sequence[str]]:
        """The lines by node."""
        return {node: [*lines][: None if lines[-1] else -1] for node, lines in self._lines.items()}


class _Stream:
    """Stands in for standard output or error. It passes on all that no node has written."""

    def __init__(self, real: TextIO, prints: Prints) -> None:
        self._real = real
        self._prints = prints

    def write(self, text: str) -> int:
        node = _writing_node(sys._getframe(1))  # noqa: SLF001  only the stack says who writes
        if node is not None:
            self._prints.add(node, text)
        return self._real.write(text) if node is None or os.environ.get(SHOW_OUTPUT) else len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)


def _writing_node(frame: FrameType | None) -> str | None:
    """Return the name of the node in whose method a frame runs, if there is one."""
    while frame is not None and frame.f_globals.get("__name__") not in DEBUGGERS:
        if "self" in frame.f_code.co_varnames and isinstance(node := frame.f_locals.get("self"), BaseNode):
            return getattr(node, "name", None)
        frame = frame.f_back
    return None


@contextmanager
def kept_prints() -> Iterator[Prints]:
    """Collect what nodes print during the block."""
    prints = Prints()
    out, err = (cast("TextIO", _Stream(stream, prints)) for stream in (sys.stdout, sys.stderr))
    with redirect_stdout(out), redirect_stderr(err):
        yield prints
