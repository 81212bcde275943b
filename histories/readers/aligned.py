"""Tables whose columns are aligned with spaces, as `column -t` and many commands print them."""

from __future__ import annotations

import re

WORD = re.compile(r'"(?:[^"]|"")*+"|\S+')
CELL = re.compile(r'"(?:[^"]|"")*+"|\S+(?: \S+)*')
"""Words with single spaces between them, as in a date with a time."""


class Aligned:
    """Puts tabs between the cells of such a table."""

    def __init__(self, header: str) -> None:
        self._starts = [name.start() for name in WORD.finditer(header)]
        self._has_wide_gaps = len(CELL.findall(header)) == len(self._starts)

    def with_tabs(self, line: str) -> str:
        """Return a line without its end, and with a tab after each cell but the last.

        A cell may be empty only where all others begin exactly below their names. Elsewhere nothing shows
        which one is missing, so the row gets too few cells, and is refused.
        """
        cells = {cell.start(): cell[0] for cell in CELL.finditer(line)}
        if self._has_wide_gaps and len(cells) > 1 and cells.keys() <= set(self._starts):
            return "\t".join(cells.get(start, "") for start in self._starts)
        if len(cells) == len(self._starts):
            return "\t".join(cells.values())
        return "\t".join(WORD.findall(line))
