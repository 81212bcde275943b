"""What a sweep needs to know of a kind of step: messages, or calls on a disk."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...faults.plan import Plan
    from ...store.directory import RunDirectory
    from .grid import Experiment


@dataclass(frozen=True, kw_only=True)
class Observed:
    """What a run recorded of one experiment."""

    is_reached: bool
    astray: str = ""
    """Why its fault may have struck something other than its step."""
    is_tentative: bool = False
    """Whether its pass may be due to timing or to earlier experiments, so a second try has to confirm it."""
    is_turned_away: bool = False
    """Whether its rival stopped short of what it usually sends, and so may not have raced."""
    rival_failed: bool = False
    is_impossible: bool = False
    """Whether its step turned out to come only where no fault can strike. A remark then says so."""
    began: float = 0.0
    """Seconds into the run."""
    unjudged: str = ""
    passed: bool = False
    """Whether the run was checked right after it, and was valid."""
    broken: frozenset[str] = frozenset()
    """The kinds of violation that such a check found."""
    is_suspect: bool = False
    is_certain: bool = True
    follow_ups: list[Experiment] = field(default_factory=list)
    """Second faults, at the steps by which the system recovered from this one."""
    at_first_call: list[Experiment] = field(default_factory=list)
    """Experiments that try the same where its step is sure to come. They are added if it was missed."""


class Steps(ABC):
    """Learns steps, and turns experiments into plans and runs into observations."""

    per_run: ClassVar[int]
    """How many experiments share a cluster at most."""
    own_gate: ClassVar[str]
    """The sanity check that fails when one experiment of a run misses its step. The others still count."""

    def __init__(self, faults: Mapping[str, str]) -> None:
        self.faults = faults
        """The columns of the grid, each with its meaning."""
        self.doubts: list[str] = []
        """Sentences on what could not be swept. With any, the sweep does not pass."""
        self.remarks: list[str] = []
        self.learned_from: list[str] = []
        """The stored runs from which the steps were learned."""

    @property
    def teaches_steps(self) -> bool:
        """Whether the present lesson is one from which steps are learned, and no mere control."""
        return True

    @abstractmethod
    def next_lesson(self) -> Plan | None:
        """Return the plan of the next run from which steps are learned, or None when all are known."""

    @abstractmethod
    def learn(self, run: RunDirectory, verdict: Mapping[str, Any]) -> list[Experiment]:
        """Take the run of that plan, and return the experiments it leads to, the most promising first."""

    @abstractmethod
    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        """Return the plan of a run that carries these out in order."""

    @abstractmethod
    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        """Return what that run recorded of each experiment that it began."""

    def may_share_a_run(self, one: Experiment, other: Experiment) -> bool:
        return one.group == other.group

    def first_batch(self, experiments: Sequence[Experiment]) -> list[Experiment]:
        """Return as many of these as one run is to carry out."""
        return list(experiments[: self.per_run])

    def books(self) -> dict[str, Any] | None:
        """Return what was seen and what became of it, as the verdict has it, if there are such books."""
        return None

    def doubts_on(self, experiments: Sequence[Experiment]) -> list[str]:  # noqa: ARG002  for subclasses
        """Return sentences on why these results are no pass, even if each of them is one."""
        return []

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:  # noqa: ARG002  for subclasses
        """Return sentences on how to read these results."""
        return []
