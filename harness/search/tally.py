"""Adds up the runs of a search. `verdict.py` draws the conclusion."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..simulation.coverage import Coverage, merge
from .extent import Extent
from .generate.cases import draw
from .generate.space import Limits
from .passing import Undecided
from .successes import Successes

if TYPE_CHECKING:
    from ..spec.run_spec import RunSpec
    from ..store.run_journals import Run
    from .task import Task


@dataclass
class SearchResult:
    """The combined result of the runs so far. `virtual` is nanoseconds, `seconds` real ones."""

    task: Task
    first: int
    runs: int = 0
    virtual: int = 0
    steps: int = 0
    seconds: float = 0.0
    findings: list[Run] = field(default_factory=list)
    """The runs with a confirmed violation. The kind of the first check is the last of their `kinds`."""
    unrepeated: dict[int, str] = field(default_factory=dict)
    """The violations that did not come back, by seed."""
    undecided: dict[int, Undecided] = field(default_factory=dict)
    milestones: dict[str, int] = field(default_factory=dict)
    """How many runs reached each."""
    coverage: Coverage = field(default_factory=Coverage)
    interrupted: bool = False
    divergence: str = ""
    """How the first run differed when it was repeated in another process."""
    stuck: str = ""
    """Why the search was abandoned, if a run did not end."""
    extent: Extent = field(default_factory=Extent, compare=False)
    outcomes: Counter[str] = field(default_factory=Counter)
    """The number of operations that ended as ok, fail and info."""
    failing: dict[int, Run] = field(default_factory=dict)
    """The runs that did not pass, by seed."""
    passed: Counter[tuple[str, ...]] = field(default_factory=Counter)
    """The number of valid runs, by the faults that they had."""
    successes: Successes = field(default_factory=Successes)

    def add(self, run: Run) -> None:
        """Count a run."""
        self.runs += 1
        self.virtual += run.ended
        self.steps += run.steps
        self.outcomes.update(run.outcomes)
        self.successes.add(run.functions)
        self.divergence = self.divergence or run.divergence
        if run.nodes:
            self.extent.add(run.seed - self.first + 1, run.nodes, run.states, run.faults)
        for name in run.reached:
            self.milestones[name] = self.milestones.get(name, 0) + 1
        if run.coverage is not None:
            self.coverage = merge([self.coverage, run.coverage])
        if run.verdict == "valid":
            self.passed[run.faults] += 1
            return
        self.failing[run.seed] = run = replace(run, coverage=None, states=())  # there may be many
        if run.verdict == "invalid":
            self.findings.append(run)
        elif run.verdict == "unknown" and run.repeated:
            self.undecided[run.seed] = Undecided.of(run)
        elif run.verdict == "unknown":
            self.unrepeated[run.seed] = run.reason

    def case(self, seed: int) -> RunSpec:
        """Return the case of a run that did not pass."""
        return draw(self.task.space(), seed)

    def by_kind(self) -> dict[str, list[Run]]:
        """Return the findings by kind, each list by seed; a run with several kinds is under each."""
        kinds: dict[str, list[Run]] = {}
        for finding in self.findings:
            for kind in finding.kinds:
                kinds.setdefault(kind, []).append(finding)
        return kinds

    @property
    def missed(self) -> tuple[str, ...]:
        """The milestones that no run reached."""
        return tuple(name for name, seen in self.milestones.items() if not seen)

    @property
    def restricted(self) -> bool:
        """Whether the user left so much out that a milestone may be out of reach."""
        return self.task.limits != Limits() or bool(self.task.settings)
