"""Keeps the shrinker from making a case that a correct program would fail too."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...backends.capabilities import UNDESCRIBED, can
from ...maelstrom.clients import FINAL_READ
from ...maelstrom.workloads import Converging

if TYPE_CHECKING:
    from ...simulation.simulate import SimulatedOutcome
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec


def keeps_names(case: RunSpec, resolved: Resolved) -> bool:
    """Return False if the case is of a Maelstrom program and its nodes aren't named n0, n1 and so on.

    Such a program may rely on those names.
    """
    expected = tuple(f"n{number}" for number in range(len(case.names)))
    return case.names == expected or not can(resolved.system, UNDESCRIBED)


def has_enough_members(case: RunSpec, resolved: Resolved) -> bool:
    """Return whether each group of a role has as many members as the system says that it needs."""
    roles = resolved.system.roles
    sizes = Counter((member.role, member.group) for member in case.members)
    return all(
        size >= (roles[role].count if roles[role].fixed else roles[role].least)
        for (role, _), size in sizes.items()
    )


def had_time_to_converge(case: RunSpec, resolved: Resolved, outcome: SimulatedOutcome) -> bool:
    """Return whether the final reads began `settle` seconds after the last update and the last fault."""
    if not issubclass(resolved.workload, Converging):
        return True
    invoked = [line for line in outcome.lines if line["type"] == "invoke"]
    first_read = min((line["time"] for line in invoked if line["f"] == FINAL_READ), default=None)
    if first_read is None:
        return True
    updates = [line["time"] for line in invoked if line["f"] == resolved.workload.functions[0]]
    reach = outcome.reach[-1]
    if reach.silent or reach.impaired:
        return False
    quiet_since = max(reach.time, outcome.settled or 0, *updates)
    settle: float = resolved.workload().settle(case.workload_options)["settle"]
    return bool(first_read - quiet_since >= settle * SECOND)
