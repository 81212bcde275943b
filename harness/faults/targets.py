"""Parses the targets of faults, and resolves them against the current state of the cluster.

"one", "minority", "majority", "all"            of all members
"one of participant", "majority of shard2"      of a role, or of a group
"participant", "participant2"                   one of that role; that member
"leader", "leader of shard2"                    the leader (`System.leaders`), by the nodes' notes
"follower", "follower of shard2"                one node that doesn't lead
"serving", "serving of server"                  the node that last answered a client
"triggered"                                     the node at which the trigger fired
"others"                                        all nodes but that one, or all but the leader
"cut-off"                                       a node that a partition has cut off
"worker/redis"                                  the links between two roles, for a `LinkFault`
["n1", "n3"]                                    these members
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence
    from random import Random

    from splitbrain.systems.contract import Member

    from .base import Room
    from .plan import PlannedFault, Trigger

QUANTITIES = ("one", "minority", "majority", "all")
FOLLOWER, SERVING = "follower", "serving"
CUT_OFF = "cut-off"
TRIGGERED, OTHERS = "triggered", "others"
_SETTINGS = re.compile(r"(?::\w+=[^:]*)*\Z")


class UnresolvedTargetError(Exception):
    """A fault can't begin at the moment, as when there is no leader. The nemesis retries for a while."""


def minority(size: int) -> int:
    """Return how many of `size` nodes are the largest minority."""
    return (size - 1) // 2


def majority(size: int) -> int:
    """Return how many of `size` nodes are the smallest majority."""
    return size // 2 + 1


class MessageSamples(NamedTuple):
    """Sample messages of a system's clients, members and administrators."""

    requests: tuple[Mapping[str, Any], ...] = ()
    messages: tuple[Mapping[str, Any], ...] = ()
    administration: tuple[Mapping[str, Any], ...] = ()


@dataclass(frozen=True)
class Cluster:
    """The possible targets: the members, and the system's kinds of leaders.

    `message_samples` is a function because the samples are slow to compute.
    """

    members: tuple[Member, ...]
    leaders: tuple[str, ...] = ()
    message_samples: Callable[[], MessageSamples] = MessageSamples
    shared_hosts: tuple[tuple[str, ...], ...] = ()
    """The servers of each host, if some host has several."""
    serves_with: Callable[[Collection[str]], bool] = field(default=bool, compare=False, repr=False)
    """Says whether the system claims to serve with just some nodes. Where that is unknown, any will do."""

    def can_spare(self, lost: Collection[str]) -> bool:
        """Return whether the system claims to serve without some nodes."""
        return self.serves_with(frozenset(self.nodes).difference(lost))

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of all members."""
        return tuple(member.name for member in self.members)

    @property
    def sets(self) -> dict[str, tuple[str, ...]]:
        """The members of each role and of each group, by its name."""
        found: dict[str, tuple[str, ...]] = {}
        for member in self.members:
            for name in dict.fromkeys((member.role, member.group)):
                if name:
                    found[name] = (*found.get(name, ()), member.name)
        return found


class Aim(NamedTuple):
    """A parsed target: a quantity of some members, or the leader of a `kind` among them."""

    quantity: str
    names: tuple[str, ...]
    kind: str | None = None


def split_aim(fault: str) -> tuple[str, str | None]:
    """Split a fault's name into the fault and what steers it (`steering.py`), or None if nothing does.

    `kill@worker` gives `worker`, and `slow:delay=1` gives `:delay=1`. A file's path may have an `@` too.
    """
    settings = _SETTINGS.search(fault)
    assert settings is not None
    head = fault[: settings.start()]
    plain, at, aim = head.rpartition("@")
    return (plain, aim + settings[0]) if at and ":" not in aim else (head, settings[0] or None)


def read_aim(word: str, cluster: Cluster) -> Aim | None:
    """Parse a target string; return None if it names nothing in the cluster."""
    first, _, rest = word.partition(" of ")
    sets = cluster.sets
    if first in cluster.leaders and (not rest or rest in sets):
        return Aim("one", sets[rest] if rest else cluster.nodes, first)
    if first in QUANTITIES and (not rest or rest in sets):
        return Aim(first, sets[rest] if rest else cluster.nodes)
    if word in cluster.nodes:
        return Aim("one", (word,))
    if word in sets:  # a role may well be called "follower"
        return Aim("one", sets[word])
    if first in words_for_one_node(cluster) and (not rest or rest in sets):
        return Aim(first, sets[rest] if rest else cluster.nodes)
    return None


def words_for_one_node(cluster: Cluster) -> tuple[str, ...]:
    """Return the targets that choose a node by what it does at the moment."""
    return (*cluster.leaders, *([FOLLOWER] if cluster.leaders else []), SERVING)


def links_between(target: object, cluster: Cluster) -> list[tuple[str, str]]:
    """Return the links, both ways, that a target of two roles names. Any other target names none."""
    first, second = (cluster.sets.get(role, ()) for role in str(target).partition("/")[::2])
    pairs = [(source, node) for source in first for node in second if source != node]
    return sorted({*pairs, *((node, source) for source, node in pairs)})


def watched(when: Trigger, cluster: Cluster) -> tuple[str, ...]:
    """Return the nodes in which a fault's trigger has to be set.

    If the trigger is for a leader, these are all nodes that may become the leader, since that can change.
    """
    if when.node in cluster.nodes:
        return (when.node,)
    aim = read_aim(when.node, cluster)
    return cluster.nodes if aim is None else aim.names


def check_target(entry: PlannedFault, cluster: Cluster) -> None:
    """Raise `UsageError` if a target matches no node, or is invalid for this entry and cluster."""
    target = entry.target
    if isinstance(target, tuple):
        _check_listed(entry, target, cluster.nodes)
        return
    if target is None or _means_cut_off(target, cluster):
        return
    if target == TRIGGERED:
        if entry.when is None:
            raise UsageError(f'{entry.id}: the target "triggered" needs a trigger (`when`).')
        return
    if target == OTHERS:
        if len(cluster.members) == 1:
            raise UsageError(f'{entry.id}: the target "others" needs more than one node.')
        if entry.when is None and not cluster.leaders:
            raise UsageError(
                f'{entry.id}: the target "others" needs a trigger (`when`) or a system with leaders.'
            )
        return
    aim = read_aim(target, cluster)
    if aim is None:
        sets = [name for name in cluster.sets if len(cluster.sets) > 1]
        parts = ", ".join(f"`of {name}`" for name in sets)
        words = ", ".join((*words_for_one_node(cluster), *QUANTITIES, OTHERS, TRIGGERED, CUT_OFF))
        raise UsageError(
            f"{entry.id}: there is no target {target!r}. It can be a list of nodes "
            f"({', '.join(cluster.nodes)}) or one of the words {words}."
            + (f" To aim at a role or group, add {parts}." if parts else "")
        )
    if aim.quantity == "minority" and minority(len(aim.names)) == 0:
        raise UsageError(f"{entry.id}: {len(aim.names)} nodes have no minority; use at least 3.")


def _means_cut_off(target: str, cluster: Cluster) -> bool:
    """Return whether a target is the keyword for the nodes that a partition has cut off (`CUT_OFF`).

    It is not if the system has a role or a node of that name.
    """
    return target == CUT_OFF and read_aim(target, cluster) is None


def _check_listed(entry: PlannedFault, target: tuple[str, ...], nodes: Sequence[str]) -> None:
    if not target:
        raise UsageError(f"{entry.id}: the list of target nodes is empty; name one, or use null.")
    for node in target:
        if node not in nodes:
            raise UsageError(f"{entry.id}: there is no node {node!r}; the nodes are {', '.join(nodes)}.")
    if len(set(target)) < len(target):
        raise UsageError(f"{entry.id}: a node is listed twice in the target {list(target)}.")


@dataclass(frozen=True)
class ClusterView:
    """The cluster as a fault sees it when it begins.

    `leading` are the running nodes that lead, by the kind of leader, one a group at most. `hit` are the nodes
    that other faults under way touch; `triggered` is the node at which the trigger fired. `clock_bound` is
    the drift that the system tolerates, as a share. `under_way` has the names of those other faults, and
    `cut_off` the nodes on the smaller side of a partition that is fully on. The `dead` nodes are among
    those that are `down`, and will never be back. `serving` is the node that last answered a client.
    """

    cluster: Cluster
    leading: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    down: frozenset[str] = frozenset()
    paused: frozenset[str] = frozenset()
    triggered: str | None = None
    hit: frozenset[str] = frozenset()
    clock_bound: float = 0.0
    under_way: frozenset[str] = frozenset()
    cut_off: frozenset[str] = frozenset()
    dead: frozenset[str] = frozenset()
    state: dict[str, Any] = field(default_factory=dict)
    """What a kind of fault wants to remember from one occurrence to the next."""
    results: Sequence[Any] = ()
    """What the adapter's methods have returned to this kind of fault so far."""
    serving: str = ""

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of all members."""
        return self.cluster.nodes


def resolve(entry: PlannedFault, view: ClusterView, random: Random, *, default: int) -> tuple[str, ...]:
    """Return the nodes that a planned fault's target, such as "leader" or "minority", stands for right now.

    If the entry has no target, `default` is the number of nodes that are chosen at random.

    Raises:
        UnresolvedTargetError: the target is a leader or a follower, and no node leads at the moment.
    """
    target = entry.target
    if isinstance(target, tuple):
        return target
    if target is None:
        return choose(view, random, default)
    if target == TRIGGERED and view.triggered is not None:
        return (view.triggered,)
    if _means_cut_off(target, view.cluster):
        return (_cut_off_node(view),)
    if target == OTHERS:
        alone = view.triggered or leader(view, random)
        return tuple(node for node in view.nodes if node != alone)
    aim = read_aim(target, view.cluster)
    assert aim is not None, target
    return _resolve_aim(aim, view, random)


def _cut_off_node(view: ClusterView) -> str:
    if not view.cut_off:
        raise UnresolvedTargetError("no node is cut off")
    return min(view.cut_off)


def _resolve_aim(aim: Aim, view: ClusterView, random: Random) -> tuple[str, ...]:
    if aim.kind is not None:
        return (leader(view, random, aim.kind, aim.names),)
    if aim.quantity == FOLLOWER:
        return choose(view, random, 1, _followers(view, aim.names))
    if aim.quantity == SERVING:
        return (view.serving,) if view.serving in aim.names else choose(view, random, 1, aim.names)
    size = len(aim.names)
    counts = {"one": 1, "all": size, "minority": minority(size), "majority": majority(size)}
    return choose(view, random, counts[aim.quantity], aim.names)


def _followers(view: ClusterView, among: Sequence[str]) -> Sequence[str]:
    """Return those of some nodes that don't lead, and that have the role of a leader if any has.

    Raises:
        UnresolvedTargetError: there is no leader, so that any node may be about to become it.
    """
    kind = view.cluster.leaders[0]
    if not (leading := view.leading.get(kind)):
        raise UnresolvedTargetError(f"no running node is {kind}")
    roles = {member.name: member.role for member in view.cluster.members}
    others = [node for node in among if node not in leading]
    if not others:
        raise UnresolvedTargetError(f"no node follows the {kind}")
    return [node for node in others if roles[node] in map(roles.get, leading)] or others


def leader(
    view: ClusterView, random: Random, kind: str | None = None, among: Collection[str] | None = None
) -> str:
    """Return the leader, chosen at random if several groups have one.

    Raises:
        UnresolvedTargetError: there is no leader.
    """
    kind = kind or next(iter(view.cluster.leaders), "leader")
    found = [node for node in view.leading.get(kind, ()) if among is None or node in among]
    if not found:
        raise UnresolvedTargetError(f"no running node is {kind}")
    return found[0] if len(found) == 1 else random.choice(found)


def draw_target(random: Random, room: Room) -> str:
    """Choose a random fault's target among `room.nodes`, and return it in words, such as "one of worker".

    It is one node or a minority. It is all of them if `room.wild` says that the system need not keep serving.
    """
    size = len(room.nodes)
    if room.wild or minority(size) == 0:
        return room.target("all" if room.wild or size == 1 else "one")
    if minority(size) <= room.spare and random.random() < 0.5:
        return room.target("minority")
    return room.target("one")


def choose(
    view: ClusterView, random: Random, count: int, among: Sequence[str] | None = None
) -> tuple[str, ...]:
    """Choose nodes at random, preferring those that no active fault affects, and then running ones."""
    order = random.sample(among or view.nodes, len(among or view.nodes))
    order.sort(key=lambda node: (node in view.down, node in view.paused, node in view.hit))
    return tuple(sorted(order[:count], key=view.nodes.index))
