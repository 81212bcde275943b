"""Places nodes on several hosts, with an agent on each.

`Hosts` logs in to each host, and uploads and starts the agent, the process that supervises the host's nodes
(`logins.py`, `remote.py`). The agents reserve ports and report them, so that each node can be told the
addresses of all. Nodes and clients then communicate over the hosts' own network.

A program that chooses its own ports needs its hosts for itself, so such a run first claims them
(`agent/claims.py`). It waits for those that another command has, and then keeps them (`turns.py`).

Each second the controller renews a lease with every agent. The answer shows that the host is alive, and has
a reading of its clock, by which the times of its notes are converted. A host that stays silent is lost.

Nodes work in a temporary folder on their host. At the end the agent sends their notes and logs in chunks, and
deletes the folder.

The controller is the process that runs the test, and this code. Its `cluster` calls `start_agents` once,
`pump` and `check` while it polls, and `close` at the end. `homes` maps each node to its host, and `agents`
has the pipe to each host that is not lost. `stretched` multiplies a timeout by the user's factor for slow
hosts.
"""

from __future__ import annotations

import base64
import math
import os
import secrets
import socket
import time
import zlib
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND
from splitbrain.systems.external import OWN_SOCKETS

from ...agent.archive import modules_in
from ...agent.claims import identity
from ...agent.load import Load
from ...agent.network.aliases import aliases_among
from ...agent.time_limits import LEASES_TO_DEPLOY, stretched
from ...support.slow_steps import slow_step
from ..events import Aborted, HostClock, HostLost
from ..parts import Placement
from . import turns
from .clocks import Answer, read_answer, whole_run
from .failures import in_use, no_response, refuse
from .logins import Logins
from .packages import refuse_lacking
from .remote import Host, HostIdentities, Remote

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...agent.network.ports import Service
    from ...plugins.registry import Shipment
    from .inventory import NamedHost
    from .supplier import Supplier

STEP_SECONDS = 30.0
"""The timeout of each setup step: login, upload and port reservation.

A step takes about a second, or twenty if all hosts are one busy machine.
"""
CLAIM_SECONDS = 0.5
"""The pause between two attempts to claim a host."""
CLOSE_SECONDS = 15.0
"""The timeout for hosts to send the next piece of their nodes' files, or to clean up."""
RENEW = SECOND
"""How often leases are renewed, in nanoseconds."""
HOST_TIMEOUT_NS = 10 * SECOND
"""A host that is silent for this long is considered lost. Its lease has expired by then."""
LATENCY_SAMPLES = 10
"""A host's latency is estimated from the fastest of this many recent round trips."""
RECORDED_CLOCK_READINGS = 20
"""How many readings of each host's clock are recorded."""
NEED_PRIVILEGES = frozenset({"disks", "full-disk", "delay", "hold", "strike", "messages"})
"""Capabilities for which the whole agent may need sudo. For all others it runs single commands with sudo."""


class _Stall(NamedTuple):
    """A time, in nanoseconds, in which the harness itself was held up and renewed no agent's lease."""

    ended: int
    length: int


class Hosts(Placement):
    """Places the nodes of a cluster on several hosts, round-robin, and talks to the agent on each host.

    `run` identifies the cluster on the hosts. An agent runs its nodes only while the controller renews its
    lease. So when a host has been silent for longer than the lease, and counts as lost, it has stopped its
    nodes and undone its faults by itself.
    """

    def __init__(
        self,
        nodes: Sequence[str],
        hosts: Sequence[Host],
        run: str,
        patience: float = STEP_SECONDS,
        *,
        named: Sequence[NamedHost] = (),
    ) -> None:
        super().__init__({node: hosts[number % len(hosts)].name for number, node in enumerate(nodes)})
        self._hosts = {host.name: host for host in hosts if host.name in self.homes.values()}
        self._run = run
        self._named = named
        """The hosts as the user has named them, so that another process can log in to them too."""
        self._patience = patience
        self._logins: Logins | None = None
        self._supplier: Supplier | None = None
        self._identities = HostIdentities()
        self._ports: dict[str, tuple[int, int]] = {}
        """By node, the ports that its agent has reserved: for clients, and for peers."""
        self._all_addresses: dict[str, list[str]] = {}
        """All addresses of each host, by its main one."""
        self._services: dict[str, list[Service]] = {}
        """The ports of other services on each remote host, by its main address."""
        self._agent_processes: dict[str, tuple[str, int]] = {}
        """By host, the ID of its machine and the process ID of its agent."""
        self._answers: dict[str, list[Answer]] = {name: [] for name in self._hosts}
        """Each host's answers to the renewals of its lease. Each includes a reading of the host's clocks."""
        self._closing: set[str] = set()
        """The hosts whose agents were told to end, and have not said that they are done."""
        self._deploying: set[str] = set()
        """The hosts that are setting up their nodes, and may be silent for longer."""
        self._lease_began: dict[str, int] = {}
        """By host, when its agent last said that it had renewed its lease."""
        self._renewed_at = 0
        self._holders: dict[str, str] = {}
        """By host, the answer to our latest claim: who else has the host, or ""."""
        self._unguarded: dict[str, list[tuple[float, float]]] = defaultdict(list)
        """By host, from when to when some rules that keep strangers out were missing, in seconds."""
        self._last_chunk_at = 0
        self._last_stall: _Stall | None = None
        self._on_measured: Callable[[str, Load, int], None] = lambda _host, _load, _waited: None

    def place_for(self, node: str) -> tuple[str, str]:
        """Return a node's address, and the path of a new folder for it on its host.

        The path is short, since the path of a Unix socket in that folder has a limited length.
        """
        host = self._hosts[self.homes[node]]
        folder = (host.folder or "/var/tmp/splitbrain").rstrip("/")  # noqa: S108  the agent makes it, or refuses
        if host.is_remote and host.folder:
            folder += "/splitbrain"
        return host.address, f"{folder}-server-{secrets.token_hex(5)}"

    # Opening and closing

    def start_agents(self, shipment: Shipment) -> Mapping[str, Any]:
        """Log in to all hosts, start their agents, and return the nodes' addresses.

        `shipment` is the system's code. `supplies` are further files and packages that servers need.
        """
        cluster = self.cluster
        left_out = []
        if self.supplies is not None:
            from .supplier import Supplier

            roots = filter(None, (shipment.source, *shipment.siblings))
            left_out = self.supplies.bundle.leave_out_private(
                [file for root in roots for file in modules_in(root)]
            )
            self._supplier = Supplier(self.supplies, self.homes, cluster.needs)
        has_project = self.supplies is not None and bool(self.supplies.bundle.used_projects())
        self._logins = Logins(
            list(self._hosts.values()),
            run=self._run,
            mode="serve",
            source=shipment.source,
            siblings=shipment.siblings,
            left_out=left_out,
            folder=cluster.directory,
            selector=cluster.selector,
            clock=cluster.clock,
            patience=self._patience,
            heard=self._handle_message,
            ended=self._record_lost_host,
            wants_sudo=has_project or not NEED_PRIVILEGES.isdisjoint(cluster.needs),
        )
        while self._logins.advance():
            cluster.turn(0.1)
        if self._supplier is not None:
            self._upload_supplies(self._supplier, self._logins)
        if self._logins.failures:
            raise refuse(self._logins.failures)
        if OWN_SOCKETS in cluster.needs or any(node.is_server for node in cluster.records.values()):
            self._claim_hosts()
        for node, launch in cluster.launches.items():
            client, peer = self._ports[node]
            # A server has a port of its own for clients, and needs the second one for probes.
            self.addresses[node] = (self.address(self.homes[node]), launch.get("port", client), peer)
        aliases = aliases_among(self._all_addresses)
        return {"addresses": self.addresses, "aliases": aliases, "services": self._services}

    def _claim_hosts(self) -> None:
        """Claim each remote machine. All runs do that in the same order, so one of two gets them all."""
        machines = {
            machine: name
            for name, (machine, _) in self._agent_processes.items()
            if self._hosts[name].is_remote
        }
        hosts = [host for _, host in sorted(machines.items())]
        seconds = stretched(self._patience) if turns.has_waited_already() else turns.WAIT_SECONDS
        deadline = self.cluster.clock() + seconds * SECOND
        if refused := self._claim_all(hosts):
            with slow_step(f"waiting for {refused[1]}, which uses {refused[0]}"):
                while refused := self._claim_all(hosts):
                    if self.cluster.clock() > deadline:
                        raise refuse({refused[0]: in_use(refused[1])})
                    self.cluster.turn(CLAIM_SECONDS)
        turns.keep_turn(self._named)

    def _claim_all(self, hosts: Sequence[str]) -> tuple[str, str] | None:
        """Claim all hosts, or else none, and return the first that is in use, with its holder."""
        for number, host in enumerate(hosts):
            if holder := self._claim(host):
                for claimed in filter(self.agents.__contains__, hosts[:number]):
                    self.agents[claimed].write({"release": {}})  # the holder may need it for its next run
                return host, holder
        return None

    def _claim(self, host: str) -> str:
        self.check(is_starting=True)
        self.agents[host].write({"claim": {"run": self._run, "command": turns.command_name()}})
        while host not in self._holders:
            self.cluster.turn(0.1)
            self.check(is_starting=True)
        return self._holders.pop(host)

    def _upload_supplies(self, supplier: Supplier, logins: Logins) -> None:
        """Upload the files and packages that servers need, unless a host has failed.

        If hosts lack a package that was not installed, a `UsageError` lists all that they lack.
        """
        if logins.failures:
            return
        lacks = supplier.look(logins.remotes, lambda: self.cluster.turn(0.1))
        if logins.failures:
            return
        if lacks:
            raise refuse_lacking(lacks)
        supplier.upload()
        self.remarks = tuple(supplier.remarks())
        # The silence during the upload doesn't count: an agent that is busy renews its own lease.
        self._lease_began = dict.fromkeys(self._lease_began, self.cluster.clock())

    def site_of(self, host: str) -> Mapping[str, Any]:
        site = super().site_of(host) if self._supplier is None else self._supplier.site(host)
        if self._hosts[host].is_remote:
            here, _ = self._agent_processes[host]
            agents = {node: self._agent_processes[home] for node, home in self.homes.items()}
            residents = {node: pid for node, (machine, pid) in agents.items() if machine == here}
            site = {**site, "residents": residents}
        if not self._hosts[host].is_exposed:
            return site
        addresses = {address for main, others in self._all_addresses.items() for address in (main, *others)}
        with socket.socket(type=socket.SOCK_DGRAM) as route, suppress(OSError):
            route.connect((self.address(host), 1))  # sends nothing
            addresses.add(route.getsockname()[0])
        guests = {"addresses": sorted(addresses), "ssh_client": not self._hosts[host].jump}
        # The clients may run on this very host, as another user than the login.
        is_here = self._agent_processes[host][0].partition("/")[0] == identity(Path("/"))[0].partition("/")[0]
        return {**site, "guests": {**guests, "users": [os.geteuid()] if is_here else []}}

    def knock(self) -> None:
        """Send the run's token to each server, whose host thereby learns our address (`network/door.py`)."""
        for node, (address, _, probe_port) in self.addresses.items():
            if self._hosts[self.homes[node]].is_exposed and self.cluster.records[node].is_server:
                with socket.socket(type=socket.SOCK_DGRAM) as knock, suppress(OSError):
                    knock.sendto(self.cluster.token.encode(), (address, probe_port))

    @property
    def _remotes(self) -> Mapping[str, Remote]:
        return {} if self._logins is None else self._logins.remotes

    def address(self, host: str) -> str:
        return self._hosts[host].address

    def close(self) -> None:
        """End the agents and log out, also if their files can't be stored."""
        try:
            self._end_agents()
        finally:
            self.agents.clear()
            self.remarks = (*filter(None, map(self._remark_on_open_ports, self._hosts)), *self.remarks)
            if self._logins is not None:
                self._logins.close()

    def _remark_on_open_ports(self, host: str) -> str:
        seconds = until = 0.0
        for start, end in sorted(self._unguarded.pop(host, ())):
            seconds += max(0.0, end - max(start, until))
            until = max(until, end)
        if not seconds:
            return ""
        return (
            f"Something on {host} removed the firewall rules that keep strangers out, and splitbrain put "
            f"them back. The server's ports were open for at most {math.ceil(10 * seconds) / 10:.1f} s."
        )

    def _end_agents(self) -> None:
        """Tell the agents to end, and collect the nodes' files for as long as chunks keep arriving."""
        clock = self.cluster.clock
        self._renew(clock())  # one more reading of each clock
        for pipe in self.agents.values():
            pipe.write({"close": {}})
        self._last_chunk_at = clock()
        self._closing = set(self.agents)
        while self.agents and clock() < self._last_chunk_at + stretched(CLOSE_SECONDS) * SECOND:
            self.cluster.turn(0.1)
        # A host still in `_closing` never said that it was done. Its agent has exited, or hangs.
        exited = sorted(self._closing - self.agents.keys())
        hanging = sorted(self._closing & self.agents.keys())
        self.errors += tuple(map(self._describe_crash, exited))
        self.errors += tuple(
            f"splitbrain's helper process on {host} stopped answering before it had sent all logs and notes."
            for host in hanging
        )

    def _describe_crash(self, host: str) -> str:
        why = self._remotes[host].last_words().rpartition("\n")[2] or "it gave no reason"
        return f"splitbrain's helper process on {host} ended before it had sent all logs and notes: {why}."

    # Messages from agents

    def lag(self, source: str, destination: str) -> int:
        """Return the latency from this machine to the `source` plus that to the `destination`.

        Each latency is half of the best recent round trip to that host.
        """
        return self._latency_to(source) + self._latency_to(destination)

    def _latency_to(self, host: str) -> int:
        recent = self._answers[host][-LATENCY_SAMPLES:]
        return min((answer.margin for answer in recent), default=0)

    def pump(self) -> int:
        """Renew the lease of each host's agent if that is due, and return the time of the next renewal.

        An agent whose lease expires stops its nodes.
        """
        now = self.cluster.clock()
        if now - self._renewed_at >= RENEW:
            self._renew(now)
        return self._renewed_at + RENEW

    def _renew(self, now: int) -> None:
        """Renew the lease of each host's agent. Each renewal also reads the host's clock."""
        self._note_stall(now)
        self._renewed_at = now
        for pipe in self.agents.values():
            pipe.write({"lease": {"sent": now}})

    def _note_stall(self, now: int) -> None:
        """Record it if the controller was held up for so long that the agents' leases may have expired.

        If a host is lost right afterwards, the controller is then blamed instead of the host.
        """
        # A host's last answer is older than the last renewal, by up to the time between two of them.
        if self._renewed_at and now - self._renewed_at > stretched(HOST_TIMEOUT_NS) - 2 * RENEW:
            self._last_stall = _Stall(ended=now, length=now - self._renewed_at)

    def measure_hosts(self, measured: Callable[[str, Load, int], None]) -> None:
        self._on_measured = measured
        for name, pipe in self.agents.items():
            if self._hosts[name].is_remote:
                pipe.write({"measure": {"sent": self.cluster.clock()}})

    def _handle_message(self, host: str, message: dict[str, Any]) -> None:  # noqa: C901  a case for each message
        (kind, fields), *_ = message.items()
        match kind:
            case "host":
                self._agent_processes[host] = fields["identity"][0], fields["pid"]
                self._admit_agent(host, fields["identity"])
            case "network":
                self._all_addresses[self.address(host)] = fields["addresses"]
                self._pass_on_services(host, fields["services"])
            case "reserved":
                self._ports.update(fields)
            case "claimed":
                self._holders[host] = fields
            case "unguarded":
                now = self.cluster.clock() / SECOND
                self._unguarded[host].append((now - fields, now))
            case "deploying":
                self._deploying.add(host)
            case "deployed":
                self._deploying.discard(host)
                self._lease_began[host] = self.cluster.clock()
            case "alive":
                answer = read_answer(**fields, received=self.cluster.clock(), wall_now=time.time_ns())
                self._answers[host].append(answer)
                self._lease_began[host] = answer.received
            case "measured":
                self._on_measured(host, Load(*fields["load"]), self.cluster.clock() - fields["sent"])
            case "closed":
                self._closing.discard(host)
            case "file":
                self._store_chunk(**fields)
            case _:
                self.cluster.heard(host, message)

    def _pass_on_services(self, host: str, services: list[Service]) -> None:
        self._services[self.address(host)] = services
        for pipe in self.agents.values():
            pipe.write({"services": self._services})

    def _admit_agent(self, host: str, identity: tuple[str, str]) -> None:
        """Tell a new agent to reserve its nodes' ports, unless its host is in use under another name."""
        remote = self._remotes[host]
        failure = self._identities.meet(remote.host, identity)
        if failure is not None:
            remote.failure = failure
            return
        self.agents[host] = remote.pipe
        # The timeout counts from the last answer, so the host must answer once before it counts as up.
        remote.pipe.write({"lease": {"sent": self.cluster.clock()}})
        wanted = {
            "nodes": self.nodes_of(host),
            "ports": remote.host.ports,
            "is_remote": remote.host.is_remote,
        }
        remote.pipe.write({"reserve": wanted})

    def _store_chunk(self, name: str, data: str) -> None:
        """Store a chunk of a node's file. A host can't write outside that node's folder."""
        node, *parts = name.split("/")
        stays_in_folder = bool(parts) and {"", ".."}.isdisjoint(parts)
        if node not in self.homes or not stays_in_folder:
            return
        target = self.cluster.directory / name
        target.parent.mkdir(parents=True, exist_ok=True)
        chunk = zlib.decompress(base64.b64decode(data))
        self._last_chunk_at = self.cluster.clock()
        with target.open("ab") as out:
            if chunk.strip(b"\0"):
                out.write(chunk)
            else:  # only zeros, which take no space as a hole in a sparse file
                out.truncate(out.tell() + len(chunk))

    def _record_lost_host(self, host: str, why: str = "") -> None:
        """Record that a host is gone, so its pending orders will get no answer."""
        if self.agents.pop(host, None) is None:
            return
        nodes = tuple(self.nodes_of(host))
        why = why or self._remotes[host].last_words() or "splitbrain's helper process on it exited"
        self._abort_if_controller_stalled()
        self.cluster.events.append(HostLost(self._hosts[host].machine, nodes, why))
        for node in nodes:
            self.cluster.listening[node] = None
        self.cluster.orders.lost(host)

    def _abort_if_controller_stalled(self) -> None:
        """Abort the run if the controller was just suspended, which is then why a host's lease expired."""
        now = self.cluster.clock()
        self._note_stall(now)
        stall = self._last_stall
        if stall is not None and now < stall.ended + stretched(HOST_TIMEOUT_NS):
            sentence = (
                f"splitbrain itself did not run for {stall.length / SECOND:.0f} s, as if it had been "
                "suspended. The hosts heard nothing from it, and so have stopped their nodes."
            )
            self.cluster.events.append(Aborted(sentence))

    def check(self, *, is_starting: bool) -> None:
        """Check for agents that timed out, or exited before the nodes were up."""
        self._drop_silent_hosts()
        if not is_starting:
            return
        failures = {
            name: remote.failure or remote.host.transport.failure(remote.last_words())
            for name, remote in self._remotes.items()
            if name not in self.agents
        }
        if failures:
            raise refuse(failures)

    def _drop_silent_hosts(self) -> None:
        now = self.cluster.clock()
        for name in tuple(self.agents):
            timeout = stretched(HOST_TIMEOUT_NS) * (LEASES_TO_DEPLOY if name in self._deploying else 1)
            silence = now - self._lease_began.get(name, now)
            if silence > timeout:
                self._remotes[name].failure = no_response("agent", timeout / SECOND)
                self._remotes[name].close()
                self._record_lost_host(name, f"it did not respond for {timeout / SECOND:.0f} s")

    def clocks(self) -> Sequence[HostClock]:
        """Return each host's clock readings over the whole run."""
        return [self._clock_of(name, answers) for name, answers in self._answers.items() if answers]

    def _clock_of(self, host: str, answers: list[Answer]) -> HostClock:
        """Return when the run began by a host's monotonic clock, and a sample of its wall clock's offsets."""
        offset = whole_run(answers)
        origin = self.cluster.origin
        stride = max(1, len(answers) // RECORDED_CLOCK_READINGS)
        sample = answers[::stride]
        if sample[-1] is not answers[-1]:
            sample.append(answers[-1])
        walls = [
            ((answer.received - origin) / SECOND, answer.wall / SECOND, answer.margin / SECOND)
            for answer in sample
        ]
        return HostClock(
            host=host,
            nodes=tuple(self.nodes_of(host)),
            origin=origin + offset.ahead,
            margin=offset.margin,
            walls=tuple(walls),
        )
