"""What the guided search can do to a running cluster, aimed at one node.

    rotate   leave another bare majority connected, which shares as few nodes as possible with the last one
    cut      a partition around the node, which usually replaces the previous one
    heal     end all partitions, pauses and crashes
    crash    a kill or power cut, with a restart that is immediate or takes about an election
    pause    for about as long
    change   one that the system supports, such as removing a server or moving shards
    burst    many operations within a moment
    other    any other fault that the system tolerates

Times are nanoseconds, and lengths of faults seconds.
"""

from __future__ import annotations

from itertools import combinations, permutations
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...faults.plan import PlannedFault, Target
from ...faults.targets import Cluster
from ...spec.run_spec import Burst
from ..generate.faults import possible, room_of
from .style import CRASHES, Move, Style

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...simulation.live_case import LiveCase
    from ..generate.distributions import Draws
    from ..generate.space import Space

MICROSECOND = 1000
FAULT_SECONDS = (0.2, 1.5)
"""How long a fault lasts: from about one election timeout to several."""

ROTATION_SECONDS = 3.0
"""How long a rotation lasts if no other move ends it."""

MAX_CHANGES = 2
"""Changes of one kind at a time. Each is retried until it succeeds, which is costly."""

TOPOLOGY: tuple[Move, ...] = ("rotate", "cut", "heal")


class Moves:
    """Makes the moves of one run. `latest` is the time of the last one."""

    def __init__(self, space: Space, live: LiveCase, style: Style, draws: Draws) -> None:
        self._space, self._live, self._style, self._draws = space, live, style, draws
        case = live.case()
        self._cluster = Cluster(case.members_of(space.described), tuple(space.described.leaders))
        self.latest = 0
        self._end = round(case.plan.duration * SECOND)
        self._count = max((int(each.id.rpartition("-")[2]) for each in case.plan.faults), default=0)
        splits = [each.parameters["groups"] for each in case.plan.faults if "groups" in each.parameters]
        self._connected: Collection[str] = splits[-1][0] if splits else ()
        planned = case.rate * case.plan.duration + sum(
            each.lasts / each.interval for each in case.bursts or ()
        )
        self._spare_operations = space.workloads[case.workload].most_operations - planned

    def make(self, node: str, *, stuck: bool = False) -> None:
        """Make one move, or a few different ones in quick succession, unless earlier ones are still due.

        If the system is `stuck`, make one that lets it work again.
        """
        draws, style, time = self._draws, self._style, self._live.cluster.now()
        if time <= self.latest:
            return
        moves = style.moves
        if stuck:
            moves = [("heal", 1.0), ("rotate", 1.0)] if style.rotation else [("heal", 1.0)]
        for _ in range(draws.weighted([(1, 12.0 if style.rotation else 6.0), (2, 3.0), (3, 0.7)])):
            time = (time // MICROSECOND + 2) * MICROSECOND
            if time >= self._end or not moves:
                break
            move, self.latest = draws.weighted(moves), time
            getattr(self, f"_{move}")(node, time)
            moves = [each for each in moves if each[0] not in (TOPOLOGY if move in TOPOLOGY else (move,))]
            time = self.latest + (round(draws.spread(0.001, 0.03) * SECOND) if draws.sometimes(0.4) else 0)
            node = draws.choice(self._cluster.nodes) if draws.sometimes(0.3) else node
        if draws.sometimes(style.loading):
            self._burst(node, time + round(draws.choice([0.0, draws.random()]) * SECOND / 2))

    def load(self) -> None:
        """Begin a short, dense burst now."""
        self._add_burst(self._live.cluster.now() + MICROSECOND, self._draws.uniform(8, 16), 0.15)

    def _rotate(self, node: str, time: int) -> None:
        """Leave only a bare majority connected. A node that it shares with the last one may restart.

        Then each acknowledgement counts, and a single node has to carry one majority's decisions to the next.
        While the membership changes, half of the nodes may be a majority too.
        """
        draws, style, peers = self._draws, self._style, self._peers(node)
        order = draws.sample(peers, len(peers))
        order.sort(key=lambda each: each in self._connected)
        if not self._connected or draws.sometimes(0.3):
            order.sort(key=lambda each: each == node)
        changing = any(name in style.changes for name in self._live.nemesis.active)
        halves = len(peers) == 2 or (len(peers) % 2 == 0 and changing and draws.sometimes(0.6))
        size = len(peers) // 2 + (not halves)
        shared, outside = [each for each in order[:size] if each in self._connected], order[size:]
        self._connected = [each for each in self._cluster.nodes if each not in outside]
        if style.rotation in CRASHES:
            self._live.end_faults({*CRASHES, "pause"}, time)
            self._add(style.rotation, time, ROTATION_SECONDS, tuple(outside))
            return
        restarted = draws.choice(shared) if shared and draws.sometimes(style.forgetting) else None
        time = self._stall(restarted, time) if restarted else time
        self._live.end_faults({"partition", "pause"}, time)
        self._partition(time, ROTATION_SECONDS, groups=[self._connected, outside])
        if restarted:
            self._add(style.crashes[-1], time, 0.002, (restarted,))

    def _cut(self, node: str, time: int) -> None:
        draws, nodes = self._draws, self._cluster.nodes
        others = [each for each in self._peers(node) if each != node]
        others, shape = draws.sample(others, len(others)), draws.weighted(self._style.shapes)
        links: list[tuple[str, ...]] = []
        if shape == "mute":
            links = [(node, each) for each in others[draws.choice([0, 0, len(others) // 2]) :]]
        elif shape == "deaf":
            links = [(each, node) for each in others]
        elif shape == "link":
            links = [*permutations((node, others[0]))]
        elif shape == "links":
            pairs = [pair for pair in combinations(nodes, 2) if draws.sometimes(0.5)]
            links = [each for pair in pairs for each in permutations(pair) if draws.sometimes(0.85)]
        if draws.sometimes(0.7):
            self._live.end_faults({"partition"}, time)
        if links:
            links += [(node, CLIENTS)] if draws.sometimes(0.1) else []
            self._partition(time, draws.spread(*FAULT_SECONDS), links=sorted(map(list, links)))
            return
        companions = {"minority": max(1, (len(others) - 1) // 2), "majority": (len(others) + 1) // 2}
        ours = [node, *others[: min(companions.get(shape, 0), len(others) - 1)]]
        theirs = [each for each in nodes if each not in ours]
        self._partition(time, draws.spread(*FAULT_SECONDS), groups=[ours, theirs])

    def _heal(self, _node: str, time: int) -> None:
        self._live.end_faults({"partition", "pause", *CRASHES}, time)

    def _crash(self, node: str, time: int) -> None:
        draws = self._draws
        way, quick = draws.choice(self._style.crashes), draws.sometimes(self._style.restarting)
        lasts = draws.spread(0.002, 0.05) if quick else draws.spread(*FAULT_SECONDS)
        time = self._stall(node, time) if way == "power-cut" else time
        self._add(way, time, lasts, "all" if quick and draws.sometimes(0.15) else (node,))

    def _pause(self, node: str, time: int) -> None:
        self._add("pause", time, self._draws.spread(*FAULT_SECONDS), (node,))

    def _change(self, node: str, time: int) -> None:
        draws = self._draws
        name, target = draws.choice(self._style.changes), draws.choice([node, *self._cluster.nodes])
        lasts = draws.spread(0.02, 0.2) if draws.sometimes(0.3) else draws.spread(0.5, 6.0)
        has_room = self._live.nemesis.active.count(name) < MAX_CHANGES
        if has_room and not self._add(name, time, lasts, (target,)):
            self._add_drawn(name, time, lasts)

    def _burst(self, _node: str, time: int) -> None:
        self._add_burst(time, self._draws.spread(2, 16), self._draws.spread(0.01, 0.4))

    def _other(self, _node: str, time: int) -> None:
        self._add_drawn(self._draws.choice(self._style.others), time, self._draws.spread(*FAULT_SECONDS))

    def _peers(self, node: str) -> list[str]:
        """Return the members of the node's role and group, or all members."""
        members = self._cluster.members
        own = next((each.role, each.group) for each in members if each.name == node)
        peers = [each.name for each in members if (each.role, each.group) == own]
        return peers if len(peers) > 2 and self._draws.sometimes(0.8) else list(self._cluster.nodes)

    def _stall(self, node: str, time: int) -> int:
        """Perhaps stall a node's disk for a while, so that a power cut loses more. Return when to cut it."""
        later = time + round(self._draws.spread(0.03, 0.5) * SECOND / MICROSECOND) * MICROSECOND
        if later >= self._end or not self._draws.sometimes(self._style.stalling):
            return time
        self._live.override_sync(node, later - time + SECOND // 100)
        if self._draws.sometimes(0.5):
            self._burst(node, time)
        self.latest = later
        return later

    def _add_burst(self, time: int, operations: float, seconds: float) -> None:
        if operations <= self._spare_operations and time < self._end:
            self._spare_operations -= operations
            self._live.add_burst(Burst(time, round(seconds * SECOND), round(seconds * SECOND / operations)))

    def _partition(self, time: int, lasts: float, **how: Any) -> None:
        hold = {"hold": True} if self._draws.sometimes(self._style.holding) else {}
        self._add("partition", time, lasts, None, **how, **hold)

    def _add_drawn(self, name: str, time: int, lasts: float) -> None:
        """Add a fault with the target and parameters that it draws itself."""
        room = room_of(self._cluster, self._draws, wild=False, clock_bound=self._space.described.clock_bound)
        drawn = self._space.faults[name].draw(self._draws, room)
        self._add(name, time, lasts, drawn.target, **drawn.parameters)

    def _add(self, name: str, time: int, lasts: float, target: Target, /, **how: Any) -> bool:
        """Add a fault, unless it rejects this target or these parameters. Return whether it was added."""
        entry = PlannedFault(
            f"{name}-{self._count + 1}", name, round(lasts, 4), time / SECOND, None, target, how
        )
        if not possible(self._space.faults[name], entry, self._cluster):
            return False
        self._count += 1
        self._live.add_fault(entry)
        return True
