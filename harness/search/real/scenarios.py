"""Cases that bring about situations which random faults hardly ever reach. None knows a server or a bug.

    cut-off leader   a leader that is cut off is asked to remove the other nodes
    changes          one node after another is replaced, among other faults and with restarts in between
    failing disks    a call fails on the disk of every node, and each takes writes until it is restarted.
                     With one such node, the others would make up for whatever it has lost

Their faults may hide each other, so a run counts as tested only those that were seen to take effect.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import accumulate
from typing import TYPE_CHECKING

from msgspec import structs

from ...faults.crash_points import FAILING_SECONDS, as_series
from ...faults.kinds.disk import DiskError
from ...faults.kinds.partition import Partition
from ...faults.plan import PAST_RECOVERY_SECONDS, PlannedFault
from ...faults.scenes.scene import Scene
from ...servers.faults.membership import ServerMembership
from ..generate.distributions import draws
from .cases import DENSE, RealCase
from .quick_faults import quick_faults

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..generate.distributions import Draws
    from .generate import CaseGenerator
    from .space import RealSpace

    SceneWriter = Callable[[CaseGenerator, RealCase, Draws], Iterator[Scene]]

CHANGES = 4
"""How many nodes are replaced in one run of the scenario `changes`."""
ASKING_SHARE = 0.6
"""A cut-off leader is asked to remove nodes only during this first share of the partition.

That way no request is still waiting when the partition heals.
"""
FAILING_ROUNDS = 3
RECOVERY_SHARE = 0.5
"""A guess at the wait for recovery after each group of faults, as a share of the claimed recovery time."""


def scenarios_of(space: RealSpace) -> list[SceneWriter]:
    """Return the scenarios that are possible with the faults of a search."""
    scenarios: list[SceneWriter] = []
    if isinstance(space.faults.get(ServerMembership.name), ServerMembership):
        if type(space.faults.get(Partition.name)) is Partition and len(space.system.roles) == 1:
            scenarios.append(cut_off_leader)
        scenarios.append(changes)
    if space.is_cluster and DiskError.name in space.faults and DiskError.name in space.system.tolerated():
        scenarios.append(failing_disks)
    return scenarios


def scenario_case(generator: CaseGenerator, turn: int, seconds: float) -> RealCase:
    """Return the case of a scripted fault scenario, such as a cut-off leader, of at most about `seconds`.

    `turn` counts these cases, and picks the scenario. Each scenario first runs with the default settings, so
    that a bug which an unusual setting brings can't hide what it would show.
    """
    space = generator.space
    scenarios = scenarios_of(generator.space)
    case = generator.blank(may_be_heavy=False, is_plain=turn < len(scenarios))
    scenario = scenarios[turn % len(scenarios)]
    if scenario is not failing_disks:  # a server makes its rarer calls only after many writes
        case = generator.lightened(case)
    scenes = list(scenario(generator, case, draws(case.seed, "scenario")))
    ends = accumulate(scene.seconds + RECOVERY_SHARE * space.system.recovery for scene in scenes)
    return replace(case, scenes=tuple(scenes[: max(1, sum(end <= seconds for end in ends))]))


def cut_off_leader(generator: CaseGenerator, case: RealCase, random: Draws) -> Iterator[Scene]:
    """Yield a partition during which the isolated leader is asked to remove the others, then a restart.

    The partition lasts until the others have a new leader, so a correct cluster forgets the requests.
    """
    del random
    system = generator.space.system
    lasts = system.recovery + PAST_RECOVERY_SECONDS
    shape = "leader-alone" if system.leaders else "one-node"
    cut = PlannedFault("", Partition.name, lasts, 0.0, parameters={"shape": shape})
    asking = round(ASKING_SHARE * lasts, 3)
    requests = PlannedFault("", ServerMembership.name, asking, 0.01, parameters={"cut_off": True})
    yield Scene((cut, requests), DENSE)
    yield from generator.restart_of_all(case, cuts_power=False)


def changes(generator: CaseGenerator, case: RealCase, random: Draws) -> Iterator[Scene]:
    """Yield groups of faults that each replace one node. After every second group, all nodes restart.

    The restarts matter because a node reads the members from its log or its snapshot only when it starts.
    """
    tasks = generator.some_tasks()
    for number in range(1, CHANGES + 1):
        yield _change(generator, case, random, tasks, has_company=random.random() < 0.5)
        if number % 2 == 0:
            yield from generator.restart_of_all(case, cuts_power=False)


def _change(
    generator: CaseGenerator, case: RealCase, random: Draws, tasks: list[str], *, has_company: bool
) -> Scene:
    """Return a group of faults that replaces one node while the maintenance `tasks` run.

    With `has_company`, short random faults come meanwhile. They end before the new node joins, since a server
    may refuse to join during a fault.
    """
    lasts = generator.seconds_of("short") * (2 if has_company else 0.5)
    faults = [generator.fault(case, ServerMembership.name, 0.0, lasts, may_be_wild=False)]
    if has_company:
        faults += quick_faults(generator, case, random, random.uniform(0.01, 0.2) * lasts, 0.7 * lasts)
    faults += (generator.fault(case, task, 0.0, lasts) for task in tasks)
    return Scene(tuple(faults), DENSE)


def failing_disks(generator: CaseGenerator, case: RealCase, random: Draws) -> Iterator[Scene]:
    """Yield `FAILING_ROUNDS` groups of faults, in each of which disk calls fail on all nodes.

    Each node has its own series of errors. The faulty disk chooses which calls fail, and prefers rare and
    risky ones.
    """
    del random
    space = generator.space
    tasks = generator.some_tasks()
    cluster = space.rooms[case.nodes][0].cluster
    error = PlannedFault("", DiskError.name, 0.0, 0.0)
    series = as_series(error, space.faults[DiskError.name], cluster, FAILING_SECONDS)
    assert series.when is not None
    errors = [structs.replace(series, when=structs.replace(series.when, node=node)) for node in cluster.nodes]
    for _ in range(FAILING_ROUNDS):
        upkeep = (generator.fault(case, task, 0.0, FAILING_SECONDS) for task in tasks)
        yield Scene((*errors, *upkeep), DENSE)
