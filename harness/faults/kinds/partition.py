"""Network partitions: symmetric or one-way, complete or partial.

Each shape is a pure function from nodes to the set of directed links that are cut. A node that sends to
itself uses no link, so "sees a majority" counts the node itself.

`draw` picks a shape for a random plan, and `check` validates a plan's entry. When the fault is due, `begin`
returns the actions that cut and restore the links, and the evidence to look for: test messages, or probes,
must vanish on cut links, and arrive again afterwards.

`draw` is given a `Room`. It may cut off up to `spare` nodes, which the system can do without, or more if
`wild` is true. `aim` is the role to hit, if there are several. `turn` counts this fault's occurrences in the
plan.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import permutations, product
from typing import TYPE_CHECKING, Any

from ...backends.base import CLIENTS, ClearLinks, LinkPolicy, SetLinks
from ...errors import UsageError
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, Link, actions_succeeded, every, links_alive, links_silent, packets_hit
from ..targets import Cluster, ClusterView, choose, leader, minority, resolve

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from random import Random

    from ..plan import PlannedFault

SHAPES = {
    "one-node": 2,
    "halves": 2,
    "leader-alone": 2,
    "one-way": 2,
    "bridge": 3,
    "majorities-ring": 4,
}
"""The shapes, each with its minimum number of nodes."""

HALVES = "halves"
"""The default shape."""

UNTARGETED = ("leader-alone", "bridge", "majorities-ring")
"""The shapes that choose their nodes by themselves."""


@dataclass(frozen=True)
class Partition(Fault):
    """Links between nodes are cut.

    The parameter `shape` says which:

        halves (default)        the target, or a random minority, from the rest
        one-node, leader-alone  one node, or the leader, from the rest
        majorities-ring         each node sees a majority, and no two see the same one
        bridge                  two halves that share one node
        one-way                 traffic into the target (`"direction": "in"`) or out of it (`"out"`)

    Instead of a shape, you can give `groups` of nodes, such as `[["n1"], ["n2", "n3"]]`, or single `links`
    that are cut in one direction, such as `[["n1", "n2"]]`. With `clients`, the clients of the smaller side
    are cut off too. With `hold`, messages are delivered when the partition ends, instead of being dropped.
    """

    name = "partition"
    summary = "cut links: one-node, halves, leader-alone, majorities-ring, bridge, one-way, or as listed"
    acts_like = ("partition",)
    search_weight = 12.0
    by_hand = ("block the network, so that {effect}", "restore it")
    needs_true_time = False
    makes_outage = True
    minimum_nodes = 2
    asks = ("cut",)
    shape: str | None = None
    direction: str | None = None
    groups: tuple[tuple[str, ...], ...] | None = None
    links: tuple[tuple[str, str], ...] | None = None
    clients: bool = False
    hold: bool = False

    def capabilities(self) -> tuple[str, ...]:
        """Return the capability for dropping or holding messages."""
        return ("hold",) if self.hold else self.asks

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose a partition's shape for a random plan. Every other time it isolates the leader, if any."""
        size = len(room.cluster.members)
        if room.wild:
            shapes = [shape for shape in ("one-way", "bridge", "majorities-ring") if SHAPES[shape] <= size]
            shape = random.choice(shapes)
            parameters: dict[str, Any] = {"shape": shape}
            if shape == "one-way":
                parameters["direction"] = random.choice(["in", "out"])
            return Draw(room.target("one") if room.aim and shape == "one-way" else None, parameters)
        if room.turn % 2 == 0 and room.cluster.leaders:
            return Draw(None, {"shape": "leader-alone"})
        if not room.aim and 1 < minority(size) <= room.spare and room.turn % 4 in (0, 1):
            return Draw(None, {"shape": "halves"})
        return Draw(room.target("one") if room.aim else None, {"shape": "one-node"})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        given = [name for name in ("shape", "groups", "links") if getattr(self, name) is not None]
        if len(given) > 1:
            raise UsageError(
                f"{entry.id}: give one of `shape`, `groups` and `links`, not {' and '.join(given)}."
            )
        if self.groups is not None or self.links is not None:
            self._check_lists(entry, cluster.nodes)
        else:
            self._check_shape(entry, self.shape or HALVES, cluster)
        has_two_sides = self.links is None and self.shape not in ("majorities-ring", "one-way")
        if self.clients and not has_two_sides:
            raise UsageError(
                f"{entry.id}: `clients` only works for a partition with two sides; list the links to "
                f"{CLIENTS!r} instead."
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Cut the links, and label the cut with the planned fault's id, by which it is later removed."""
        cut = self.cut(entry, view, random)
        smaller = outside(cut, view.nodes)
        if self.clients:
            cut |= {link for node in smaller for link in ((CLIENTS, node), (node, CLIENTS))}
        policy = LinkPolicy(hold=True) if self.hold else LinkPolicy(cut=True)
        # Probe the links between nodes. Shuffle them so that a sample covers each side.
        probed = sorted(link for link in cut if CLIENTS not in link)
        candidates = tuple(random.sample(probed, len(probed)))
        # Client links can't be probed, so the only evidence is that the policy was applied and removed.
        begun = links_silent if probed else actions_succeeded("begin")
        ended = links_alive if probed else actions_succeeded("end")
        return Injection(
            nodes=smaller or tuple(node for node in view.nodes if any(node in link for link in cut)),
            begin=(SetLinks(entry.id, dict.fromkeys(sorted(cut), policy)),),
            end=(ClearLinks(entry.id),),
            took_effect=Evidence(every(begun, packets_hit), candidates),
            has_ended=Evidence(ended, candidates),
        )

    def cut(self, entry: PlannedFault, view: ClusterView, random: Random) -> frozenset[Link]:
        """Return the directed links that a planned partition cuts if it begins now.

        Raises:
            UnresolvedTargetError: it needs a leader, and there is none at the moment.
        """
        nodes = view.nodes
        shape = self.shape or HALVES
        if self.links is not None:
            return frozenset(self.links)
        if self.groups is not None:
            return split(self.groups, nodes)
        if shape in ("bridge", "majorities-ring"):
            order = random.sample(nodes, len(nodes))
            return bridge(order) if shape == "bridge" else majorities_ring(order)
        chosen = _side(entry, shape, view, random)
        if shape == "one-way":
            return one_way(chosen, self.direction or "in", nodes)
        return split([chosen], nodes)

    def _check_shape(self, entry: PlannedFault, shape: str, cluster: Cluster) -> None:
        nodes = cluster.nodes
        if shape not in SHAPES:
            raise UsageError(f"{entry.id}: there is no shape {shape!r}; the shapes are {', '.join(SHAPES)}.")
        if len(nodes) < SHAPES[shape]:
            raise UsageError(
                f"{entry.id}: the shape {shape} needs at least {SHAPES[shape]} nodes, not {len(nodes)}."
            )
        if shape == "leader-alone" and not cluster.leaders:
            raise UsageError(f"{entry.id}: the shape leader-alone needs a system that has leaders.")
        if shape in UNTARGETED and entry.target is not None:
            raise UsageError(f"{entry.id}: the shape {shape} takes no target.")
        everyone = isinstance(entry.target, tuple) and set(entry.target) == set(nodes)
        if entry.target == "all" or everyone:
            raise UsageError(f"{entry.id}: a partition needs two sides; its target can't be every node.")
        if self.direction not in ((None, "in", "out") if shape == "one-way" else (None,)):
            raise UsageError(
                f'{entry.id}: `direction` must be "in" or "out", and applies only to the shape one-way.'
            )

    def _check_lists(self, entry: PlannedFault, nodes: Sequence[str]) -> None:
        if entry.target is not None or self.direction is not None:
            raise UsageError(
                f"{entry.id}: `groups` and `links` can't be combined with `target` or `direction`."
            )
        members = [node for group in self.groups or self.links or () for node in group]
        for node in members:
            is_end_of_client_link = node == CLIENTS and self.links is not None
            if node not in nodes and not is_end_of_client_link:
                raise UsageError(f"{entry.id}: there is no node {node!r}; the nodes are {', '.join(nodes)}.")
        for link in self.links or ():
            if link[0] == link[1]:
                raise UsageError(f"{entry.id}: the source and the destination of a link must differ.")
        if self.links is None and len(set(members)) < len(members):
            raise UsageError(f"{entry.id}: a node is listed twice in `groups`.")
        if not (self.links or split(self.groups or (), nodes)):
            raise UsageError(f"{entry.id}: this cuts nothing; name at least two sides, or a link.")


def _side(entry: PlannedFault, shape: str, view: ClusterView, random: Random) -> tuple[str, ...]:
    """Return the nodes that the planned partition `entry` cuts off from the others.

    If its `shape` is "leader-alone", that is the leader. Otherwise it is the nodes that the plan names as the
    target, or random ones if it names none.
    """
    if shape == "leader-alone":
        return (leader(view, random),)
    size = len(view.nodes)
    chosen = resolve(entry, view, random, default=max(1, minority(size)) if shape == HALVES else 1)
    # Of two nodes the smallest majority is everyone; a partition needs another side.
    return chosen if len(chosen) < size else choose(view, random, 1)


def all_links(nodes: Sequence[str]) -> frozenset[Link]:
    """Return every directed link between two of the nodes."""
    return frozenset(permutations(nodes, 2))


def links_of(chosen: Iterable[str], nodes: Sequence[str]) -> frozenset[Link]:
    """Return the links that begin or end at one of the `chosen` nodes."""
    chosen = set(chosen)
    return frozenset(link for link in all_links(nodes) if chosen.intersection(link))


def split(groups: Sequence[Sequence[str]], nodes: Sequence[str]) -> frozenset[Link]:
    """Cut every link between nodes of different groups; nodes in no group form one together."""
    group_of = {node: number for number, group in enumerate(groups) for node in group}
    return frozenset(link for link in all_links(nodes) if group_of.get(link[0]) != group_of.get(link[1]))


def majorities_ring(order: Sequence[str]) -> frozenset[Link]:
    """Return the links to cut so that each node reaches a majority, but no two nodes the same majority.

    The nodes stand in a ring in the given order. Each keeps the links to and from its nearest neighbours on
    both sides, the fewest that make a majority with itself. This needs at least four nodes: with three, no
    link would be cut. The idea is Jepsen's (`nemesis/majorities-ring`).
    """
    size = len(order)
    reach = (size // 2 + 1) // 2  # neighbours on each side: of 5 nodes 1, so each sees 3; of 7 nodes 2
    return frozenset(
        (order[i], order[j])
        for i, j in permutations(range(size), 2)
        if min((i - j) % size, (j - i) % size) > reach
    )


def bridge(order: Sequence[str]) -> frozenset[Link]:
    """Return the links to cut so that two halves are apart, and only the middle node of `order` sees both.

    Needs at least three nodes. The idea is Jepsen's (`nemesis/bridge`).
    """
    middle = len(order) // 2
    return frozenset(
        link for link in split([order[:middle], order[middle + 1 :]], order) if order[middle] not in link
    )


def one_way(chosen: Iterable[str], direction: str, nodes: Sequence[str]) -> frozenset[Link]:
    """Return the links from all other nodes to the `chosen` ones ("in"), or the reverse links ("out")."""
    chosen = set(chosen)
    inside = [node for node in nodes if node in chosen]
    others = [node for node in nodes if node not in chosen]
    return frozenset(product(others, inside) if direction == "in" else product(inside, others))


def outside(cut: Iterable[Link], nodes: Sequence[str]) -> tuple[str, ...]:
    """Return the nodes that are not on the largest side of a partition, given the links that are `cut`.

    A side is a group of nodes that all reach each other in both directions, and have no link to any other
    node. So a bridge, a ring or a one-way cut has no side at all, and every node is returned.
    """
    cut = set(cut)
    groups = []
    unseen = list(nodes)
    while unseen:
        group = [unseen.pop(0)]
        for member in group:  # a breadth-first search: the list grows while it is read
            linked = [node for node in unseen if (member, node) not in cut or (node, member) not in cut]
            unseen = [node for node in unseen if node not in linked]
            group.extend(linked)
        if not cut.intersection(all_links(group)):
            groups.append(group)
    larger = max(groups, key=len, default=[])
    return tuple(node for node in nodes if node not in larger)
