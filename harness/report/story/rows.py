"""The story of a failure: the faults, leaders, notes, evidence and log lines around it, as rows in time.

`build.py` chooses the rows. Each is printed with its time, its node, and the sign of its source (`MARKS`).
"""

from __future__ import annotations

from bisect import bisect_left
from operator import attrgetter
from typing import TYPE_CHECKING, Literal, NamedTuple

from splitbrain.checkers.values import listed

from ...support.log_lines import MAX_LINE_CHARACTERS
from ...support.node_logs import LogLine
from ..text import clock, printable, shorten

if TYPE_CHECKING:
    from collections.abc import Sequence

LINES_AROUND_A_ROW = 25
MARKS = {"fault": "**", "leader": "==", "note": "--", "witness": ">>", "log": "  "}
MEANINGS = {"fault": "faults", "leader": "leaders", "note": "the nodes' notes", "witness": "the evidence"}


class Row(NamedTuple):
    """One line in the timeline of a failure: what happened on which node, at which second of the run."""

    time: float
    node: str
    text: str
    source: Literal["fault", "leader", "note", "witness", "log"] = "log"
    leads: bool = False
    """For a row of the source "leader": whether the node claims to lead from now on."""
    is_wrong: bool = False
    """For a row of the source "witness": whether it is the wrong answer, or a failure of an outage."""


class FailureStory(NamedTuple):
    """The `rows` of a story, all `logged` lines that were read for it, and `remarks` on what it lacks."""

    title: str
    rows: Sequence[Row]
    logged: Sequence[LogLine]
    remarks: Sequence[str]

    @property
    def legend(self) -> str:
        """A text that explains the marks in front of the story's rows, such as "** faults"."""
        sources = {row.source for row in self.rows}
        return listed([f"{MARKS[source]} {words}" for source, words in MEANINGS.items() if source in sources])

    @property
    def heading(self) -> str:
        """The sentence above the story's rows, with the failure's title and the legend."""
        return f"The story of this failure ({self.title}), with {self.legend}:"

    def line(self, row: Row) -> str:
        """Return a row as text that is safe to print."""
        node = row.node.ljust(max(len(other.node) for other in self.rows))
        text = row.text if row.source == "fault" else shorten(row.text.expandtabs(), MAX_LINE_CHARACTERS)
        return printable(f"{clock(row.time):>10}  {node} {MARKS[row.source]} {text}")

    def lines(self) -> list[str]:
        """Return the rows and the remarks as text."""
        return [*map(self.line, self.rows), *self.remarks]

    def logs_at(self, row: Row) -> tuple[list[str], list[str]]:
        """Return the lines of all logs just before a row, and just after it."""
        # The lines before the row stop at `end`, and those after it begin at `start`. A row that is itself a
        # log line lies between the two.
        end = start = bisect_left(self.logged, row.time, key=attrgetter("time"))
        if row.source == "log":
            end = self.logged.index(LogLine(row.time, row.node, row.text), start)
            start = end + 1
        before = self.logged[max(0, end - LINES_AROUND_A_ROW) : end]
        after = self.logged[start : start + LINES_AROUND_A_ROW]
        return [self.line(Row(*line)) for line in before], [self.line(Row(*line)) for line in after]
