"""The verdicts of a search in simulation, as `explore` returns and prints them. `verdict.py` makes them.

A finding is a set of failures that look alike, and a known one has been accepted by the user.
"""

from __future__ import annotations

from ..backends.sim.overrides import CrashPoint
from ..judging.conclusion.summary import ManyRuns
from ..simulation.rule_coverage import RuleCoverage
from ..store.evidence import StoredViolation
from ..store.stored_verdict import NotTested
from ..support.documents import Document
from .extent import Reached


class ViolatedKind(StoredViolation, frozen=True, kw_only=True, omit_defaults=True):
    """A kind of violation that a search found, with the replay `file` of its first seed and its command."""

    kind: str
    summary: str
    runs: int
    seeds: tuple[int, ...]
    file: str | None
    replay: str | None


class KnownFinding(Document, frozen=True, kw_only=True):
    """A known finding that showed in some runs."""

    finding: str
    runs: int
    summary: str
    file: str | None
    replay: str | None


class UndecidedSeed(Document, frozen=True, kw_only=True):
    """A run without a verdict."""

    seed: int
    reason: str
    file: str | None


class UndecidedGroup(Document, frozen=True, kw_only=True):
    """The runs that had no verdict for one reason."""

    reason: str
    causes: tuple[str, ...]
    has_answers: bool
    runs: int
    seeds: tuple[int, ...]


class UndecidedRuns(Document, frozen=True, kw_only=True):
    """The runs of a search that had no verdict."""

    runs: int
    seeds: tuple[UndecidedSeed, ...]
    reasons: tuple[UndecidedGroup, ...]


class ChecksOff(NotTested, frozen=True, kw_only=True, omit_defaults=True):
    """What a simulated search did not test."""

    checks: tuple[str, ...]


class SimulatedVerdict(ManyRuns, frozen=True, kw_only=True):
    """The verdict of random simulated runs, one for each seed."""

    system: str
    bugs: tuple[str, ...]
    first_seed: int
    virtual_hours: float
    node_steps: int
    seconds: float
    violations: tuple[ViolatedKind, ...]
    known: tuple[KnownFinding, ...]
    unrepeated: tuple[int, ...]
    """The seeds whose violation did not show again when they were repeated."""
    divergence: str | None
    """How the first run differed in another process."""
    undecided: UndecidedRuns
    longest_outage: str
    extent: Reached
    not_tested: ChecksOff
    milestones: dict[str, int]
    """For each event that a good search should reach, how many runs did."""
    coverage: RuleCoverage


class HarmfulCrash(StoredViolation, frozen=True, kw_only=True, omit_defaults=True):
    """A violation that follows from a crash at one point."""

    kind: str
    summary: str
    crash: CrashPoint


class CrashVerdict(ManyRuns, frozen=True, kw_only=True):
    """The verdict of one simulated scenario, with a crash at each of its points in turn."""

    system: str
    bugs: tuple[str, ...]
    points: int
    tried: int
    seconds: float
    violations: tuple[HarmfulCrash, ...]
    files: dict[str, str]
    """A replay file for each kind of violation."""
