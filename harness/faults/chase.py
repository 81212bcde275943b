"""A *chase*: a fault that follows whichever node serves the clients, as when Jepsen partitions the primaries.

    {"id": "chase", "fault": "partition", "for": 1.2, "when": {"effect": "served", "after": 0.5, "until": 6}}

A plan that is drawn beforehand seldom strikes a node that has just taken over, and that is where the bugs of
leader changes are. A chase cuts the serving node off, and waits until the other side has served a few
operations, for at most `for` seconds. It then moves the cut to the node that serves now, without a heal in
between. Another fault than a partition, such as a pause, moves from node to node in the same way.

A chase knows no protocol. The serving node is the last one that answered an operation, or the leader of its
group if the system names one, since some followers pass requests on.

An entry that waits for the effect `moved` is a *companion*, and strikes at a `share` of the moves:

    a partition that holds    holds the messages to the serving node just before the cut, and lets them
                              through the cut later: old answers reach a deposed leader
    membership                asks for the removal of a node while the cut is new
    a fault that stops nodes  restarts one side, or both, before the next move
    any other fault           is on the serving node for as long as that is cut off

In the `where` of `served`, these give the share of the moves (by default 0) in which:

    majority  the serving node keeps a majority, so that others fall behind
    heal      the network is whole for a moment before the next move
    early     held messages arrive as soon as the cut is made, and not after the other side has served
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from msgspec import convert

from splitbrain.systems.contract import SECOND

from .kinds.membership import Membership
from .kinds.partition import Partition
from .plan import ChaseConditions
from .script import TICK, FaultScript, Wait

if TYPE_CHECKING:
    from collections.abc import Generator

    from .occurrence import Occurrence
    from .plan import PlannedFault
    from .script import Steps, Surroundings

FEWEST_VOTERS = 3
"""A fault that follows the serving node removes no member from a cluster of this size or less."""

# These are shares of `for`, which is about the time that the system takes to replace a leader.
HELD_BEFORE_CUT = (0.0025, 0.07)
HELD_AFTER_SERVICE = (0.015, 0.12)
BEFORE_REMOVAL = (0.001, 0.04)
HEALED = (0.025, 0.33)
DOWN = (0.002, 0.04)
REMOVAL, RESTART, MORE_SERVICE = 0.03, 0.07, 0.25


class _Sides(NamedTuple):
    """The two sides of a partition: `near` has the node that was `serving` clients, and `far` the others.

    `share` is the fraction of the voting nodes in that node's group that are on the `near` side.
    """

    serving: str
    near: list[str]
    far: list[str]
    share: float

    @property
    def working(self) -> list[str]:
        """The side of the cut that should be able to serve: `near` if it has a majority, or else `far`."""
        return self.near if self.share > 1 / 2 else self.far

    @property
    def stranded(self) -> list[str]:
        return self.far if self.share > 1 / 2 else self.near


class Chase(FaultScript):
    """Moves a fault from node to node, so that it always hits the node that serves the clients."""

    def __init__(self, entry: PlannedFault, around: Surroundings, seed: int) -> None:
        super().__init__(entry, around, seed)
        assert entry.when is not None
        self._how = convert(entry.when.where, ChaseConditions)
        self._removed: list[str] = []

    def _moves(self) -> Steps:
        if self._last_server is None:
            yield self._wait_for(1.0, self._around.cluster.nodes, 1)
        on: list[Occurrence] = []
        for move in count():
            # A last strike must have the time to be seen to take effect.
            if move and not self._has_time_for(MORE_SERVICE):
                return
            sides = self._sides(may_tie=move > 0)
            self._end(on)
            held = yield from self._hold_answers(sides)
            on = [self._cut(sides), *self._beside_the_cut(sides)]
            yield from self._remove_members(sides)
            if held and self._random.random() < self._how.early:
                yield from self._let_through(held, on, sides)
            yield self._wait_for(1.0, sides.working, 1)
            if held:  # soon, since a stranded leader steps down by itself
                yield self._wait_for(self._spread(*HELD_AFTER_SERVICE))
                yield from self._let_through(held, on, sides)
            if self._random.random() < 0.7:
                yield self._wait_for(MORE_SERVICE, sides.working, round(self._spread(1, 12)))
            yield from self._confirmed(on)
            yield from self._restart(sides)
            if self._random.random() < self._how.heal:
                self._end(on)
                yield self._wait_for(self._spread(*HEALED))

    def _sides(self, *, may_tie: bool) -> _Sides:
        random = self._random
        cluster = self._around.cluster
        last = self._last_server or random.choice(cluster.nodes)
        [place] = [(each.role, each.group) for each in cluster.members if each.name == last]
        peers = [each.name for each in cluster.members if (each.role, each.group) == place]
        serving = next((node for node in self._around.leaders() if node in peers), last)
        peers = peers if len(peers) > 1 else list(cluster.nodes)
        others = [node for node in peers if node != serving and node not in self._removed]
        voters = len(others) + 1
        if not isinstance(self._around.faults[self._entry.fault], Partition):
            size = 1
        elif may_tie and voters % 2 == 0 and random.random() < 1 / 2:
            size = voters // 2  # neither half has a majority, unless it has removed a node of the other
        elif random.random() < self._how.majority:
            size = random.randint(voters // 2 + 1, max(voters // 2 + 1, voters - 1))
        else:
            size = random.randint(1, max(1, (voters - 1) // 2))
        near = [serving, *random.sample(others, max(0, min(size, len(peers) - 1) - 1))]
        share = len(near) / voters
        if share > 1 / 2:
            near += [node for node in cluster.nodes if node not in peers]
        return _Sides(serving, near, [node for node in cluster.nodes if node not in near], share)

    def _cut(self, sides: _Sides) -> Occurrence:
        if isinstance(self._around.faults[self._entry.fault], Partition):
            return self._strike(self._entry, None, groups=[sides.near, sides.far])
        return self._strike(self._entry, (sides.serving,))

    def _hold_answers(self, sides: _Sides) -> Generator[Wait, None, list[Occurrence]]:
        links = [[far, near] for far in sides.far for near in sides.near]
        companions = self._companions(lambda fault: isinstance(fault, Partition))
        held = [self._strike(each, None, links=links) for each in companions if sides.share <= 1 / 2]
        if held:
            yield self._wait_for(self._spread(*HELD_BEFORE_CUT))
            yield from self._confirmed(held)
        return held

    def _let_through(self, held: list[Occurrence], on: list[Occurrence], sides: _Sides) -> Steps:
        """Heal the partition for a moment, in which only the messages that were held back arrive."""
        yield from self._confirmed(on[:1])
        self._end(held)
        self._end(on[:1])
        yield Wait(self._now + TICK)
        on[0] = self._cut(sides)

    def _beside_the_cut(self, sides: _Sides) -> list[Occurrence]:
        companions = self._companions(
            lambda fault: not (fault.stops_nodes or isinstance(fault, Partition | Membership))
        )
        return [self._strike(each, (sides.serving,)) for each in companions if sides.share < 1 / 2]

    def _remove_members(self, sides: _Sides) -> Steps:
        """Ask the cluster to remove nodes while the partition is new.

        A leader that is cut off with a minority can't commit a removal, so that request is soon given up.
        """
        random = self._random
        can_commit = sides.share > 1 / 2
        for companion in self._companions(lambda fault: isinstance(fault, Membership)):
            yield self._wait_for(self._spread(*BEFORE_REMOVAL))
            for _ in range(random.randint(1, 2) if can_commit else 1):
                side = sides.near if random.random() < (0.7 if can_commit else 0.1) else sides.far
                nodes = [node for node in side if node not in (sides.serving, *self._removed)]
                if not nodes or len(self._around.cluster.nodes) - len(self._removed) <= FEWEST_VOTERS:
                    return
                strike = self._strike(companion, (random.choice(nodes),))
                if sides.share >= 1 / 2:
                    self._removed += strike.entry.target or ()
                else:
                    self._end([strike], after=round(companion.lasts * SECOND))
                yield self._wait_for(REMOVAL)

    def _restart(self, sides: _Sides) -> Steps:
        for companion in self._companions(lambda fault: fault.stops_nodes):
            nodes = self._random.choice([*[sides.stranded] * 2, sides.working, [*sides.near, *sides.far]])
            self._end([self._strike(companion, tuple(nodes))], after=self._span(self._spread(*DOWN)))
            yield self._wait_for(RESTART)
