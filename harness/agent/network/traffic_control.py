"""Slows links down with the kernel's queueing disciplines (`tc`) on outgoing traffic.

An `htb` passes all traffic at once, except packets that its filters match by a peer's address and port. Each
such link has a class with the link's rate, and in it a `netem`, which delays, jitters and duplicates. Some
kernels have no `netem`; there a link can only have a rate.

A device with a custom discipline is left alone. All others have the kernel's default, which comes back by
itself when ours is deleted. A device has only one, so it serves one run at a time.
"""

from __future__ import annotations

import json
import os
import secrets
import socket
from itertools import count
from typing import TYPE_CHECKING, Any, NamedTuple

from ..commands import UndoJournal, run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence


ROOT = "5b:"
"""The default `tc` handle of splitbrain's root queueing discipline."""

HANDLES = range(0x1000, 0x8000)
"""The `tc` handles from which each run draws its own, so that it never deletes another run's discipline.

The kernel's handles begin at 0x8000.
"""

PROBE_ADDRESS = "192.0.2.1"
"""The address with which `tc` is tried out.

It is reserved for documentation, so no real traffic is slowed.
"""

DEFAULT = "0:"
"""The `tc` handle of a queueing discipline that the kernel chose itself."""

UNLIMITED_BYTES_PER_SECOND = 4_000_000_000
"""Bytes a second of a link that has no rate: an `htb` class must have one."""

MAX_QUEUED_PACKETS = 100_000
"""Packets that may wait on one link."""


class Shape(NamedTuple):
    """The shaping of packets to an address and port. Units: seconds, bytes a second, a probability."""

    destination: str
    port: int
    delay: float = 0.0
    jitter: float = 0.0
    duplicate: float = 0.0
    rate: float | None = None


class TrafficControl:
    """The disciplines of one run on this host."""

    def __init__(self, journal: UndoJournal) -> None:
        self._journal = journal
        self._handle = f"{secrets.choice(HANDLES):x}:"
        self._installed: dict[str, int] = {}
        """How many disciplines each device had when ours were installed."""
        self._lock: socket.socket | None = None
        self.on_loss: Callable[[str], None] = lambda _rules: None
        """Called when `replace` finds that something else has removed some of the former disciplines."""

    def reserve(self, destinations: Iterable[str]) -> None:
        """Keep other runs from using `tc` until this process ends, and try to delay packets with it.

        Raises:
            OSError: another run was first, or a test of the rules failed.
        """
        if problem := netem_problem():
            raise OSError(problem)
        lock = _lock_devices()
        try:
            try:
                probe = [Shape(PROBE_ADDRESS, 1, delay=0.001)]
                self._install({_device_to(each): probe for each in destinations})
            finally:
                self._remove()
        except OSError:
            lock.close()
            raise
        self._lock = lock

    def replace(self, shapes: Iterable[Shape]) -> None:
        """Replace all shaping with `shapes`.

        Raises:
            OSError: the kernel lacks support, or a device has a custom discipline.
        """
        wanted: dict[str, list[Shape]] = {}
        for shape in shapes:
            wanted.setdefault(_device_to(shape.destination), []).append(shape)
        self._remove()
        self._install(wanted)

    def _remove(self) -> None:
        for device, installed in tuple(self._installed.items()):
            found = _disciplines(device)
            is_ours = any(each["handle"] == self._handle for each in found)
            if installed and (not is_ours or len(found) < installed):
                self.on_loss("queueing disciplines (tc)")
            if is_ours:
                run(self._deletion(device))
            del self._installed[device]

    def _install(self, wanted: Mapping[str, Sequence[Shape]]) -> None:
        for device, shapes in wanted.items():
            for each in _disciplines(device):
                if each.get("root") and each["handle"] != DEFAULT:
                    raise OSError(
                        f"Links can't be slowed down: {device} already has a queueing discipline "
                        f"({each['kind']} {each['handle']}), which splitbrain won't replace."
                    )
            self._journal.add(self._deletion(device))
            self._installed[device] = 0  # a batch that fails half way has to be removed too
            run(["tc", "-batch", "-"], "\n".join(tc_commands(device, shapes, self._handle)) + "\n")
            self._installed[device] = len(_disciplines(device))

    def _deletion(self, device: str) -> list[str]:
        return ["tc", "qdisc", "delete", "dev", device, "root", "handle", self._handle]


def _disciplines(device: str) -> list[dict[str, Any]]:
    return list(json.loads(run(["tc", "-j", "qdisc", "show", "dev", device], as_root=False)))


def _lock_devices() -> socket.socket:
    """Take a lock that keeps other runs from using `tc` on this host, or raise OSError.

    The lock is an abstract Unix socket, which all users share and the kernel frees when its owner dies.
    """
    lock = socket.socket(socket.AF_UNIX)
    try:
        lock.bind("\0splitbrain-traffic-control")
    except OSError:
        lock.close()
        raise OSError(
            "Another run is using tc on this host to slow down the network. Wait until that run has ended."
        ) from None
    return lock


def tc_commands(device: str, shapes: Sequence[Shape], handle: str = ROOT) -> list[str]:
    """Return what `tc` has to do so that a device with its default discipline shapes these links."""
    commands = [f"qdisc replace dev {device} root handle {handle} htb default 0"]
    for number, shape in zip(count(1), shapes):
        its_class = f"{handle}{number:x}"
        rate = round(UNLIMITED_BYTES_PER_SECOND if shape.rate is None else max(1, shape.rate))
        ip, protocol = ("ip6", "ipv6") if ":" in shape.destination else ("ip", "ip")
        bits = 128 if ip == "ip6" else 32
        link = f"match {ip} dst {shape.destination}/{bits} match {ip} dport {shape.port} 0xffff"
        filters = f"protocol {protocol} prio {1 if ip == 'ip' else 2} u32 {link}"
        commands += [
            f"class add dev {device} parent {handle} classid {its_class} htb rate {rate}bps quantum 60000",
            f"filter add dev {device} parent {handle} {filters} flowid {its_class}",
        ]
        netem = netem_options(shape)
        if netem:
            commands.append(
                f"qdisc add dev {device} parent {its_class} netem limit {MAX_QUEUED_PACKETS} {netem}"
            )
    return commands


def netem_options(shape: Shape) -> str:
    """Return the options of the `netem` that a link needs, "" if it needs none."""
    options = []
    if shape.delay or shape.jitter:
        # Our jitter comes on top of the delay; netem's goes both ways.
        middle = shape.delay + shape.jitter / 2
        half = shape.jitter / 2
        options.append(f"delay {middle * 1e6:.0f}us" + (f" {half * 1e6:.0f}us" if half else ""))
    if shape.duplicate:
        options.append(f"duplicate {100 * shape.duplicate:.4f}%")
    return " ".join(options)


def netem_problem() -> str | None:
    """Return why links can't be delayed here; None if they can, or if we have no rights to try."""
    rights = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
    probe = ["tc", "qdisc", "add", "dev", "lo", "root", "netem", "delay", "1ms"]
    try:
        run(["unshare", *rights, "--net", *probe], as_root=False)
    except OSError as error:
        if "qdisc" in str(error).partition("failed:")[2]:
            return f"This kernel has no netem, so links can't be delayed. {error}"
    return None


def _device_to(destination: str) -> str:
    device: str = json.loads(run(["ip", "-j", "route", "get", destination], as_root=False))[0]["dev"]
    return device
