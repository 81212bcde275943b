"""The matrix of seeded bugs (`campaign/matrix/summary.py`).

A seeded bug is a deliberate mistake in a reference system. The matrix shows whether searches find each one.
It has a row for each bug, and a column for each backend and choice of faults. A control is the same search
without the bug, which should find nothing.

These classes only declare the JSON fields that the reports read. `kinds` are kinds of violation, such as
"LIN", and `trouble` is the error that kept a search from running.
"""

from __future__ import annotations

from . import Document
from .searches import RuleCoverage
from .verdict import Conclusion


class Column(Document, frozen=True, kw_only=True):
    """A backend, and the faults if they were chosen."""

    on: str
    faults: tuple[str, ...] | None = None


class ControlResult(Document, frozen=True, kw_only=True):
    """What a system showed without the bug, under the conditions of one cell."""

    runs: int = 0
    kinds: tuple[str, ...] = ()
    trouble: str = ""


class Cell(Column, frozen=True, kw_only=True):
    """The searches for one bug in one column. `median` is the seconds until it was found.

    There were `tries` searches with `runs` runs in all, and `found` of the searches found it. `result` is
    "found", "survived" (never found), "other verdict" (found as an unexpected kind), "fails anyway" (so does
    the control) or "not tried".
    """

    result: str
    tries: int
    found: int
    runs: int
    failures: int
    per_1000: float | None = None
    """The `failures` per 1,000 runs."""
    median: float | None = None
    kinds: dict[str, int] = {}
    trouble: str = ""
    control: ControlResult


class BugRow(Document, frozen=True, kw_only=True):
    """A seeded bug, with the kinds of violation that it should cause as `verdicts`."""

    system: str
    bugs: tuple[str, ...]
    number: str = ""
    summary: str = ""
    source: str = ""
    verdicts: tuple[str, ...]
    worst: str = ""
    """The worst `result` of its cells."""
    cells: tuple[Cell, ...]


class Control(Column, frozen=True, kw_only=True):
    """A search of a system without a seeded bug."""

    system: str
    plan_of: str | None = None
    """The bug whose plan of faults it ran under, if any."""
    kinds: tuple[str, ...] = ()
    summary: str = ""
    trouble: str = ""
    replay: str | None = None


class Matrix(Conclusion, frozen=True, kw_only=True):
    """The whole matrix, with the coverage of each system's controls."""

    columns: tuple[Column, ...]
    bugs: tuple[BugRow, ...]
    controls: tuple[Control, ...]
    coverage: dict[str, RuleCoverage]
