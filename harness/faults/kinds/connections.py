"""Faults of single connections: a reply is lost although its request took effect, or a connection is reset.

A partition seldom falls between a request and its reply. These faults strike there many times in one
occurrence (`agent/network/strikes.py`), and so test what a program does when it can't know if it was heard.
"""

from __future__ import annotations

import shutil
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated, Any

from msgspec import Meta

from ...agent.commands import WHERE
from ...agent.network.strikes import MOST_SKIPPED, Strikes
from ...backends.base import CLIENTS, ClearLinks, LinkPolicy, SetLinks
from ...backends.capabilities import NAMESPACES, REMOTE, has
from ...errors import UsageError
from ..base import CONNECTION_FAULTS, Draw, Fault, Injection, Room
from ..evidence import Evidence, messages_struck
from ..targets import Cluster, ClusterView, resolve
from .partition import links_of

if TYPE_CHECKING:
    from random import Random

    from splitbrain.systems.system import System

    from ..plan import PlannedFault

Positive = Annotated[int, Meta(gt=0)]

CLIENTS_SLOWER = 5
"""The connections of splitbrain's clients are broken this many times less often than those between nodes.

Each operation of unknown outcome weakens the check.
"""

RATES: tuple[dict[str, float], ...] = ({"every": 0.1}, {"every": 0.3}, {"every": 1.0}, {"strikes": 1})

SILENT_SHARE = 0.25
"""The share of generated faults that leave a broken connection hanging, instead of resetting it.

It is small because a hanging connection keeps its user waiting, which leaves time for fewer breaks.
"""


@dataclass(frozen=True)
class _Striking(Fault):
    """The base of faults that lose single messages, and break the connection of each.

    It hits the links of the target, to nodes and to clients, or else the directed `links`. On each link, the
    losses (strikes) are about `every` seconds apart, and there are at most `strikes`. Before the first,
    `skip` messages pass.
    """

    asks = ("strike",)
    strikes_connections = True
    every: Annotated[float, Meta(ge=0.001)] = 0.1
    strikes: Positive | None = None
    links: tuple[tuple[str, str], ...] | None = None
    skip: Annotated[int, Meta(ge=0)] = field(default=0, kw_only=True)

    def rule(self) -> dict[str, Any]:
        """Return the fields of `Strikes` that say which messages are lost, and how connections break."""
        raise NotImplementedError

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the links for a random plan, and how often their connections break.

        The first occurrence hits every link often, since nobody knows in advance which ones carry requests.
        Under that, few operations get as far as their late steps. So later occurrences hit the links of one
        role or node, less often, or just once.
        """
        if not room.turn:
            return Draw("all", {})
        target = random.choice(["all", room.target("all"), room.target("one")])
        parameters = {**random.choice(RATES), "skip": random.randint(0, MOST_SKIPPED)}
        return Draw(target, parameters)

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        if self.links is not None and (entry.target is not None or not self.links):
            raise UsageError(f"{entry.id}: give either a `target`, or at least one link in `links`.")
        for link in self.links or ():
            if link[0] == link[1] or not {*cluster.nodes, CLIENTS}.issuperset(link):
                ends = ", ".join((*cluster.nodes, CLIENTS))
                raise UsageError(f"{entry.id}: {list(link)} is no link; its ends must be two of {ends}.")

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Make the links break connections now and then. The breaks are counted when the fault ends."""
        if self.links is None:
            nodes = resolve(entry, view, random, default=len(view.nodes))
            links = sorted(links_of(nodes, (*view.nodes, CLIENTS)))
        else:
            links = list(self.links)
            nodes = tuple(node for node in view.nodes if any(node in link for link in links))
        seed = random.getrandbits(32)

        def policy(link: tuple[str, str]) -> LinkPolicy:
            every = self.every * (CLIENTS_SLOWER if CLIENTS in link and self.links is None else 1)
            return LinkPolicy(
                strikes=Strikes(every=every, limit=self.strikes, seed=seed, skip=self.skip, **self.rule())
            )

        return Injection(
            nodes=nodes,
            begin=(SetLinks(entry.id, {link: policy(link) for link in links}),),
            end=(ClearLinks(entry.id),),
            took_effect=Evidence(messages_struck),
        )


@dataclass(frozen=True)
class LostReply(_Striking):
    """A request takes effect, but its reply is lost and the connection is reset.

    On servers, splitbrain reads only the TCP headers, so this works with any protocol, even under TLS.

        links          where replies are lost, as pairs of the node that answers and the one that asked
        every          roughly how many seconds pass between two losses on a link. Links to splitbrain's own
                       clients lose five times fewer, unless you give `links`
        strikes        the largest number of losses on each link
        skip           how many messages pass before the first loss
        silent         the caller hears nothing, not even a reset, until the fault ends
        request_bytes  lose only the replies to requests of this size, such as commits
    """

    name = "lost-reply"
    implied_by = "partition"  # which can begin between a request and its reply
    summary = "lose replies after their requests took effect; the connection is reset, or stays silent"
    acts_like = ("partition",)
    by_hand = ("let requests reach {nodes}, but drop some replies and break those connections", "stop that")
    silent: bool = False
    request_bytes: Positive | None = None

    def rule(self) -> dict[str, Any]:
        return {"silent": self.silent, "request_bytes": self.request_bytes}

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose links and parameters for a random plan. After the first time, `silent` is sometimes set."""
        target, parameters = super().draw(random, room)
        if room.turn and random.random() < SILENT_SHARE:
            parameters = {**parameters, "silent": True}
        return Draw(target, parameters)


class ConnectionReset(_Striking):
    """Connections are reset at both ends while they are in use. The message under way is lost.

    The parameters are those of `lost-reply`.
    """

    name = "connection-reset"
    implied_by = "partition"
    summary = "reset connections in the middle of requests and replies"
    acts_like = ("partition",)
    by_hand = ("reset some TCP connections of {nodes}", "stop that")

    def rule(self) -> dict[str, Any]:
        return {"replies_only": False}


def strikes_for(system: type[System], backend: str) -> tuple[str, ...]:
    """Return the names of the connection faults, such as `lost-reply`, that a search adds by default.

    There are none unless the system tolerates partitions. They also need more of a host than a partition
    does, and that must not keep a search from running. So they are left out if iptables is missing, and over
    SSH, where the hosts are not known yet.
    """
    if "partition" not in system.tolerated() or has(backend, REMOTE) or _lacks_iptables(backend):
        return ()
    return CONNECTION_FAULTS


def strikes_left_out(system: type[System], backend: str) -> str:
    """Return a hint for the user if a search omits the connection faults for lack of iptables, or else ""."""
    if "partition" not in system.tolerated() or not _lacks_iptables(backend):
        return ""
    return f"The search leaves out {' and '.join(CONNECTION_FAULTS)}: install the package iptables for them."


def _lacks_iptables(backend: str) -> bool:
    return has(backend, NAMESPACES) and not shutil.which("iptables-restore", path=WHERE)
