"""The agent's `examine` mode: reports a host's properties, connectivity and supported faults.

    {"examine": {ports: [first, last]}}       -> {"examined": {...}}, listening on its `port`
    {"lease": {sent}}                         -> {"alive": {sent, steady, wall}}
    {"reach": {name, places}}                 -> {"reached": {host: why not, or null}}
    {"supply": ...}                           -> {"supplied": ...}, see `supplies/depot.py`
    {"finish": {name, places, clock_files}}   -> {"finished": {faults, netem, tc}}

`name` is this host's own, and `places` has the address and port of each host.

It exits at the end of its input, and leaves nothing behind.
"""

from __future__ import annotations

import getpass
import json
import platform
import shutil
import signal
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import privileges
from .bootstrap import say
from .claims import identity
from .commands import UndoJournal, undo_all
from .devices import HostDevices
from .event_loop import Loop
from .leftovers import undo
from .network.firewall import check_source_address, find_firewall
from .network.host_links import EVERYWHERE
from .network.server_links import ServerLinks
from .network.traffic_control import TrafficControl
from .supplies.depot import Depot
from .time_limits import stretched

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

MAX_SILENCE_SECONDS = 60
"""The seconds without a command from the controller after which this process exits."""
CONNECT_SECONDS = 2.0
NEEDS_PRIVILEGES = "That needs root, or a login that may run any command with sudo."
DATAGRAMS = 3
"""How many test datagrams go to each host, so that the loss of one is not taken for a firewall."""


def main() -> None:
    """Answer requests until EOF. The argument is a private folder."""
    _renew()
    privileges.withhold()
    folder = Path(sys.argv[2])
    examination = Examination(folder)
    try:
        for line in sys.stdin:
            _renew()
            say(examination.answer(json.loads(line)))
    finally:
        examination.mounts.close()
        undo(folder)


def _renew() -> None:
    signal.alarm(round(stretched(MAX_SILENCE_SECONDS)))


class Examination:
    """One host's part of `splitbrain hosts check`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._journal = UndoJournal(folder)
        self.mounts = ExitStack()
        self._depot = Depot(folder, say, _renew, self.mounts)
        self._listener: socket.socket | None = None
        self._datagrams = socket.socket(type=socket.SOCK_DGRAM)

    def answer(self, order: Mapping[str, Any]) -> dict[str, Any]:
        if "examine" in order:
            return {"examined": {**examine(self._folder), "port": self._listen(*order["examine"]["ports"])}}
        if "lease" in order:
            return {"alive": {**order["lease"], "steady": time.monotonic_ns(), "wall": time.time_ns()}}
        if "supply" in order:
            return self._depot.answer(order["supply"])
        if "reach" in order:
            return {"reached": self._reach(**order["reach"])}
        return {"finished": self._try_faults(**order["finish"])}

    def _listen(self, first: int, last: int) -> int | None:
        """Listen on the first port that is free for both TCP and UDP, and return it."""
        for port in range(first, last + 1):
            with suppress(OSError):
                self._listener = socket.create_server((EVERYWHERE, port))
                self._datagrams.bind((EVERYWHERE, port))
                return port
        return None

    def _reach(self, name: str, places: Mapping[str, tuple[str, int]]) -> dict[str, str | None]:
        others = {peer: place for peer, place in places.items() if peer != name}
        for address, port in [*others.values()] * DATAGRAMS:
            with suppress(OSError):  # the other host reports what it has not received
                self._datagrams.sendto(name.encode(), (address, port))
        return reach(others)

    def _try_faults(
        self, name: str, places: Mapping[str, tuple[str, int]], clock_files: Mapping[str, str]
    ) -> dict[str, Any]:
        """Try what runs will do. `faults` maps each capability to why it is missing, or null."""
        address, port = places[name]
        peers = {peer: place[0] for peer, place in places.items() if peer != name}
        command = (sys.executable, "-I", "-S", str(self._folder / "agent.pyz"))

        def cut() -> None:
            check_source_address(address, peers.values())
            find_firewall("splitbrain-trial", self._journal)

        def hold_packets() -> None:
            links = ServerLinks({name: (address, 0, port)}, name, self._folder, Loop(time.monotonic_ns))
            links.prepare({"delay", "strike"})

        def use_devices(need: str) -> None:
            devices = HostDevices({need}, self._folder, command, sudo=False, clock_files=clock_files)
            devices.prepare_devices({"n1": self._folder / "disk"})
            devices.remove()

        faults = {
            "udp": self._missing_datagrams(set(peers), port),
            "cut": _problem(cut),
            "packets": _problem(hold_packets),
            "clocks": _problem(lambda: use_devices("clocks")),
            "cut-and-disks": None if privileges.is_privileged() else NEEDS_PRIVILEGES,
        }
        tc_problem = _problem(lambda: TrafficControl(self._journal).reserve(peers.values()))
        # The disk comes last, since it may enter a user namespace, in which sudo doesn't work.
        undo_all(self._folder)
        faults["disks"] = _problem(lambda: use_devices("disks"))
        return {"faults": faults, "netem": tc_problem is None, "tc": tc_problem}

    def _missing_datagrams(self, senders: set[str], port: int) -> str | None:
        self._datagrams.settimeout(stretched(CONNECT_SECONDS))
        with suppress(TimeoutError):
            while senders:
                senders.discard(self._datagrams.recv(1 << 16).decode(errors="replace"))
        if not senders:
            return None
        return (
            f"Links between hosts are probed with UDP, and none arrived on port {port} from "
            f"{', '.join(sorted(senders))}. Open this host's ports for UDP as well as TCP."
        )


def examine(folder: Path) -> dict[str, Any]:
    """Return the host's properties."""
    return {
        "identity": identity(folder.parent),
        "user": getpass.getuser(),
        "python": platform.python_version(),
        "free": shutil.disk_usage(folder).free,
    }


def _problem(attempt: Callable[[], object]) -> str | None:
    try:
        attempt()
    except OSError as error:
        return str(error)
    return None


def reach(places: Mapping[str, tuple[str, int]]) -> dict[str, str | None]:
    """Connect to all addresses in parallel; return each one's error, or null."""

    def attempt(place: tuple[str, int]) -> str | None:
        return _problem(
            lambda: socket.create_connection((place[0], place[1]), stretched(CONNECT_SECONDS)).close()
        )

    with ThreadPoolExecutor(max(1, len(places))) as pool:
        return dict(zip(places, pool.map(attempt, places.values()), strict=True))
