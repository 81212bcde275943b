"""Cases in which a partition follows the node that serves (`faults/chase.py`).

The cluster is small and calm, since a chase needs a successor to serve within a second. Many impatient
clients keep asking both sides of the cut.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import Disk, Environment, Network
from ...faults.plan import MOVED, SERVED, Plan, PlannedFault, Trigger
from ...judging.rules.thresholds import PATIENCE_FACTOR
from ...spec.run_spec import RunSpec, places
from .aimed import smallest_settings
from .distributions import draws

if TYPE_CHECKING:
    from .distributions import Draws
    from .space import Space

MILLISECOND = SECOND // 1000
PATIENCE = (0.3, 0.5)
"""How long a cut waits for a successor, as a share of the system's time to recover."""
MOVES = (2.1, 3.8)
"""The length of a case, in such waits. Most moves come sooner."""
REFUSED_REMOVAL_SECONDS = 0.05


def can_chase(space: Space) -> bool:
    """Return whether a space has such cases. A Python program's timeouts are too long for them."""
    is_divisible = sum(max(sizes) for sizes in space.sizes().values()) > 1
    return "partition" in space.faults and is_divisible and not (space.has_python_programs or space.aimed)


def draw_chase(space: Space, seed: int) -> RunSpec:
    """Return the case of a seed."""
    these, system = draws(seed, "chase"), space.described
    changes_members = "membership" in space.faults and these.sometimes(0.5)
    # Two removals can split four nodes into two majorities.
    wanted = these.choice([4, 4, 5] if changes_members else [3, 3, 3, 5])
    sizes = {role: min(each, key=lambda size: abs(size - wanted)) for role, each in space.sizes().items()}
    workload = these.choice(sorted(space.workloads))
    options = space.workloads[workload].options
    # With one key, each side's operations conflict with the other's.
    narrow = {"keys": 1} if type(options.get("keys")) is int and these.sometimes(0.7) else {}
    short_lived = {"lifetime": 6} if type(options.get("lifetime")) is int else {}
    patience = round(these.uniform(*PATIENCE) * system.recovery, 3)
    duration = round(patience * these.uniform(*MOVES), 3)
    faults = _faults(space, these, patience, duration, changes_members=changes_members)
    most_rate = space.workloads[workload].most_operations / duration
    return RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(system.members(sizes)),
        workload=workload,
        workload_options=narrow | short_lived,
        seed=seed,
        plan=Plan(these.getrandbits(32), duration, 0.3, faults),
        probes=False,
        settings={**(smallest_settings(space, these) if these.sometimes(0.7) else {}), **space.settings},
        patience=PATIENCE_FACTOR * system.recovery,
        concurrency=these.choice([6, 9, 12]),
        rate=round(min(these.spread(22.0, 66.0), most_rate), 2),
        operation_timeout=round(these.spread(0.1, 0.5), 3),
        environment=Environment(Network(spread=MILLISECOND), Disk(spread=MILLISECOND)),
    )


def _faults(
    space: Space, these: Draws, patience: float, until: float, *, changes_members: bool
) -> tuple[PlannedFault, ...]:
    """Draw the chase, and which companions it has."""
    how = {
        "majority": these.choice([0.0, 0.2, 0.6]),
        "heal": these.choice([0.0, 0.4, 0.8]),
        "early": these.choice([0.0, 0.0, 0.8]),
    }
    holds = {"hold": True} if these.sometimes(0.15) else {}
    when = Trigger(SERVED, how, until=until)
    faults = [PlannedFault("chase", "partition", patience, when=when, parameters=holds)]

    def accompany(fault: str, share: float, lasts: float = patience, **parameters: Any) -> None:
        if share and fault in space.faults:
            when = Trigger(MOVED, {"share": share}, until=until)
            name = "held" if fault == "partition" else fault
            faults.append(PlannedFault(name, fault, lasts, when=when, parameters=parameters))

    accompany("partition", 0.0 if holds else these.choice([0.0, 0.3, 0.9]), hold=True)
    accompany("membership", 0.7 * changes_members, REFUSED_REMOVAL_SECONDS)
    accompany("power-cut" if "power-cut" in space.faults else "kill", these.choice([0.0, 0.0, 0.5]))
    if bound := space.described.clock_bound:  # the deposed leader is the last to notice
        accompany("clock-skew", these.choice([0.0, 1.0]), drift=-bound)
    return tuple(faults)
