"""Tracks outages that a run could not prove. A set of runs can't pass until each is proved or cleared.

A single run can't count an outage that it can't prove as a violation. Each such run is a suspicion, whatever
the excuse was. Only a follow-up settles it, which repeats its case with enough time for a proof
(`search/real/follow_up.py`). Other runs that pass say nothing about it, however many there are.

A follow-up that passes shows only that the outage does not come every time. So the verdict still names the
run. If neither the machine nor the test explains such an outage, there is no pass, unless it is shown to be
very rare (`doubts.py`), or the system's outages are marked as known (`findings/outages.py`).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from ...migrations.verdicts import old_causes
from ...store.run_journals import FAILED, OUTAGE_KINDS
from ...verdict import Cause

if TYPE_CHECKING:
    from ...store.run_journals import RunResult

OUTAGE_CAUSES = frozenset({Cause.DID_NOT_SERVE, Cause.BUSY_MACHINE, Cause.NEVER_CAME_UP})
EXPLANATIONS = frozenset(
    {Cause.BUSY_MACHINE, Cause.BEYOND_FAULT_MODEL, Cause.HARNESS_ERROR, Cause.INTERRUPTED}
)


def has_outage(run: RunResult) -> bool:
    """Return whether a run had an outage that it could not prove to be a violation."""
    if run.verdict == "invalid":  # its violations may be known findings
        return not OUTAGE_CAUSES.isdisjoint(run.causes)
    return run.verdict in ("unknown", FAILED) and not OUTAGE_CAUSES.isdisjoint(
        run.causes or old_causes(run.reason)
    )


@dataclass
class Suspicion:
    """A run with an unproved outage, and the longer repeats (`follow_ups`) that should prove or clear it."""

    run: RunResult
    follow_ups: list[RunResult] = field(default_factory=list)

    @property
    def state(self) -> Literal["violation", "cleared", "open"]:
        """Whether a repeat of the run has proved its outage, has cleared it, or neither."""
        if any(OUTAGE_KINDS.intersection(follow_up.kinds) for follow_up in self.follow_ups):
            return "violation"
        return "cleared" if any(map(self._is_cleared_by, self.follow_ups)) else "open"

    @property
    def latest(self) -> RunResult:
        """The last run that showed the outage."""
        return next(filter(has_outage, reversed(self.follow_ups)), self.run)

    @property
    def unexplained(self) -> list[RunResult]:
        """The run and its repeats that had an outage which neither the machine nor the test explains."""
        outages = filter(has_outage, (self.run, *self.follow_ups))
        return [run for run in outages if EXPLANATIONS.isdisjoint(run.causes) and not run.was_overloaded]

    @property
    def markable(self) -> list[RunResult]:
        """The runs with an unexplained outage that a user can mark as a known finding.

        A run whose cluster never came up can't be marked.
        """
        return [run for run in self.unexplained if Cause.NEVER_CAME_UP not in run.causes]

    @property
    def had_less_load(self) -> bool:
        """Whether any repeat of the run sent fewer operations a second than the original run did."""
        return any(0 < follow_up.rate < self.run.rate for follow_up in self.follow_ups)

    @property
    def was_calmed(self) -> bool:
        """Whether the run was a harsh case (random settings, heavy load), but a repeat of it was not."""
        return self.run.is_harsh and not all(follow_up.is_harsh for follow_up in self.follow_ups)

    def _is_cleared_by(self, follow_up: RunResult) -> bool:
        """Return whether `follow_up`, a repeat of the run, had no outage and so dismisses the suspected one.

        The repeat may still be UNKNOWN for a reason that the original run had too, such as a trigger that
        never fires.
        """
        if follow_up.verdict == "invalid":
            return not has_outage(follow_up) and "CRASH" not in follow_up.kinds
        if follow_up.verdict != "unknown":
            return follow_up.verdict == "valid"
        shared = set() if Cause.INTERRUPTED in self.run.causes else set(self.run.causes)
        return not has_outage(follow_up) and set(follow_up.causes) <= {*shared, Cause.NOT_DECIDED}
