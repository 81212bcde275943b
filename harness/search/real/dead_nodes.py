"""Adds a last fault to some cases, which kills a node for good.

This is done for systems that claim to serve while a node is killed. It exposes a failover that can't finish
without the lost node. Under any other fault the node comes back, so such a failover merely looks slow.

The node dies after all other faults, and the run then waits for service as usual. No node is killed for good
if the workload ends by reading all data, since some of that data may exist only on that node.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING

from ...faults.claims import draw_lost_node
from ...faults.plan import PlannedFault
from ...faults.scenes.scene import Scene

if TYPE_CHECKING:
    from .cases import RealCase
    from .space import RealSpace

PERIOD = 3
"""One case in this many, starting with the second, ends with a node that stays dead.

In the other cases, all nodes can still be read at the end.
"""
SECONDS = 1.0


def with_dead_node(space: RealSpace, case: RealCase, number: int) -> RealCase:
    """Return the case with an added last fault that kills a node for good, or return it unchanged.

    One case in `PERIOD` gets that fault, if the system and the workload allow it. `number` is the index of
    the case in its search, not counting the cases that are taken from the simulator.
    """
    workload = space.usual[case.workload].resolved.workload
    if not space.final or number % PERIOD != 1 or workload.has_final_operations():
        return case
    cluster = space.rooms[case.nodes][0].cluster
    random = Random(f"dead/{case.seed}")
    target = draw_lost_node(space.system, cluster.members, random, number // PERIOD)
    if target is None:
        return case
    (name,) = space.final
    death = Scene((PlannedFault("", name, SECONDS, 0.0, target=target),), "short")
    return replace(case, scenes=(*case.scenes, death))


def without_dead_node(space: RealSpace, case: RealCase) -> RealCase:
    """Return a case without the final fault that kills a node for good."""
    kept = tuple(scene for scene in case.scenes if space.final.keys().isdisjoint(scene.names))
    return replace(case, scenes=kept)
