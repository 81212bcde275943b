"""Where a command tells the user what it is doing."""

from __future__ import annotations

from dataclasses import dataclass, field
from io import StringIO
from typing import TYPE_CHECKING, TextIO

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True)
class Console:
    """`say` gets whole sentences, and `stream` the line of progress. By default nobody sees either."""

    say: Callable[[str], object] = lambda _sentence: None
    stream: TextIO = field(default_factory=StringIO)
    verbose: bool = False
