"""Checks the trials of a plan before anything is deployed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.base import CLIENTS
from ...backends.capabilities import OWN_CLIENT, backends_with, can
from ...errors import UsageError, meant
from ...servers.launch import TIMEOUT_SHARE

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec


def fit_for_trials(spec: RunSpec, resolved: Resolved) -> RunSpec:
    """Return a run's specification with as many clients and as long a timeout as its trials need.

    Raises:
        UsageError: it can't have trials, or one names a role or an operation that it does not have.
    """
    trials = spec.plan.trials
    workload = resolved.workload
    roles = resolved.system.roles
    assert trials
    if not can(resolved.system, OWN_CLIENT) or spec.on not in backends_with(["messages"]):
        raise UsageError(
            "To inject faults at single messages, use an adapter or a compose project, with --on netns."
        )
    for number, trial in enumerate(trials, start=1):
        for call in trial.calls:
            _check_name(number, "operation", call.f, (*workload.functions, *workload.other_functions))
        for fault in trial.faults:
            _check_name(number, "role", fault.at.asker, (*roles, CLIENTS))
            _check_name(number, "role", fault.at.asked, roles)
    patience = round(max(trial.patience for trial in trials) / TIMEOUT_SHARE, 1)
    last_thread = max(max(trial.threads(len(resolved.served(spec)))) for trial in trials)
    return replace(
        spec,
        concurrency=max(spec.concurrency, last_thread + 1),
        operation_timeout=max(spec.operation_timeout, patience),
    )


def _check_name(number: int, what: str, name: str, known: Collection[str]) -> None:
    if name not in known:
        raise UsageError(
            f"Trial {number} of the plan: there is no {what} {name!r}{meant(name, known)}; there are "
            f"{', '.join(known)}."
        )
