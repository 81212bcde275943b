"""Leaders that are cut off before they have done much, while all messages are delayed.

    {"id": "brief", "fault": "partition", "for": 5,
     "when": {"effect": "served", "where": {"brief": true}, "after": 1, "until": 12}}

It needs a system that names its leader, and the companion `slow` (`script.py`). The delay leaves a leader
that is cut off with writes that its followers lack, and with commits that they haven't heard of. Two rounds
take turns:

    an early read   The next leader is asked for the last writes before it can have committed anything.
    a short reign   The next leader commits fewer writes than the first has taken in vain, and is cut off in
                    its turn. The first comes back with the longer log, and those writes are read. With the
                    companion `kill` or `power-cut`, it has been restarted with that log.

Chance does neither, since a new leader commits its first entry within a millisecond, and hundreds soon after.
"""

from __future__ import annotations

from itertools import cycle
from typing import TYPE_CHECKING

from .kinds.network import Slow
from .kinds.process import Kill, PowerCut
from .script import FaultScript

if TYPE_CHECKING:
    from collections.abc import Generator

    from .occurrence import Occurrence
    from .script import Steps, Wait
    from .status import Order

# These are shares of `for`, which is about the longest time that the system takes to replace a leader.
ELECTION, SERVICE, SHORTEST_ROUND = 0.8, 0.2, 0.4
OPERATIONS = 8
"""How many operations a leader serves before the next step."""


class BriefLeaders(FaultScript):
    """Carries out one entry of the plan with the trigger `served` and the condition `brief`."""

    def _moves(self) -> Steps:
        nodes = self._around.cluster.nodes
        slow = self._companion(Slow)
        if slow is None or not self._around.cluster.leaders:
            return
        yield from self._begun(self._strike(slow, nodes))
        for play in cycle((self._early_read, self._short_reign)):
            yield from self._until_that(self._around.leaders, ELECTION)
            if not self._has_time_for(SHORTEST_ROUND):
                return
            if leader := next(iter(self._around.leaders()), None):
                self._orders = {leader: "write"}
                yield self._wait_for(SERVICE, nodes, OPERATIONS)
                yield from play(leader)
            self._orders = {}

    def _early_read(self, first: str) -> Steps:
        # It still gets its followers' last answers, and so commits writes without being able to tell them.
        links = [[first, node] for node in self._around.cluster.nodes if node != first]
        cut = yield from self._cut_off(first, links=links)
        if second := (yield from self._successor_of(first)):
            yield from self._reads_at(second)
        yield from self._undone(cut)

    def _short_reign(self, first: str) -> Steps:
        cut = yield from self._cut_off(first, groups=[[first]])
        if second := (yield from self._successor_of(first)):
            crash = self._companion(Kill | PowerCut)
            down = yield from self._begun(*([self._strike(crash, (first,))] if crash else []))
            self._orders = {**self._orders, first: "rest", second: "write"}
            yield self._wait_for(SERVICE, [second], 1)
            self._orders = {**self._orders, second: "rest"}
            yield from self._undone(down)
            moved = yield from self._cut_off(second, groups=[[second]])
            yield from self._undone(cut)
            cut = moved
            if third := (yield from self._successor_of(second)):
                yield from self._reads_at(third)
        yield from self._undone(cut)

    def _cut_off(self, leader: str, **sides: list[list[str]]) -> Generator[Wait, None, list[Occurrence]]:
        """Cut a leader off. Its own clients go on as before, and all others rest."""
        cut = self._strike(self._entry, None, **sides)
        cut.divides_clients = False  # or its writers might be held back
        resting: dict[str, Order] = {node: "rest" for node in self._around.cluster.nodes if node != leader}
        self._orders = {**self._orders, **resting}
        return self._begun(cut)

    def _reads_at(self, leader: str) -> Steps:
        self._orders = {**self._orders, leader: "read"}
        yield self._wait_for(SERVICE, [leader], OPERATIONS)

    def _successor_of(self, leader: str) -> Generator[Wait, None, str | None]:
        """Wait until another node leads, and return it. One that is cut off may still say that it does."""

        def successor() -> str | None:
            return next((node for node in self._around.leaders() if node != leader), None)

        yield from self._until_that(successor, ELECTION)
        return successor()
