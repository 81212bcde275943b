"""The parts of a `ProcessCluster`: where its agents run, what they launch, and who its clients are."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ..agent.json_pipe import JsonPipe
    from ..agent.launch import Launch
    from ..agent.load import Load
    from ..plugins.registry import Shipment
    from .base import Action, LinkPolicy
    from .events import HostClock
    from .hosts.supplies import Supplies
    from .process_cluster import ProcessCluster


class Placement(ABC):
    """Where the agents of a cluster run, and the pipes to them. `homes` has the host of each node."""

    cluster: ProcessCluster
    supplies: Supplies | None = None
    """The files and packages that remote hosts need besides the system's Python code."""
    left_behind: tuple[str, ...] = ()
    """What `close` could not undo, in sentences."""
    errors: tuple[str, ...] = ()
    """The crashes of agents during `close`, in sentences. Logs and notes may then be incomplete."""
    remarks: tuple[str, ...] = ()
    """What the inspection of a running system, or the upload to remote hosts, has to say."""

    def __init__(self, homes: Mapping[str, str]) -> None:
        self.homes = homes
        self.agents: dict[str, JsonPipe] = {}
        self.addresses: dict[str, tuple[str, int, int]] = {}
        """Each node's address, client port and peer port, if a firewall may lie between the nodes."""

    def nodes_of(self, host: str) -> list[str]:
        """Return the nodes that a host runs."""
        return [node for node, home in self.homes.items() if home == host]

    def enter(self) -> None:  # noqa: B027  most places exist already
        """Create what the cluster runs in, such as a network namespace, and put this thread into it."""

    @abstractmethod
    def start_agents(self, shipment: Shipment) -> Mapping[str, Any]:
        """Start an agent on each host, and return the settings that all agents need from the controller.

        The result becomes part of each agent's configuration (`Site`).
        """

    def site_of(self, host: str) -> Mapping[str, Any]:
        """Return the part of an agent's configuration (`Site`) that is specific to its host."""
        return {"launches": {node: self.cluster.launches[node] for node in self.nodes_of(host)}}

    def knock(self) -> None:  # noqa: B027  only remote hosts keep strangers out
        """Make this machine known to the nodes' hosts, while the cluster forms."""

    @abstractmethod
    def address(self, host: str) -> str:
        """Return the address at which clients reach a host."""

    @abstractmethod
    def check(self, *, is_starting: bool) -> None:
        """Check the agents. The loss of one raises an error while they start, and is an event later."""

    @abstractmethod
    def close(self) -> None:
        """End the agents, and with them everything that they started."""

    def pump(self) -> int | None:
        """Do any periodic work that is due, and return the latest time to call this again, or None."""
        return None

    def lag(self, source: str, destination: str) -> int:  # noqa: ARG002  negligible locally
        """Return about how long it takes to give one host an order and to hear from another."""
        return 0

    def measure_hosts(self, measured: Callable[[str, Load, int], None]) -> None:  # noqa: B027  most places are this machine
        """Have each remote host measure its load. `measured` also gets how long its answer took."""

    def clocks(self) -> Sequence[HostClock]:
        """Return the clocks of all hosts but the controller's own."""
        return ()


class Clients(ABC):
    """The client sessions of a cluster, and the actions that are carried out by talking to its nodes."""

    applies_policies = False
    """Whether the policies of clients' links are applied here, and not by the hosts."""

    @abstractmethod
    def open(self, cluster: ProcessCluster) -> None:
        """Prepare the clients. This is called within the nodes' network, before the nodes start."""

    @abstractmethod
    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        """Send a session's message. Never blocks."""

    @abstractmethod
    def retire(self, client: str) -> None:
        """End a session."""

    @abstractmethod
    def close(self) -> None:
        """End all sessions. Idempotent."""

    @abstractmethod
    def perform(self, ticket: int, action: Action) -> bool:
        """Begin or refuse an action, and return True. Return False if the hosts' agents must perform it."""

    def heard(self, kind: str, what: Mapping[str, Any]) -> bool:  # noqa: ARG002  for subclasses
        """Inspect a message from a host's agent, and return True if the cluster need not handle it too."""
        return False

    def pinged(self) -> Mapping[str, Callable[[dict[str, Any]], None]]:
        """Return how to write to each process of the clients, by its name in a sentence (`troubles.py`)."""
        return {}

    def exited(self, node: str) -> None:  # noqa: B027  for subclasses
        """Learn that a node has ended by itself, and stays down."""

    def form(self, roles: Collection[str], *, are_all_up: bool) -> Collection[str]:  # noqa: ARG002  for subclasses
        """Return which roles serve, of those whose nodes are up. It is called until all do.

        `are_all_up` says that no node is still starting.
        """
        return roles

    def pump(self) -> int | None:
        """Do any timed work that is due, and return the latest time at which to call this again, or None."""
        return None

    def lay(self, fault: str, policies: Mapping[tuple[str, str], LinkPolicy]) -> None:  # noqa: B027  see `applies_policies`
        """Begin to disturb the links between clients and nodes, as a fault's policies say."""

    def lift(self, fault: str) -> dict[str, Any]:  # noqa: ARG002  as above
        """End a fault on the links between clients and nodes, and return any evidence of its effect."""
        return {}

    def counts(self) -> Mapping[str, int]:
        """Return the counters of all client links, added up."""
        return {}


class Setup(NamedTuple):
    """What a cluster runs. `shipment` is the user's code for the hosts, `config` what all nodes are told."""

    launches: Mapping[str, Launch]
    clients: Clients
    shipment: Shipment
    config: Mapping[str, Any]
