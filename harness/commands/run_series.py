"""`splitbrain run --runs N`: the same test with one seed after another, and one verdict for all of them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..backends.capabilities import is_simulated
from ..errors import UsageError
from ..judging.conclusion.stored import record_conclusion, record_doubt
from ..judging.conclusion.summary import ManyRuns, conclude_series
from ..runner.prepare import prepare
from ..runner.signals import noticing_interrupts
from ..store.findings.known import Marks
from ..verdict import Cause
from .run import run_with_progress

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path

    from ..judging.conclusion.summary import Summary
    from ..runner.prepare import Prepared
    from ..spec.options import RunOptions
    from ..verdict import Verdict
    from .console import Console


def run_series(
    options: RunOptions,
    runs: int,
    store: Path,
    console: Console,
    *,
    fail_fast: bool = False,
    leave_running: Callable[[str], object] | None = None,
) -> Iterator[Verdict]:
    """Make up to `runs` runs with successive seeds, and yield the verdict of each.

    The series ends early at an interruption, or at a violation that is not marked as known. With
    `leave_running`, each cluster stays up after its run, and that function is told how to reach it.

    Raises:
        UsageError: the options do not fit together.
    """
    is_interrupted = noticing_interrupts()
    for _ in range(runs):
        prepared = replace(prepare(options), leave_running=leave_running)
        if leave_running and (is_simulated(prepared.spec.on) or prepared.spec.endpoints):
            raise UsageError("--leave-running is for real nodes that splitbrain starts; leave it out.")
        verdict, _ = run_with_progress(prepared, store, console, fail_fast=fail_fast)
        yield verdict
        was_cut_short = is_interrupted() or Cause.INTERRUPTED in verdict.causes
        if runs == 1 and verdict.valid is False:
            record_doubt(store, verdict)
        elif was_cut_short or _has_new_failure(verdict, prepared, store):
            return
        options = replace(options, seed=prepared.spec.seed + 1)


def _has_new_failure(verdict: Verdict, prepared: Prepared, store: Path) -> bool:
    """Return whether a run has a violation that no known finding covers."""
    if verdict.valid is not False:
        return False
    marks = Marks.of_store(store)
    findings = marks.findings_in(
        prepared.resolved.system.name, verdict.violations, prepared.spec.faults, prepared.configuration
    )
    return not all(marks.is_known(finding.id, finding.former_ids) for finding in findings)


def conclude_run_series(verdicts: Sequence[Verdict], store: Path) -> Summary:
    """Combine the verdicts of a series into one, and store that if it is INVALID."""
    summary = conclude_series(verdicts)
    record_conclusion(store, summary.stated(ManyRuns))
    return summary
