"""Decides when a search repeats runs with unproved outages, so that most of its time goes to new cases."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ...faults.plan import Plan
from ...support.typed_json import from_json, to_json
from .cases import RealCase
from .follow_up import PlannedRun

if TYPE_CHECKING:
    from ...runner.prepare import RunOptions
    from ...store.run_journals import RunResult
    from .progress import Progress

SHARE_WHILE_IT_MAY_PASS, SHARE_OTHERWISE = 0.35, 0.2
"""The share of a search's time that repeats of unproved outages may take, while new cases still fit.

It is smaller once the search can no longer pass.
"""
VARIED = ("workload", "workload_options", "nodes", "settings", "rate", "concurrency", "operation_timeout")
"""The options in which the cases of one search differ."""


class FollowUp(NamedTuple):
    """A run that is to be repeated, to tell whether its suspected outage is a real one.

    `seconds` is about how long the repeat will take.
    """

    case: RealCase
    planned: PlannedRun
    seconds: float
    needs_the_machine: bool
    """Whether no other cluster may run meanwhile, because the machine was busy."""
    is_mandatory: bool = False
    """Whether the repeat is made however late it is.

    That holds if the search cut the original run off, or has already put the repeat off once.
    """

    def to_json(self) -> dict[str, Any]:
        """Return what a journal keeps, so that another process can make this run."""
        planned = self.planned
        return {
            "options": {name: to_json(getattr(planned.options, name)) for name in VARIED},
            "plan": to_json(planned.plan),
            "number": planned.number,
            "has_control": planned.has_control,
            "seconds": round(self.seconds, 1),
            "needs_the_machine": self.needs_the_machine,
        }

    @staticmethod
    def due_after(run: RunResult, fixed: RunOptions) -> FollowUp:
        """Rebuild the follow-up that `run` still needs, from the run's line in the store's journal.

        `fixed` are the options that the user gave to the search.
        """
        stored = run.follow_up
        varied: dict[str, Any] = {
            name: tuple(value) if isinstance(value := stored["options"][name], list) else value
            for name in VARIED
        }
        options = replace(fixed, seed=run.seed, **varied)
        plan = from_json(Plan, stored["plan"], f"The follow-up of the run with seed {run.seed}")
        return FollowUp(
            RealCase(run.seed, run.workload, options.nodes, {}, is_heavy=False),
            PlannedRun(options, plan, stored["number"], stored["has_control"]),
            stored["seconds"],
            stored["needs_the_machine"],
            is_mandatory=True,
        )


class Agenda:
    """The queue of runs that wait to be repeated, to tell whether their suspected outages are real."""

    def __init__(self, progress: Progress) -> None:
        self._progress = progress
        self._waiting: list[FollowUp] = []
        self.spent = 0.0
        """The estimated seconds of all the repeats that have been started."""
        self._has_given_up = False

    def add(self, follow_up: FollowUp) -> None:
        """Queue a follow-up, or give up on its outage if the follow-up is not worth running.

        A run's second follow-up goes before any first one, so that one outage is decided before the next is
        begun.
        """
        if follow_up.planned.is_worth_running:
            self._waiting.append(follow_up)
            self._waiting.sort(key=lambda waiting: -waiting.planned.number)
        else:
            self._has_given_up = True

    @property
    def may_pass(self) -> bool:
        """Whether the search can still end as VALID: it has no new finding, and has given up on no outage.

        Otherwise, the only use of repeating a run with a suspected outage is that it may add a finding.
        """
        return not (self._has_given_up or self._progress.has_new_finding)

    def due(self, seconds_left: float, *, has_new_cases: bool) -> FollowUp | None:
        """Return the queued repeat that should be the next run, if any."""
        mandatory = next((waiting for waiting in self._waiting if waiting.is_mandatory), None)
        if self.may_pass and mandatory:
            return mandatory
        first = next((waiting for waiting in self._waiting if waiting.seconds <= seconds_left), None)
        if first is None:
            return None
        on_new_cases = sum(
            run.result.seconds for run in self._progress.case_runs if not run.result.is_follow_up
        )
        if not self.may_pass:
            spent = self.spent + first.seconds
            return first if spent <= SHARE_OTHERWISE * (spent + on_new_cases) else None
        is_urgent = not has_new_cases or seconds_left < 2 * first.seconds or first.planned.has_control
        is_affordable = self.spent <= SHARE_WHILE_IT_MAY_PASS * (self.spent + on_new_cases)
        return first if is_urgent or is_affordable else None

    def begin(self, follow_up: FollowUp) -> None:
        """Remove a repeat from the queue because it starts now, and count its time."""
        self._waiting.remove(follow_up)
        self.spent += follow_up.seconds
