"""Defines `Steps`, the interface through which a sweep works with messages or with disk calls."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, ClassVar

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..faults.plan import Plan
    from ..store.directory import RunDirectory
    from ..store.stored_verdict import StoredVerdict
    from .grid import Experiment
    from .inventory import Entry


@dataclass(frozen=True, kw_only=True)
class Observed:
    """What a run recorded about one try of a fault at a step."""

    is_reached: bool
    """Whether the experiment's faults hit the intended step. Only then can it pass."""
    has_struck: bool = False
    """Whether its faults were injected at all, even at another step. That is enough to cause a violation."""
    struck_reply: str | None = None
    is_tentative: bool = False
    """Whether its pass may be due to timing or to earlier experiments, so a second try has to confirm it."""
    worker: str | None = None
    """The node that was struck, if it is one of several that fetch their work. No trial can choose it."""
    is_turned_away: bool = False
    """Whether the competing operation did not send all its usual requests, and so may not have raced."""
    rival_failed: bool = False
    began: float = 0.0
    """When the experiment began, in seconds of the run."""
    unjudged: str = ""
    passed: bool = False
    """Whether the run was checked right after it, and was valid."""
    broken: frozenset[str] = frozenset()
    """The kinds of violation that such a check found."""
    is_suspect: bool = False
    is_certain: bool = True
    follow_ups: list[Experiment] = field(default_factory=list)
    """Second faults, at the steps by which the system recovered from this one."""


class Steps(ABC):
    """The part of a sweep that knows one kind of step, either messages or disk calls.

    It learns the steps, turns experiments into fault plans, and reads from a run what became of each.
    """

    per_run: ClassVar[int]
    """How many experiments share a cluster at most."""
    own_sanity_check: ClassVar[str]
    """The sanity check that fails when one experiment of a run misses its step. The others still count."""
    tiers: ClassVar[tuple[str, ...]]
    """What each tier tries, from tier 1."""

    def __init__(self, faults: Mapping[str, str]) -> None:
        self.faults = faults
        """The columns of the grid, each with its meaning."""
        self.doubts: list[str] = []
        """Sentences on what could not be swept. With any, the sweep does not pass."""
        self.remarks: list[str] = []
        self.learned_from: list[str] = []
        """The stored runs from which the steps were learned."""

    def load(self) -> tuple[Plan, float] | None:
        """Return the plan and the request rate for a run of the workload without faults.

        Returns None if the runs from which the steps are learned already have that load.
        """
        return None

    @abstractmethod
    def next_baseline(self) -> Plan | None:
        """Return the plan of the next run from which steps are learned, or None when all are known."""

    @abstractmethod
    def learn(self, run: RunDirectory, verdict: StoredVerdict) -> list[Experiment]:
        """Learn steps from the run that `next_baseline` planned, and return the experiments for them."""

    @abstractmethod
    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        """Return the fault plan of a run that carries out these experiments in order."""

    @abstractmethod
    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        """Return what a run recorded about each of its experiments that it began."""

    @abstractmethod
    def extent(self, experiments: Sequence[Experiment]) -> str:
        """Return a sentence for a passing verdict on which faults were tried at which steps."""

    def arrange(self, experiments: Sequence[Experiment]) -> None:  # noqa: B027  for subclasses
        """Move experiments to an earlier or later stage of the sweep, if the results so far call for that."""

    def may_share_a_run(self, one: Experiment, other: Experiment) -> bool:  # noqa: ARG002  for subclasses
        return True

    def first_batch(self, experiments: Sequence[Experiment]) -> list[Experiment]:
        """Return as many of these experiments as one run should carry out."""
        return list(experiments[: self.per_run])

    def messages(self, experiments: Sequence[Experiment]) -> list[Entry]:  # noqa: ARG002  for subclasses
        """Return each kind of message that was seen, and whether `experiments` injected a fault at it."""
        return []

    def doubts_on(self, experiments: Sequence[Experiment]) -> list[str]:  # noqa: ARG002  for subclasses
        """Return sentences on why the sweep as a whole can't pass, even if all its `experiments` did."""
        return []

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:  # noqa: ARG002  for subclasses
        """Return sentences on the limits of what `experiments` have shown, for the remarks of the verdict."""
        return []


def counted(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
