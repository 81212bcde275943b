"""Partitions that change with each phase of a protocol, as in Twins (Bano et al., OPODIS 2021).

A node that begins a phase gets a partition group: the peers that it can reach for a while. The first phase
gets a bare majority, and succeeds. A later phase may get a minority of that, and leaves its work half done.
The next majority often excludes the nodes that saw that work.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Member

    from .environment import Interference

AVOID_MINORITY_PROBABILITY = 0.7
"""The probability that a node's newly chosen reachable peers avoid the nodes of recent minorities."""

REACH_ALL_PROBABILITY = 0.4
"""The probability that a node reaches all peers, and not just a majority, in a later phase of the protocol.

It applies only if that phase was not chosen to reach a minority.
"""


class PartitionGroup(NamedTuple):
    """The peers that one node can reach for a while: those `inside`, and not those `outside`.

    It holds from `began` to `ends`. `phases` lists the protocol phases that the node has begun since it last
    began the protocol's first phase, each as a type of message and a round.
    """

    phases: tuple[tuple[str, int], ...] = ()
    began: int = -1
    ends: int = 0
    inside: frozenset[str] = frozenset()
    outside: frozenset[str] = frozenset()
    is_minority: bool = False


NO_GROUP = PartitionGroup()


class PartitionGroups:
    """For each node, the peers that it can currently reach, which change with the phases of the protocol.

    If the groups of two nodes disagree about the link between them, the newer group wins.
    """

    def __init__(self, members: Sequence[Member]) -> None:
        self._peers = {
            one.name: [each.name for each in members if (each.role, each.group) == (one.role, one.group)]
            for one in members
        }
        self._groups: dict[str, PartitionGroup] = {}
        self._informed: dict[str, int] = {}
        """When each node was last in a minority."""
        self._last_end = 0

    def any_lasts(self, now: int) -> bool:
        """Return whether some node may still be restricted to a group of peers at the time `now`."""
        return now < self._last_end

    def is_due(self, node: str, rule: Interference, round_number: int, now: int) -> bool:
        """Return whether to choose anew which peers a node can reach, as it sends a message of `rule`'s type.

        That is due if its last group has expired, or as a rule if the message begins a new phase or round.
        """
        group = self._groups.get(node, NO_GROUP)
        phase = (rule.type, round_number)
        if now >= group.ends:
            return True
        if rule.action == "majority":
            return group.phases != (phase,)
        return phase not in group.phases and not group.is_minority

    def draw(self, link: tuple[str, str], rule: Interference, round_number: int, now: int, seed: int) -> None:
        """Choose at random which peers the sender of `link` can reach in the protocol phase that it begins.

        They are a majority or a minority of the receiver and its peers, or sometimes all of them.
        """
        node = link[0]
        random = Random(seed)
        peers = self._peers[link[1]]
        before = self._groups.get(node, NO_GROUP)
        order = random.sample(peers, len(peers))
        size = len(peers) // 2 + 1
        later = rule.action == "minority"
        few = later and random.random() < rule.share
        if random.random() < AVOID_MINORITY_PROBABILITY:
            order.sort(key=lambda each: self._informed.get(each, -1))
        if later and now < before.ends:
            order.sort(key=lambda each: each not in before.inside)
        order.sort(key=lambda each: each != node)
        if few:  # most often just one short of a majority
            size = max(1, size - 1 if random.random() < 1 / 2 else random.randint(0, size - 1))
        inside = frozenset(order[:size])
        if later and not few and random.random() < REACH_ALL_PROBABILITY:
            inside = frozenset(peers)
        # A later phase that succeeds is soon followed by one that doesn't.
        lasts = int(rule.longest * random.random() ** 2) if later and not few else rule.longest
        phases = (*(before.phases if later else ()), (rule.type, round_number))
        self._groups[node] = PartitionGroup(
            phases, now, now + lasts + 1, inside, frozenset(peers) - inside, few
        )
        self._last_end = max(self._last_end, now + lasts + 1)
        if few:
            self._informed.update(dict.fromkeys(inside, now))

    def separate(self, one: str, other: str, now: int) -> bool:
        """Return whether a message between two nodes is dropped."""
        apart = False
        newest = -1
        for node, peer in ((one, other), (other, one)):
            group = self._groups.get(node, NO_GROUP)
            concerned = peer in group.inside or peer in group.outside
            if concerned and newest < group.began <= now < group.ends:
                apart = peer in group.outside
                newest = group.began
        return apart
