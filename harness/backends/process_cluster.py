"""The base class of backends that run real processes through agents on one or more hosts.

An agent supervises the nodes of its host (`splitbrain.agent`). This class turns actions into orders for
agents and their messages into events, and holds the client connections. Only `open`, `poll` and `close`
block. Subclasses start and stop the agents.
"""

from __future__ import annotations

import secrets
import selectors
import time
from abc import ABC, abstractmethod
from collections import deque
from dataclasses import asdict
from typing import TYPE_CHECKING, Any, Self

from splitbrain.systems.contract import SECOND

from ..agent.strikes import dated
from ..errors import HarnessError, UsageError
from .base import (
    CLIENTS,
    Action,
    ActionDone,
    BackendEvent,
    ClearLinks,
    DiskPoint,
    HostClock,
    LinkCounters,
    NodeExited,
    NodeGaveUp,
    NodeNoted,
    NodeUp,
    Probe,
    Request,
    SetLinks,
    Triggered,
)
from .client_connections import ClientConnections, Requests
from .orders import Orders
from .probes import Probes

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence
    from pathlib import Path

    from splitbrain.systems.contract import Member

    from ..agent.json_pipe import JsonPipe
    from ..plugins.registry import Shipment

OPEN_SECONDS = 60.0


class ProcessCluster(ABC):
    """A cluster of processes.

    `directory` is the run's `nodes/` folder. `system` names the code that nodes load, and the source shipped
    with it. `watch` lists the note kinds that `poll` forwards, and `needs` the capabilities that faults
    require (`capabilities.py`). `homes` maps nodes to hosts. `clock` is a monotonic clock in nanoseconds.
    """

    open_seconds = OPEN_SECONDS
    policed_here = True
    """Whether the policies of clients' links are applied in this process, or by the hosts."""

    def __init__(
        self,
        system: Shipment,
        members: Sequence[Member],
        *,
        homes: Mapping[str, str],
        bugs: Sequence[str],
        directory: Path,
        seed: int,
        watch: Sequence[str],
        needs: Collection[str] = (),
        clock: Callable[[], int] = time.monotonic_ns,
    ) -> None:
        self.nodes: Sequence[str] = tuple(each.name for each in members)
        self.origin = clock()
        token = secrets.token_hex(16)
        self._config: dict[str, Any] = {
            "members": [[*each] for each in members],
            "system": system.reference,
            "bugs": list(bugs),
            "watch": list(watch),
            "token": token,
        }
        self._source, self._siblings = system.source, system.siblings
        self._directory = directory
        self._seed = seed
        self._needs = sorted(needs)
        self._clock = clock
        self._homes = homes
        self._agents: dict[str, JsonPipe] = {}
        self._opened: set[str] = set()
        self._refusal: Mapping[str, str] | None = None
        self._closed = False
        self._tickets = 0
        self._points: dict[str, list[DiskPoint]] = {}
        self.gave_up: list[NodeGaveUp] = []
        """Deliberate exits caused by disk faults."""
        self._laid: dict[str, Collection[tuple[str, str]]] = {}
        self._events: deque[BackendEvent] = deque()
        self._selector = selectors.DefaultSelector()
        self._orders = Orders(self._events.append)
        self._probes = Probes(clock, self._events.append)
        self._connections = ClientConnections(
            self._selector,
            self.nodes,
            token=token,
            seed=seed,
            clock=clock,
            emit=self._tell,
            probes=self._probes,
        )
        self._requests = Requests(clock, self._events.append)

    def __enter__(self) -> Self:
        self.open()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()

    # Opening and closing

    def open(self) -> None:
        """Deploy and wait until every node is ready.

        Raises:
            HarnessError: a node did not start. The message includes the end of its log, and the cluster
                is torn down.
        """
        try:
            self._deploy()
            self._await_nodes()
        except BaseException:
            self.close()
            raise
        self.origin = self._clock()

    @abstractmethod
    def _deploy(self) -> None:
        """Start an agent on each host, and have it open its nodes."""

    @abstractmethod
    def _dismantle(self) -> None:
        """End the agents, and with them everything that they started."""

    @abstractmethod
    def _check(self) -> None:
        """Check the agents. Raises HarnessError if the cluster is gone."""

    def _await_nodes(self) -> None:
        deadline = self._clock() + round(self.open_seconds * SECOND)
        while not self._opened.issuperset(self._agents):
            self._raise_refusal()
            self._check()
            if self._clock() >= deadline:
                raise HarnessError(
                    f"The nodes were not ready within {self.open_seconds:.0f} s; their machine may be too "
                    "busy."
                )
            self._turn(0.1)

    def _raise_refusal(self) -> None:
        """Raise the error of an agent that could not start its nodes."""
        if self._refusal is None:
            return
        if "log" in self._refusal:
            raise HarnessError(with_log(self._refusal["sentence"], self._refusal["log"]))
        raise UsageError(f"{self._refusal['sentence']} Leave out the faults that need it, or use --on sim.")

    def close(self) -> None:
        """Tear everything down: no process and no port outlives it. Idempotent."""
        if self._closed:
            return
        self._connections.close()
        self._dismantle()
        self._selector.close()
        self._closed = True

    # The runner's side

    @property
    def clocks(self) -> Sequence[HostClock]:
        """The clocks of all hosts but the controller's own."""
        return ()

    @property
    def crash_points(self) -> Sequence[DiskPoint]:
        """The points that the faulty disks have seen, node after node."""
        return [point for points in self._points.values() for point in points]

    def now(self) -> int:
        """Return nanoseconds since `open` returned (monotonic)."""
        return self._clock() - self.origin

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        """Send a client's message on its own connection, opening it if need be. Never blocks."""
        self._connections.send(client, dest, body)

    def retire(self, client: str) -> None:
        """Close the connections of a client session that has ended."""
        self._connections.retire(client)

    def poll(self, until: int) -> list[BackendEvent]:
        """Wait until something happened or `now() >= until`, and return what happened, in order.

        Raises:
            HarnessError: the cluster is gone.
        """
        first = True
        while first or not self._events:
            wait = until - self.now()
            if not first and wait <= 0:
                break
            first = False
            for due in (self._connections.due(), self._requests.due(), self._probes.due(), self._due()):
                if due is not None:
                    wait = min(wait, due - self._clock())
            self._turn(0.0 if self._events else max(0, wait) / SECOND)
            if not self._events:
                self._check()
        events = list(self._events)
        self._events.clear()
        return events

    def _due(self) -> int | None:
        """Return the time of the next internal deadline."""
        return None

    def _turn(self, seconds: float) -> None:
        looked = self._clock()
        for key, mask in self._selector.select(seconds):
            key.data(mask)
        self._connections.pump()
        self._requests.expire(self._connections)
        self._probes.expire(looked)

    def _tell(self, event: BackendEvent) -> None:
        """Route a client event to its administrative request, or else to the runner."""
        if not self._requests.hear(event, self._connections):
            self._events.append(event)

    # Actions

    def perform(self, action: Action) -> int:
        """Begin an action and return its ticket. Never blocks."""
        self._tickets += 1
        ticket = self._tickets
        problem = self._problem(action) if self._agents else "The cluster is not open."
        if problem is not None:
            self._events.append(ActionDone(ticket, {}, problem))
        elif isinstance(action, Probe):
            self._probe(ticket, action)
        elif isinstance(action, Request):
            self._requests.begin(ticket, action, self._connections)
        elif isinstance(action, SetLinks | ClearLinks | LinkCounters):
            self._of_links(ticket, action)
        else:
            home = self._homes[action.node]
            self._order(ticket, action, {home: asdict(action)})
        return ticket

    def _order(
        self,
        ticket: int,
        action: Action,
        commands: Mapping[str, Mapping[str, Any]],
        outcome: Mapping[str, Any] | None = None,
    ) -> None:
        """Give each host its part of an action; what they report is added to `outcome`."""
        self._orders.begin(ticket, commands, outcome or {})
        for host, command in commands.items():
            if host in self._agents:
                order = {"ticket": ticket, "action": type(action).__name__, **command}
                self._agents[host].write({"do": order})
            else:
                self._orders.lost(host)

    def _probe(self, ticket: int, probe: Probe) -> None:
        ends = (probe.source, probe.destination)
        if CLIENTS in ends:
            self._connections.probe(ticket, *ends, probe.within)
            return
        lag = self._lag(self._homes[probe.source], self._homes[probe.destination])
        self._probes.begin(ticket, ends, probe.within, lag)
        order = {"id": ticket, "source": probe.source, "dest": probe.destination}
        agent = self._agents.get(self._homes[probe.source])
        if agent is not None:
            agent.write({"probe": order})

    def _lag(self, source: str, destination: str) -> int:  # noqa: ARG002  negligible locally
        """Return about how long it takes to give one host an order and to hear from another."""
        return 0

    def _of_links(self, ticket: int, action: SetLinks | ClearLinks | LinkCounters) -> None:
        """Apply policies to client links here, and to links between nodes on the hosts of both ends."""
        match action:
            case SetLinks(fault, links):
                self._laid[fault] = links.keys()
                self._connections.lay(fault, {ends: links[ends] for ends in links if CLIENTS in ends})
                commands = {
                    host: {
                        "fault": fault,
                        "links": [
                            [*ends, asdict(policy)]
                            for ends, policy in links.items()
                            if host in map(self._homes.get, ends)
                            and not (self.policed_here and CLIENTS in ends)
                        ],
                    }
                    for host in self._agents
                }
                concerned = {host: command for host, command in commands.items() if command["links"]}
                self._order(ticket, action, concerned, {"links": len(links)})
            case ClearLinks(fault):
                struck = dated(self._connections.lift(fault), self.now())
                cleared = {"links": len(self._laid.pop(fault, ())), **struck}
                self._order(ticket, action, {host: {"fault": fault} for host in self._agents}, cleared)
            case LinkCounters():
                everywhere: dict[str, dict[str, Any]] = {host: {} for host in self._agents}
                self._order(ticket, action, everywhere, self._connections.counts._asdict())

    def _problem(self, action: Action) -> str | None:
        """Return why an action is invalid, so that it is never sent to an agent."""
        for name in _names(action):
            if name not in self.nodes and name != CLIENTS:
                return f"The cluster has no node {name!r}."
        if isinstance(action, SetLinks):
            for (source, destination), policy in action.links.items():
                if source == destination:
                    return f"There is no link from {source!r} to itself."
                if policy.rate is not None and policy.rate <= 0:
                    return f"A link's rate must be more than 0 bytes a second, not {policy.rate}."
                if policy.reorder > 0:
                    return "Messages between real processes can't be reordered; use --on sim."
        return None

    # The agents' side

    def _heard(self, host: str, message: dict[str, Any]) -> None:
        (kind, what), *_ = message.items()
        match kind:
            case "done":
                self._orders.reported(host, **{**what, "outcome": dated(what["outcome"], self.now())})
            case "noted":
                self._events.append(NodeNoted(what["node"], what["kind"], what["fields"]))
            case "probed":
                self._probes.arrived(what["id"], (what["src"], what["node"]))
            case "up":
                self._connections.addresses[what["node"]] = (self._address(host), what["client"])
                self._events.append(NodeUp(what["node"], what["pid"]))
            case "down":
                self._connections.addresses[what["node"]] = None
            case "exited":
                self._events.append(NodeExited(**what))
            case "opened":
                self._opened.add(host)
            case "refused":
                self._refusal = what
            case _:
                self._heard_of_faults(kind, what)

    def _heard_of_faults(self, kind: str, what: dict[str, Any]) -> None:
        if kind == "triggered":
            self._events.append(Triggered(what["node"], what["trigger"], what["effect"], what.get("where")))
        elif kind == "gave_up":
            self.gave_up.append(NodeGaveUp(**what))
            self._events.append(self.gave_up[-1])
        elif kind == "points":
            self._points[what["node"]] = [DiskPoint(*each) for each in what["seen"]]

    @abstractmethod
    def _address(self, host: str) -> str:
        """Return the address at which clients reach a host."""


def with_log(sentence: str, log: str) -> str:
    """Append the end of a log to a message."""
    return f"{sentence} The end of its log:\n{log}" if log else f"{sentence} Its log is empty."


def _names(action: Action) -> list[str]:
    """Return every node that an action names."""
    if isinstance(action, SetLinks):
        return [name for ends in action.links for name in ends]
    if isinstance(action, Probe):
        return [action.source, action.destination]
    node = getattr(action, "node", None)
    return [] if node is None else [node]
