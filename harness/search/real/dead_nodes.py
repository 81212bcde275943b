"""Ends some cases with a node that stays dead, if the system has to serve while one is killed.

Other faults end, so a failover that needs the lost node merely looks slow. The node dies after all other
faults, and the run then waits for service as usual. A workload that ends by asking for all data loses no
node, since some of that data may exist only there.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING

from ...faults.claims import draw_lost_node
from ...faults.plan import PlannedFault
from .cases import Episode

if TYPE_CHECKING:
    from .cases import RealCase
    from .space import RealSpace

PERIOD = 3
"""One case in this many, the second, ends with a node that stays dead. The others can read all nodes."""
SECONDS = 1.0


def with_dead_node(space: RealSpace, case: RealCase, number: int) -> RealCase:
    """Return the case with a final fault that kills a node for good, if it is this case's turn.

    `number` counts the cases from 0, without those that are taken from the simulator.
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
    death = Episode((PlannedFault("", name, SECONDS, 0.0, target=target),), "short")
    return replace(case, episodes=(*case.episodes, death))


def without_dead_node(space: RealSpace, case: RealCase) -> RealCase:
    """Return a case without the final fault that kills a node for good."""
    kept = tuple(episode for episode in case.episodes if space.final.keys().isdisjoint(episode.names))
    return replace(case, episodes=kept)
