"""The agent of a remote host: a supervisor with port reservation, a lease and file transfer.

    {"reserve": {nodes, ports: [first, last]}} -> {"network": {addresses, services}} of this host, and
                                                  {"reserved": {node: [client port, peer port]}}
                                                  or {"unfit": {"step": "ports", "why": text}}
    {"claim": {run, command}}                  -> {"claimed": who else has this host, or ""} (`claims.py`)
    {"release": {}}                            gives a claim back
    {"lease": {sent}}                          -> {"alive": {sent, steady, wall}}
    {"measure": {sent}}                        -> {"measured": {sent, load}}
    {"services": {address: ports}}             follows any host's "network", which it repeats when they change
    {"supply": ...}                            -> {"supplied": ...}, see `supplies/depot.py`
    {"open": ...}                              -> {"deploying": {}}, as for any supervisor, {"deployed": {}}

The controller may vanish without an EOF, so the run has a lease, which each request for the time renews. When
it expires, the guard kills all processes, undoes every fault and removes every file of the run
(`leftovers.py`). The same happens when the run ends in any other way. After a `close` or a failed
start, the nodes' notes and logs are sent first, and then any data (`node_data.py`):

    {"file": {name, data}} ...    in pieces, zlib in base64       {"closed": {}}    nothing is left

The controller renews the lease every second. It lasts 10 s, and 40 s while the agent prepares its nodes. A
run that ends normally leaves only a lock file and what was uploaded, which the next run then need not
send again.
"""

from __future__ import annotations

import base64
import os
import socket
import sys
import time
from contextlib import ExitStack, suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import privileges, user_code
from .claims import HOST, TURN, Claim, identity
from .guard import Guard
from .leftovers import CLOSED, clean, end
from .load import measure_load
from .log_times import LOG_TIMES
from .network.aliases import own_addresses
from .network.host_links import EVERYWHERE
from .network.ports import open_ports
from .node_data import compressed, copy_data, data_files
from .supervisor import Supervisor, raise_open_file_limit
from .time_limits import LEASES_TO_DEPLOY, stretched

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from .supplies.depot import Depot

LEASE_SECONDS = 10.0
"""Seconds that a run continues without a renewal from its controller."""
TRANSFER_TIMEOUT_SECONDS = 10.0
"""Seconds after which a stalled file transfer is abandoned."""
COLLECTED_FILES = ("notes.jsonl", "node.log", LOG_TIMES)
"""The files of a node's folder that are sent to the controller."""


class HostAgent(Supervisor):
    """One run on one host, in a folder of its own."""

    def __init__(self, guard: Guard, directory: Path) -> None:
        super().__init__(guard)
        self._directory = directory
        self._reserved: list[socket.socket] = []
        self._claim = Claim(HOST)
        self._in_order = False
        self.mounts = ExitStack()
        self.pipe.write({"host": {"identity": identity(directory.parent), "pid": os.getpid()}})

    def _handle_command(self, message: dict[str, Any]) -> None:
        if "lease" in message:
            self._guard.renew()
            self.pipe.write(
                {"alive": {**message["lease"], "steady": time.monotonic_ns(), "wall": time.time_ns()}}
            )
        elif "measure" in message:
            self.pipe.write({"measured": {**message["measure"], "load": measure_load()}})
        elif "reserve" in message:
            self._reserve(**message["reserve"])
        elif "claim" in message:
            self.pipe.write({"claimed": self._take_host(**message["claim"])})
        elif "release" in message:
            self.release()
        elif "services" in message:
            if self._site is not None:
                self._site.bystanders.update(message["services"])
        elif "supply" in message:
            self.pipe.write(self._depot.answer(message["supply"]))
        elif "open" in message:
            # No lease is read meanwhile. A longer one is safe, since there is no fault to undo yet.
            self._guard.renew(LEASES_TO_DEPLOY)
            self.pipe.write({"deploying": {}})
            super()._handle_command(message)
            self._guard.renew()
            self.pipe.write({"deployed": {}})
        else:
            self._in_order = self._in_order or "close" in message
            super()._handle_command(message)

    def _take_host(self, run: str, command: str) -> str:
        if (other := Claim(TURN).holder()) not in ("", command):
            return f"the command {other}"
        if other := self._claim.take(f"{run} of {command}" if command else run):
            return f"the run {other.partition(' of ')[0]}"
        # The ports of a run that has just left are nobody's services.
        self.pipe.write({"network": {"addresses": own_addresses(), "services": open_ports()}})
        return ""

    @cached_property
    def _depot(self) -> Depot:
        from .supplies.depot import Depot

        return Depot(self._directory, self.pipe.write, self._guard.renew, self.mounts)

    def _reserve(self, nodes: list[str], ports: tuple[int, int], *, is_remote: bool = False) -> None:
        """Reserve two ports per node for the whole run, so that they are free at each restart.

        A bound port is refused to others, unless it isn't listening and both sockets have SO_REUSEADDR. So
        the placeholder binds without that option, and sets it afterwards to let the node bind.
        """
        free = iter(range(ports[0], ports[1] + 1))
        reserved: dict[str, list[int]] = {node: [] for node in nodes}
        for numbers in reserved.values():
            while len(numbers) < 2:
                number = next(free, None)
                if number is None:
                    why = f"fewer than {2 * len(nodes)} ports are free between {ports[0]} and {ports[1]}"
                    self.pipe.write({"unfit": {"step": "ports", "why": why}})
                    return
                holder = socket.socket()
                try:
                    holder.bind((EVERYWHERE, number))
                except OSError:
                    holder.close()
                else:
                    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    self._reserved.append(holder)
                    numbers.append(number)
        services = open_ports() if is_remote else []
        self.pipe.write({"network": {"addresses": own_addresses(), "services": services}})
        self.pipe.write({"reserved": reserved})

    def _open(self, fields: Mapping[str, Any]) -> None:
        archive = str(self._directory / "agent.pyz")
        command = [sys.executable, "-I", "-S", archive]
        directory = str(self._directory / "nodes")
        site = {**fields, "archive": archive, "command": command, "directory": directory}
        try:
            user_code.check_packages(site.pop("packages", {}), command)
        except OSError as error:
            self._refuse({"refused": {"sentence": str(error), "blame": "user"}})
            return
        super()._open(site)

    def run(self) -> None:
        """Serve until the run is closed or the controller is gone."""
        super().run()
        if self._in_order or self._refused:
            (self._directory / CLOSED).touch()
            for node in self.nodes.values():
                logs = {name: node.directory / name for name in COLLECTED_FILES}
                for name, path in (logs | node.left_behind()).items():
                    with suppress(FileNotFoundError, PermissionError):
                        self._send(f"{node.name}/{name}", compressed(path) if path.stat().st_size else ())
            if self._in_order and self._site is not None:
                self._hand_over_data(self._site.config)

    def release(self) -> None:
        """Let other runs have this host."""
        self._claim.release()

    def _hand_over_data(self, config: Mapping[str, Any]) -> None:
        for node in self.nodes.values():
            if "container" in node.launch:  # its volumes may hold secrets
                continue
            if config.get("sends_data"):
                for name, pieces in data_files(node.devices.folder):
                    self._send(f"{node.name}/{name}", pieces)
            elif "nodes_folder" in config:
                self._guard.renew()
                copy_data(node.devices.folder, Path(config["nodes_folder"], node.name))

    def _send(self, name: str, pieces: Iterable[bytes]) -> None:
        for piece in pieces:
            self._guard.renew()  # no lease is read meanwhile, and the nodes have ended
            self.pipe.write({"file": {"name": name, "data": base64.b64encode(piece).decode()}})
            self.pipe.flush(stretched(TRANSFER_TIMEOUT_SECONDS))


def main() -> None:
    """Run the agent over standard input and output, in the folder that its argument names."""
    directory = Path(sys.argv[2])
    privileges.withhold()
    guard = Guard(stretched(LEASE_SECONDS), partial(end, directory))
    raise_open_file_limit()
    clean(directory)  # a partition that an earlier run left would be taken for one of this run
    agent = HostAgent(guard, directory)
    try:
        with agent.mounts:
            agent.run()
    finally:
        guard.close()
        agent.release()
    agent.pipe.write({"closed": {}})
    agent.pipe.flush(stretched(TRANSFER_TIMEOUT_SECONDS))
