"""Adds up the results of runs, as far as they bear on whether the runs pass."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, Self

from msgspec.structs import replace

from ...migrations.verdicts import old_causes
from ...store.findings.outages import outage_id_of
from ...verdict import Cause
from .suspicions import Suspicion, has_outage

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ...store.run_journals import RunResult

OUTSIDE_THE_SYSTEM = frozenset({Cause.TESTED_TOO_LITTLE, Cause.NOT_DECIDED})


class Undecided(NamedTuple):
    """Why a run's verdict is unknown: as a sentence, and as values of `Cause`."""

    reason: str
    causes: tuple[str, ...]
    has_answers: bool = False
    """Whether any operation succeeded. If none did, there was nothing to decide."""

    @classmethod
    def of(cls, run: RunResult) -> Self:
        has_answers = bool(run.outcomes.get("ok")) or any(ok for _, ok in run.functions.values())
        return cls(run.doubt or run.reason, run.causes or old_causes(run.reason), has_answers)

    @property
    def suspicious(self) -> tuple[str, ...]:
        """The causes of this UNKNOWN verdict that may hide a bug, unlike merely testing too little."""
        harmless = {Cause.TESTED_TOO_LITTLE} if self.has_answers else OUTSIDE_THE_SYSTEM
        return tuple(cause for cause in self.causes if cause not in harmless)


def by_reason(undecided: Mapping[int, Undecided]) -> list[list[int]]:
    """Group the seeds of undecided runs by their causes. The largest group comes first."""
    groups: dict[tuple[str, ...], list[int]] = defaultdict(list)
    for seed, why in sorted(undecided.items()):
        groups[why.suspicious or why.causes].append(seed)
    return sorted(groups.values(), key=len, reverse=True)


@dataclass(kw_only=True)
class Tally:
    """The counts and results of a set of runs, from which their joint verdict is made.

    Runs are told apart by their seeds.
    """

    runs: int = 0
    valid_runs: int = 0
    findings: list[RunResult] = field(default_factory=list)
    """The runs with a confirmed violation. Each run's main violation is the first of its `kinds`."""
    unrepeated: dict[int, str] = field(default_factory=dict)
    """The violations that did not recur when their run was repeated, by seed."""
    undecided: dict[int, Undecided] = field(default_factory=dict)
    """The runs that were unknown or could not be carried out, by seed. A follow-up replaces its run."""
    suspicions: dict[int, Suspicion] = field(default_factory=dict)
    crashes: dict[int, str] = field(default_factory=dict)
    """The crashes among `unrepeated`. A node that crashed once has a bug, whatever it does the next time."""
    outcomes: Counter[str] = field(default_factory=Counter)
    """The number of operations that ended as ok, fail and info."""
    tried: Counter[str] = field(default_factory=Counter)
    """The number of operations of each kind."""
    succeeded: Counter[str] = field(default_factory=Counter)
    checks_off: set[str] = field(default_factory=set)
    """The checks that were off in the runs that passed."""
    interrupted: bool = False
    divergence: str = ""
    """How the first run differed when it was repeated in another process."""
    stuck: str = ""
    """Why the runs were abandoned, if one did not end."""
    known_outages: set[str] = field(default_factory=set)
    """The IDs of the unproved outages that are marked as known."""

    @staticmethod
    def of(runs: Iterable[RunResult], *, interrupted: bool = False) -> Tally:
        """Return the sums over these runs."""
        tally = Tally(interrupted=interrupted)
        for run in runs:
            tally.add(run)
        return tally

    def add(self, run: RunResult) -> None:
        """Count a run."""
        self.runs += 1
        self.valid_runs += run.verdict == "valid"
        self.outcomes.update(run.outcomes)
        self.checks_off.update(run.checks_off)
        for f, (tried, succeeded) in run.functions.items():
            self.tried[f] += tried
            self.succeeded[f] += succeeded
        self.divergence = self.divergence or run.divergence
        if run.verdict == "invalid":
            self.findings.append(run)
        elif not run.repeated:
            self.unrepeated[run.seed] = run.reason
            if "CRASH" in run.kinds:
                self.crashes[run.seed] = run.broken.get("CRASH", run.reason)
        elif run.verdict != "valid":
            self.undecided[run.seed] = Undecided.of(run)
        if run.is_follow_up and (suspicion := self.suspicions.get(run.seed)):
            suspicion.follow_ups.append(run)
            if suspicion.state != "open" and run.verdict != "unknown":
                self.undecided.pop(run.seed, None)
        elif run.repeated and has_outage(run):
            self.suspicions[run.seed] = Suspicion(run)
        elif run.cleared_outage:  # a simulated case has one result for itself and its follow-ups
            first = replace(run, verdict="unknown", reason=run.cleared_outage, causes=(Cause.DID_NOT_SERVE,))
            self.suspicions[run.seed] = Suspicion(first, [run])

    @property
    def open_suspicions(self) -> list[Suspicion]:
        """The outages that are neither proved nor cleared."""
        return [suspicion for suspicion in self.suspicions.values() if suspicion.state == "open"]

    @property
    def unexplained_outages(self) -> list[RunResult]:
        """The runs with an outage that nothing explains, and that did not recur in a longer repeat."""
        cleared = (suspicion for suspicion in self.suspicions.values() if suspicion.state == "cleared")
        return [
            run
            for suspicion in cleared
            if not self.is_known_outage(suspicion)
            for run in suspicion.unexplained
        ]

    @property
    def markable_outages(self) -> list[RunResult]:
        """The runs with an unproved and unexplained outage, which a user can mark as a known finding.

        Those that are marked already are included.
        """
        unproved = (suspicion for suspicion in self.suspicions.values() if suspicion.state != "violation")
        return [run for suspicion in unproved for run in suspicion.markable]

    def mark_known_outages(self, is_known: Callable[[str], bool]) -> None:
        """Take note of the outages that are marked as known. `is_known` gets a finding's ID."""
        findings = {outage_id_of(suspicion.run) for suspicion in self.suspicions.values()}
        self.known_outages = set(filter(is_known, findings))

    def is_known_outage(self, suspicion: Suspicion) -> bool:
        """Return whether an outage is covered by a known finding, and so does not fail the test."""
        is_marked = outage_id_of(suspicion.run) in self.known_outages
        return is_marked and suspicion.state != "violation" and bool(suspicion.markable)
