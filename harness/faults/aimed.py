"""Fixes the target or the parameters of a generated fault, as `kill@worker` does (`steering.py`).

Only the drawing changes. A plan has the plain name of the fault and an ordinary target, so everything that
reads, runs or shrinks plans works as it does for any other.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..backends.base import CLIENTS
from ..errors import UsageError, meant
from .base import Draw, Fault, Room, parameters
from .kinds.network import LinkFault
from .rooms import rooms_of
from .steering import read_steering
from .targets import QUANTITIES, read_aim, words_for_one_node

if TYPE_CHECKING:
    from random import Random

    from splitbrain.systems.system import System


CHOOSE_LINKS = ("shape", "direction", "groups")
"""Parameters by which a fault chooses its links in other ways than `links`."""


def steered(fault: type[Fault], system: type[System], name: str) -> type[Fault]:
    """Return a variant of a fault class that keeps to what its `name` in `--faults` fixes.

    Raises:
        UsageError: the system has no such role, or the fault can't be aimed at links.
    """
    target, fixed, _ = read_steering(name)
    chooses_links = [key for key in CHOOSE_LINKS if key in fixed]
    if "/" in target and chooses_links:
        raise UsageError(f"{name}: two roles choose the links already, so leave out `{chooses_links[0]}`.")
    # Without a target, a fault of the links would hit all nodes, and so have no direction.
    keeps_drawn_target = target in system.roles or issubclass(fault, LinkFault)
    if "/" in target or target in system.roles:
        fault = _at_roles(fault, system, target)
        target = ""
    if not (target or fixed):
        return fault

    def draw(self: Fault, random: Random, room: Room) -> Draw:
        drawn_target, drawn = fault.draw(self, random, room._replace(wild=False))
        cluster = replace(room.cluster, leaders=tuple(system.leaders))
        if target and read_aim(target, cluster) is None:
            known = [*words_for_one_node(cluster), *QUANTITIES, *cluster.sets, *cluster.nodes]
            raise UsageError(
                f"{name}: {system.name} has no role or target {target!r}{meant(target, known)}; it has "
                f"{', '.join(known)}."
            )
        if target or chooses_links:  # the fault's own choice of links could contradict them
            drawn = {key: drawn[key] for key in drawn if key not in CHOOSE_LINKS}
            drawn_target = target or (drawn_target if keeps_drawn_target else None)
        return Draw(drawn_target, {**drawn, **fixed})

    return _drawing(fault, draw)


def _at_roles(fault: type[Fault], system: type[System], aim: str) -> type[Fault]:
    """Return a fault that hits only one role (`worker`), or the links between two (`worker/redis`)."""
    name = f"{fault.name}@{aim}"
    roles = aim.split("/")
    known = [*system.roles, *([CLIENTS] if len(roles) == 2 else [])]
    for role in roles:
        if role not in known:
            raise UsageError(
                f"{name}: {system.name} has no role {role!r}{meant(role, known)}; it has {', '.join(known)}."
            )
    if len(roles) == 1:
        return among(fault, system, (aim,))
    if len(roles) > 2 or not ("links" in parameters(fault) or issubclass(fault, LinkFault)):
        raise UsageError(f"{name}: only a network fault can be aimed at links, and those join two roles.")
    if CLIENTS in roles and "links" not in parameters(fault):
        raise UsageError(
            f"{name}: this fault hits only links between nodes, so it can't be aimed at the clients."
        )
    return _between(fault, *roles)


def among(fault: type[Fault], system: type[System], roles: tuple[str, ...]) -> type[Fault]:
    """Return a fault that hits only nodes of these roles."""

    def draw(self: Fault, random: Random, room: Room) -> Draw:
        narrowed = room
        if room.aim and room.aim not in roles:
            rooms = rooms_of(room.cluster, system.serves, room.clock_bound)
            narrowed = random.choice([candidate for candidate in rooms if candidate.aim in roles])
            narrowed = narrowed._replace(spare=len(narrowed.nodes) if room.wild else max(1, narrowed.spare))
        narrowed = narrowed._replace(turn=room.turn, wild=room.wild)
        target, drawn = fault.draw(self, random, narrowed)
        if not narrowed.aim or (isinstance(target, str) and target.endswith(f" of {narrowed.aim}")):
            return Draw(target, drawn)
        if target == "all" and len(roles) > 1:
            return Draw(tuple(node for role in roles for node in room.cluster.sets[role]), drawn)
        if target is None or target in room.cluster.leaders:  # it would choose among all nodes
            leaderless = type(narrowed.cluster)(
                narrowed.cluster.members, (), narrowed.cluster.message_samples
            )
            target, drawn = fault.draw(self, random, narrowed._replace(cluster=leaderless, wild=False))
        if isinstance(target, tuple):
            return Draw(
                target
                if set(target) <= set(narrowed.nodes)
                else (narrowed.nodes[room.turn % len(narrowed.nodes)],),
                drawn,
            )
        return Draw(
            narrowed.target(target) if target in QUANTITIES else target or narrowed.target("one"), drawn
        )

    return _drawing(fault, draw)


def _between(fault: type[Fault], first: str, second: str) -> type[Fault]:
    def draw(self: Fault, random: Random, room: Room) -> Draw:
        sets = {**room.cluster.sets, CLIENTS: (CLIENTS,)}
        # One node is cut off from the other role, and all of them in every second turn.
        sources = sets[first] if room.turn % 2 else (random.choice(sets[first]),)
        pairs = [(source, node) for source in sources for node in sets[second] if source != node]
        if not pairs:
            raise UsageError(f"{fault.name}@{first}/{second}: the role has one node, so it has no links.")
        links = sorted({*pairs, *(pair[::-1] for pair in pairs)})
        drawn = fault.draw(self, random, room._replace(wild=False)).parameters
        if "links" not in parameters(fault):
            return Draw(f"{first}/{second}", drawn)
        return Draw(None, {**{key: drawn[key] for key in drawn if key not in CHOOSE_LINKS}, "links": links})

    return _drawing(fault, draw)


def _drawing(fault: type[Fault], draw: Any) -> type[Fault]:
    # It keeps the module of the fault, by which a user's file is found and kept with the run.
    return type(
        fault.__name__, (fault,), {"__module__": fault.__module__, "__doc__": fault.__doc__, "draw": draw}
    )
