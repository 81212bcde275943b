"""The verdict of a sweep, as `explore --sweep` returns and prints it. `verdict.py` makes it."""

from __future__ import annotations

from ..judging.conclusion.summary import ManyRuns
from ..store.evidence import StoredViolation
from ..support.documents import Document
from .inventory import Entry


class CausingTrial(Document, frozen=True, kw_only=True):
    """The fault and the step that have caused a violation, and whether that was on a fresh cluster."""

    group: str
    step: str
    fault: str
    rival: str | None
    was_alone: bool


class SweepFinding(StoredViolation, frozen=True, kw_only=True, omit_defaults=True):
    """A finding of a sweep, and the `run` that shows it."""

    kind: str
    summary: str
    finding: str
    run: str
    found_after: float
    has_faults: bool
    cause: CausingTrial | None


class Tier(Document, frozen=True, kw_only=True):
    """A stage of a sweep, with how many of its `trials` have a result."""

    tier: int
    name: str
    trials: int
    done: int


class Cell(Document, frozen=True, kw_only=True):
    """The worst result of one fault at one step, among those of its `rivals`."""

    result: str
    kinds: tuple[str, ...]
    rivals: tuple[str, ...]
    run: str | None


class Row(Document, frozen=True, kw_only=True):
    """A step, with a cell for each fault that is tried there."""

    group: str
    step: str
    cells: dict[str, Cell]


class MessageGroup(Document, frozen=True, kw_only=True):
    """The kinds of message of which the same has become."""

    status: str
    meaning: str
    is_doubt: bool
    kinds: tuple[Entry, ...]


class SweepVerdict(ManyRuns, frozen=True, kw_only=True):
    """The verdict of a sweep. `trials` counts them by result, and `faults` says what each fault does."""

    system: str
    workload: str
    seconds: float
    violations: tuple[SweepFinding, ...]
    trials: dict[str, int]
    tiers: tuple[Tier, ...]
    faults: dict[str, str]
    grid: tuple[Row, ...]
    messages: tuple[MessageGroup, ...]
    learned_from: tuple[str, ...]
    remarks: tuple[str, ...]
    page: str
