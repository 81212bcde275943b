"""Cases that show whether a node has really recovered, which a healthy majority around it would hide.

    calm end        a node misses many operations; then the load goes on for long, without a fault
    hurt again      the same, but the node crashes once more in the middle of catching up
    dead node       a node, most often the leader, is killed for good, and the others have to go on
    bare majority   some nodes are hurt; then all others stop, except those that the system needs beside them
    hurt newcomer   a machine is replaced, and nodes crash while it is added; then a bare majority is left
    forgotten       a leader sleeps while it is removed and another machine is replaced; then those two meet

They have low thresholds of compaction and small chunks, so that nodes recover by snapshots of several parts.
None is specific to a protocol. `extra_cases.py` gives each the case without faults from which it starts.

A case is the description of one simulated run. The `Space` says what a search may vary, such as its
`faults`, and `space.described` is the system under test. Times are seconds from the start of the run, and
faults begin at `SETTLED`, when most systems are serving. `WAYS` are the faults that take a node out.
`random.spread` draws log-uniformly.

The target of a fault is a tuple of nodes, or a keyword that is resolved when the fault begins:

    "one"           any one node
    "leader"        the node that leads then (the first of the system's kinds of `leaders`)
    "triggered"     the node at which the fault's `Trigger` fired
    "cut-off"       a node that a partition has cut off

The fault "membership" removes its target from the cluster, and adds it again when it ends.
"""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems import catching_up, log_length
from splitbrain.systems.contract import SECOND
from splitbrain.systems.topology import Up

from ...backends.sim.environment import SlowLink
from ...faults.base import faults_like
from ...faults.claims import draw_lost_node, implies_crash_stop
from ...faults.kinds.process import CrashStop
from ...faults.plan import PlannedFault, Trigger
from ...spec.run_spec import places
from .distributions import MANY_CLIENTS, TIMEOUTS
from .faults import SLACK
from .scenarios import SETTLED, WAYS

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from splitbrain.systems.contract import Member

    from ...faults.plan import Target
    from ...spec.run_spec import RunSpec
    from .distributions import Draws
    from .space import Space

PERIOD = 24
"""Each kind of recovery case comes once in this many seeds, or twice if it must hit a short window."""
REMOTE_SECONDS = (0.006, 0.017)
"""The range of latency for a node that should get every message last.

It is not so high that it would explain an outage.
"""
ABSENT_SECONDS = (0.8, 2.0)
ANSWERS_BEFORE_CRASH, CATCHING_UP_SECONDS = (2, 8), 1.0
"""The range of how many messages a node that is catching up may send before it is killed again.

The case allows `CATCHING_UP_SECONDS` for sending them.
"""
REPLACEMENT_SECONDS = 1.2
"""Seconds that suffice for an election and a change of members."""


def kinds_of(space: Space, seed: int) -> list[Callable[[Space, RunSpec, Draws], RunSpec]]:
    """Return the functions that generate a seed's extra cases about recovery from a failure.

    In such a case, for example, a node returns and has to catch up, or is killed for good. The list is empty
    if the seed has no such case, or if the system doesn't support the faults for it.
    """
    system = space.described
    turn = seed % PERIOD
    faults = space.faults.keys()
    can_replace = bool(system.leaders) and {"membership", "kill"} <= faults
    if turn in (1, 3) and system.catches_up and faults_like(space.faults, *WAYS):
        return [_hurt_again if turn == 3 and "kill" in faults else _calm_end]
    if turn in (0, 9) and space.limits.faults is None and _workloads_for_dead_node(space):
        return [_dead_node]
    if turn == 5 and "kill" in faults:
        return [_bare_majority]
    if turn in (2, 14) and can_replace:
        return [_hurt_newcomer]
    if turn in (4, 16) and can_replace and {"partition", "pause"} <= faults and space.vocabulary.messages:
        return [_forgotten]
    return []


def _largest(space: Space) -> tuple[Member, ...]:
    return space.described.members({role: sizes[-1] for role, sizes in space.sizes().items()}, space.settings)


def _workloads_for_dead_node(space: Space) -> list[str]:
    """Return the workloads under which the system has to survive a lost node, if it is large enough."""
    members = _largest(space)
    return [
        name
        for name, workload in space.workloads.items()
        if implies_crash_stop(space.described, members, has_final_operations=workload.has_final_operations())
    ]


def lowest_settings(space: Space, names: Collection[str]) -> dict[str, Any]:
    """Return the settings in `names` at the lowest values that the system's `variations` list for them.

    The settings that the user has fixed are included, and take precedence.
    """
    variations = space.described.variations
    return {name: min(variations[name]) for name in names if variations.get(name)} | dict(space.settings)


class _Script:
    """Collects the faults of a case that tests recovery from a failure, and then builds the case."""

    def __init__(self, space: Space, case: RunSpec, random: Draws) -> None:
        self._space = space
        self._case = case
        self._random = random
        self._faults: list[PlannedFault] = []
        self.long = SLACK * case.patience
        """The seconds within which the system has to show that it works: just over its liveness timeout."""

    def add(self, fault: str, start: float | Trigger, lasts: float, target: Target, **how: Any) -> None:
        """Plan a fault that begins at a second or by a trigger. `how` are its parameters."""
        at = None if isinstance(start, Trigger) else round(start, 3)
        when = start if isinstance(start, Trigger) else None
        how |= {"shape": "one-node"} if fault == "partition" else {}
        name = f"{fault}-{len(self._faults) + 1}"
        self._faults.append(PlannedFault(name, fault, round(lasts, 3), at, when, target, how))

    def take_out(self, node: str, at: float) -> float:
        """Plan a fault that keeps a node away from the others for a while, and return when it ends."""
        way = self._random.weighted([(way, 1.0) for way in faults_like(self._space.faults, *WAYS)])
        lasts = self._random.uniform(*ABSENT_SECONDS)
        self.add(way, at, lasts, (node,))
        return at + lasts

    def spare_nodes(self, needed: Collection[str]) -> tuple[str, ...]:
        """Return a random set of nodes that can all be down while the system, by its own claim, still serves.

        The set has no node of `needed`. Nodes are added to it for as long as the system can spare them.
        """
        members = self._case.members_of(self._space.described)
        up = set(self._case.names)
        for node in self._random.sample(self._case.names, len(up)):
            if node not in needed and self._space.described.serves(Up(members, frozenset(up - {node}))):
                up.remove(node)
        return tuple(node for node in self._case.names if node not in up)

    def finish(self, duration: float, *, rate: float, remote: Sequence[str] = ()) -> RunSpec:
        """Return the case with the planned faults. The links of the `remote` nodes are made slow."""
        case = self._case
        latency = round(self._random.uniform(*REMOTE_SECONDS) * SECOND)
        links = [link for link in permutations(case.names, 2) if not set(remote).isdisjoint(link)]
        network = replace(
            case.environment.network, slow_links=tuple(SlowLink(*link, latency) for link in links)
        )
        return replace(
            case,
            plan=replace(case.plan, duration=round(duration, 3), faults=tuple(self._faults)),
            environment=replace(case.environment, network=network),
            settings=lowest_settings(self._space, (*log_length.SETTINGS, catching_up.CHUNK_SETTING)),
            rate=round(rate, 2),
        )


def _calm_end(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case in which a node is taken out once, and then has to catch up under load.

    No further fault follows, so no election can hide a stuck transfer of state by starting it again.
    """
    script = _Script(space, case, random)
    behind = random.choice(case.names)
    duration = script.take_out(behind, SETTLED) + script.long
    # The case gets one to two times the workload's `most_operations`, however long it is.
    rate = random.uniform(1.0, 2.0) * space.workloads[case.workload].most_operations / duration
    return script.finish(duration, rate=rate, remote=[behind])


def _hurt_again(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Restart a node while it catches up, so that it loses the part of a snapshot which has arrived."""
    script = _Script(space, case, random)
    behind = random.choice(case.names)
    back = script.take_out(behind, SETTLED)
    # Each round of catching up ends with an answer, whatever the protocol calls that.
    answers = Trigger("send", node=behind, skip=random.randint(*ANSWERS_BEFORE_CRASH), after=round(back, 3))
    script.add("kill", answers, random.spread(0.005, 0.1), (behind,))
    duration = back + CATCHING_UP_SECONDS + script.long
    rate = random.uniform(0.5, 1.0) * space.workloads[case.workload].most_operations / duration
    return script.finish(duration, rate=rate, remote=[behind])


def _dead_node(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case in which a node is killed for good.

    This exposes a failover that can't finish without the lost node. Under any other fault the node comes
    back, so such a failover only looks slow.
    """
    case = replace(case, workload=_workloads_for_dead_node(space)[0])
    if not implies_crash_stop(space.described, case.members_of(space.described), has_final_operations=False):
        case = replace(case, members=places(_largest(space)))
    script = _Script(space, case, random)
    turn = case.seed % PERIOD  # even for the leader
    target = draw_lost_node(space.described, case.members_of(space.described), random, turn)
    at = SETTLED + random.uniform(0.0, 1.0)
    script.add(CrashStop.name, at, space.described.recovery, target)
    return script.finish(at + space.described.recovery, rate=random.uniform(8.0, 20.0))


def _bare_majority(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case that tests whether a node has really recovered from a fault.

    The node is taken out once or twice. Then as many other nodes are killed as the system can spare, so that
    it can't serve without that node.
    """
    script = _Script(space, case, random)
    hurt = random.choice(case.names)
    at = SETTLED
    for _ in range(random.randint(1, 2)):
        at = script.take_out(hurt, at) + random.spread(0.01, 1.0)
    if spare := script.spare_nodes([hurt]):
        script.add("kill", at, script.long, spare)
        at += script.long
    return script.finish(at, rate=random.uniform(8.0, 20.0), remote=[hurt])


def _hurt_newcomer(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case that crashes nodes while a server is added, or just as that is confirmed.

    The leader is then killed too, which can be before the new server is back.
    """
    script = _Script(space, case, random)
    newcomer = random.choice(case.names)
    added_at = SETTLED + REPLACEMENT_SECONDS
    script.add("membership", SETTLED, REPLACEMENT_SECONDS, (newcomer,), empty_disk=True)
    crash = random.choice([name for name in ("kill", "power-cut") if name in space.faults])
    if random.sometimes(0.6):
        script.add(crash, Trigger("answer add_server", after=round(added_at - 0.01, 3)), 1.2, (newcomer,))
    else:
        for _ in range(random.randint(1, 3)):
            script.add(crash, added_at + random.uniform(0.0, 0.5), random.spread(0.005, 0.3), "one")
    leader = next(iter(space.described.leaders))
    last_fault = added_at + 1.0
    script.add("kill", last_fault, script.long + 1.0, leader)
    return script.finish(last_fault + script.long + 1.0, rate=random.uniform(6.0, 15.0), remote=[newcomer])


def _forgotten(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case in which a removed leader wakes up and talks to a machine that has been replaced.

    The old leader then reaches all nodes but its successor, and mistakes the new machine for the one that it
    replaced. In order:

    1. The leader is paused just after it has sent its commonest message, and is cut off.
    2. The others elect a successor, and the old leader is removed.
    3. One machine is replaced by one with an empty disk.
    4. Just before the old leader wakes, its successor is cut off instead.
    """
    script = _Script(space, case, random)
    leader = next(iter(space.described.leaders))
    commonest, _ = max(space.vocabulary.messages, key=lambda message: message[1])
    stalls = Trigger(f"send {commonest}", node=leader, skip=random.randint(0, 3), after=SETTLED)
    asleep = REPLACEMENT_SECONDS + 0.6
    awake = random.uniform(1.0, 2.0)
    script.add("pause", stalls, asleep, "triggered")
    script.add("partition", SETTLED, asleep - 0.01, leader)
    script.add("membership", SETTLED + 0.2, asleep + awake - 0.2, "cut-off")
    script.add("membership", SETTLED + REPLACEMENT_SECONDS, 0.6 + awake, "one", empty_disk=True)
    script.add("partition", SETTLED + asleep - 0.1, awake, leader)
    finished = script.finish(SETTLED + asleep + awake, rate=random.uniform(30.0, 60.0))
    # Many clients with short timeouts, so that some are free while the others wait for the sleeping leader.
    return replace(finished, concurrency=MANY_CLIENTS, operation_timeout=min(TIMEOUTS))
