"""The matrix of seeded bugs (`campaign/matrix/summary.py`).

A seeded bug is a deliberate mistake in a reference system. The matrix shows whether searches find each one.
It has a row for each bug, and a column for each backend and choice of faults. A control is the same search
without the bug, which should find nothing.

`kinds` are kinds of violation, such as "LIN", and `trouble` is the error that kept a search from running.
"""

from __future__ import annotations

from ...judging.conclusion.summary import ManyRuns
from ...simulation.rule_coverage import RuleCoverage
from ...support.documents import Document


class Column(Document, frozen=True, kw_only=True):
    """A column of the table of seeded bugs: a backend, and the faults to use (None for the defaults)."""

    on: str
    faults: tuple[str, ...] | None = None


class ControlResult(Document, frozen=True, kw_only=True):
    """The result of searching a system without its seeded bug, on the same backend with the same faults."""

    runs: int = 0
    kinds: tuple[str, ...] = ()
    trouble: str = ""


class Cell(Column, frozen=True, kw_only=True):
    """The results of the searches for one seeded bug, on one backend with one choice of faults.

    There were `tries` searches with `runs` runs in all, and `found` of the searches found the bug. `median`
    is the median of the seconds that this took. `result` is "found", "survived" (never found), "other
    verdict" (found as an unexpected kind of violation), "fails anyway" (the system also fails without the
    bug) or "not tried".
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
    replay: str = ""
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


class SearchWithoutBug(Column, frozen=True, kw_only=True):
    """A search of a system without a seeded bug."""

    system: str
    plan_of: str | None = None
    """The bug whose plan of faults it ran under, if any."""
    runs: int = 0
    seconds: float = 0.0
    promised: bool = True
    """Whether the system claims to survive its faults."""
    kinds: tuple[str, ...] = ()
    summary: str = ""
    trouble: str = ""
    replay: str | None = None


class Matrix(ManyRuns, frozen=True, kw_only=True):
    """The result of `bugs --matrix`: a row for each seeded bug, and the searches without any bug.

    `coverage` says for each system which protocol rules the searches without a bug have exercised.
    """

    columns: tuple[Column, ...]
    bugs: tuple[BugRow, ...]
    controls: tuple[SearchWithoutBug, ...]
    coverage: dict[str, RuleCoverage]
