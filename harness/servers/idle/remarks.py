"""Remarks on the idle time that a run skipped, or might have skipped."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.checkers.result import CheckResult

    from ...judging.draft import Draft, StoredRun
    from ...spec.record import Outcome
    from ...spec.run_spec import RunSpec

OF_LATENESS = ("jobs-end", "workers-recover", "healthy-again", "recovery", "readable")
"""The checks whose violations may only mean that the run did not wait long enough."""


def remarks_on_idle_time(spec: RunSpec, outcome: Outcome, results: Sequence[CheckResult]) -> Iterator[str]:
    """Yield the sentences about skipped idle time for a run's verdict.

    They say how much time was skipped, or why none could be. If a run without `--skip-idle` failed because
    something didn't happen in time, they suggest that option.
    """
    if skipped := sum(skip.skipped for skip in outcome.skips):
        total = outcome.ended / SECOND
        true = (outcome.ended - skipped) / SECOND
        yield f"Idle time was skipped: {total:,.0f} s passed for the nodes, in {true:,.0f} s of real time."
    if skipped and any(result.violations for result in results):
        yield (
            "The violation was found after time had been skipped. To tell whether that caused it, "
            "repeat the run with "
            f"`splitbrain replay --true-time`, which takes about {outcome.ended / SECOND:,.0f} s."
        )
    if outcome.not_skipped and not outcome.lost:
        yield f"Idle time could not be skipped: {outcome.not_skipped}."
    is_elsewhere = spec.hosts or spec.endpoints  # only the clocks of servers that we start here can be moved
    could_skip = not spec.skip_idle and not is_elsewhere and any(node.is_server for node in outcome.nodes)
    was_late = any(
        result.checker in OF_LATENESS or violation.kind == "LIVE"
        for result in results
        for violation in result.violations
        if "during" not in violation.evidence  # waiting longer after the fault would not change that
    )
    if could_skip and was_late:
        waited = outcome.ended - max((fault.ended or 0 for fault in outcome.faults), default=0)
        yield (
            f"The run waited {waited / SECOND:,.0f} s without a fault. If the system recovers by a longer "
            "timer, add --skip-idle with more than that time, such as --skip-idle 2h."
        )


def judge_idle_time(run: StoredRun, draft: Draft) -> None:
    """Add to a verdict how much time `--skip-idle` has skipped, or a hint that this option may help."""
    draft.remarks += remarks_on_idle_time(run.spec, run.outcome, draft.results)
