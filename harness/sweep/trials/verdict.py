"""What the trials of a run add to its verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...support.typed_json import to_json
from ...verdict import SanityCheck
from .log import read_trials

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...faults.plan import Plan
    from ...judging.draft import Draft, StoredRun
    from ...store.directory import RunDirectory

TRIALS_RAN = "trials-ran"
OF_A_LOAD = (
    "operations-completed",
    "operations-overlapped",
    "attempted-during-faults",
    "served-during-faults",
    "served-after-faults",
    "served-while-healthy",
)
"""The sanity checks that need a steady load, which a run of trials doesn't have.

Each trial itself checks that the system serves after its fault.
"""


def gates_for_trials(gates: Sequence[SanityCheck], plan: Plan, directory: RunDirectory) -> list[SanityCheck]:
    """Return the sanity checks `gates`, adapted to a run that has a sweep's trials instead of a steady load.

    Those that need a steady load are dropped. A new one checks that each trial injected its faults and could
    be judged.
    """
    assert plan.trials
    records = read_trials(directory).trials
    missing = []
    for number, (trial, record) in enumerate(zip(plan.trials, records, strict=False), start=1):
        if record.struck < len(trial.faults):
            missing.append(f"trial {number} did not reach `{trial.faults[record.struck].at}`")
        elif record.unjudged:
            missing.append(f"in trial {number}, {record.unjudged}")
        elif not trial.faults and record.outcome == "info":
            missing.append(f"in trial {number}, {trial.operation.f} had no answer: {record.result}")
    if len(records) < len(plan.trials):
        missing.append(f"only {len(records)} of {len(plan.trials)} trials were begun")
    trials_ran = SanityCheck(TRIALS_RAN, held=not missing, observed=missing or f"{len(records)} trials")
    return [*(sanity_check for sanity_check in gates if sanity_check.gate not in OF_A_LOAD), trials_ran]


def context_of_trials(plan: Plan, directory: RunDirectory) -> dict[str, Any]:
    """Return a verdict's `trial` context: the plan and the record of the one trial whose fault was injected.

    The result is empty unless there is exactly one such trial.
    """
    assert plan.trials
    trials = zip(plan.trials, read_trials(directory).trials, strict=False)
    struck = [(trial, record) for trial, record in trials if record.struck]
    if len(struck) != 1:
        return {}
    ((trial, record),) = struck
    return {"trial": {"planned": to_json(trial), "recorded": to_json(record)}}


def judge_trials(run: StoredRun, draft: Draft) -> None:
    """Add to a sweep run's verdict the sanity check on its trials, and the trial that had a fault."""
    draft.gates = gates_for_trials(draft.gates, run.spec.plan, run.directory)
    draft.context |= context_of_trials(run.spec.plan, run.directory)
