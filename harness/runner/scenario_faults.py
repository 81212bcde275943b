"""Turns a fault that a test begins into an entry of the run's plan, whether that is real or simulated."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ..faults.plan import Plan, PlannedFault
from ..limits import DURATION
from .prepare import prepare_again
from .scenario_stage import OPEN_END

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Mapping

    from ..faults.plan import Target, Trigger
    from ..spec.run_spec import RunSpec


def checked_entry(
    spec: RunSpec,
    counts: Counter[str],
    name: str,
    target: Target,
    parameters: Mapping[str, Any],
    *,
    at: float,
    seconds: float | None,
    when: Trigger | None,
    is_known_to_fit: bool = False,
) -> PlannedFault:
    """Build and validate the plan entry for a fault that a scenario's test starts at second `at`.

    If `when` is given, the fault instead waits for that trigger from `at` on. `counts` has the number of
    earlier entries for each kind of fault. It is used for the entry's id, such as "kill-2", and is updated.

    Raises UsageError if there is no such fault, or if it does not fit the cluster or the backend.
    """
    short_name = name.rpartition(":")[2]
    entry = PlannedFault(
        f"{short_name}-{counts[short_name] + 1}",
        name,
        OPEN_END if seconds is None else seconds,
        at=at if when is None else None,
        when=None if when is None else replace(when, after=at),
        target=target,
        parameters=parameters,
    )
    if not is_known_to_fit:  # this is only for its errors
        prepare_again(replace(spec, plan=Plan(spec.seed, DURATION.most, faults=(entry,))))
    counts[short_name] += 1
    return entry
