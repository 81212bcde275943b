"""The kernel's reports of forks and exits (include/uapi/linux/cn_proc.h).

They are the only way to learn how a process ended without being its parent or its tracer. A tracer would
change a server's timing. The kernel sends them only to a socket in the machine's first network namespace, and
only if a process of its first user and PID namespaces has asked. So there are none in a container.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from . import namespaces, process_tree

if TYPE_CHECKING:
    from collections.abc import Iterator

NETLINK_CONNECTOR, CN_IDX_PROC, CN_VAL_PROC, NLMSG_DONE, PROC_CN_MCAST_LISTEN = 11, 1, 1, 3, 1
FORK, EXIT = 1, 0x80000000
SO_RCVBUFFORCE, BUFFER_BYTES = 33, 16 << 20
"""Room for some ten thousand events, which come from the whole machine."""

REQUEST = struct.Struct("=IHHII IIIIHH I")
"""`nlmsghdr`, `cn_msg` and the operation."""
EVENT = struct.Struct("=36x I 12x IIII")
"""The same two headers, and of a `proc_event` its kind and the first four words of its data."""


class Fork(NamedTuple):
    """A new process. New threads are left out."""

    parent: int
    child: int


class Exit(NamedTuple):
    """A thread of a process has ended with a wait status. A fatal signal ends each with the same."""

    pid: int
    status: int


class ProcessEvents:
    """A subscription. Raises OSError if the kernel has none to give to this process."""

    def __init__(self) -> None:
        self.has_gaps = False
        """Whether events were lost because they came too fast."""
        self._socket = _subscribe_from_outside()

    def read(self) -> Iterator[Fork | Exit]:
        """Yield the events since the last call."""
        while True:
            try:
                kind, _, second, third, fourth = EVENT.unpack_from(self._socket.recv(256))
            except BlockingIOError:
                return
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                self.has_gaps = True
                continue
            if kind == FORK and third == fourth:
                yield Fork(parent=second, child=fourth)
            elif kind == EXIT:
                yield Exit(pid=second, status=third)


def _subscribe_from_outside() -> socket.socket:
    """Subscribe in this network namespace, or else in that of an ancestor: a run gives each node its own."""
    with suppress(OSError):
        return _subscribe()
    ancestor = process_tree.parent_of(os.getpid())
    while ancestor:
        for network in networks_of(ancestor):
            with suppress(OSError), ExitStack() as stack:
                home_namespace = stack.enter_context(Path("/proc/self/ns/net").open("rb"))
                node_namespace = stack.enter_context(network.open("rb"))
                namespaces.enter(node_namespace.fileno(), namespaces.NETWORK)
                stack.callback(_return_to, home_namespace.fileno())
                return _subscribe()
        ancestor = process_tree.parent_of(ancestor)
    raise OSError("The kernel does not report the exits of processes here.")


def networks_of(pid: int) -> Iterator[Path]:
    """Yield the network namespace that a process is in, and those that it keeps open.

    During a run, the controller only keeps the machine's open. The shell that started it may be gone.
    """
    yield Path(f"/proc/{pid}/ns/net")
    with suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(FileNotFoundError):
                if descriptor.readlink().name.startswith("net:["):
                    yield descriptor


def _return_to(namespace: int) -> None:
    try:
        namespaces.enter(namespace, namespaces.NETWORK)
    except OSError as error:  # going on would put a node's faults into the wrong network
        raise SystemExit(
            "splitbrain's process on this host stopped, because it could not switch back to the nodes' "
            f"network namespace, and its faults would have hit another network: {error}."
        ) from error


def _subscribe() -> socket.socket:
    events = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, NETLINK_CONNECTOR)
    try:
        with suppress(OSError):  # without the right to enlarge it, gaps are only more likely
            events.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES)
        events.bind((0, CN_IDX_PROC))
        headers = (REQUEST.size, NLMSG_DONE, 0, 0, 0, CN_IDX_PROC, CN_VAL_PROC, 0, 0, 4, 0)
        events.send(REQUEST.pack(*headers, PROC_CN_MCAST_LISTEN))
        _prove(events)
    except OSError:
        events.close()
        raise
    return events


def _prove(events: socket.socket) -> None:
    """Fork once, and raise OSError unless the kernel reports that on this socket, with the right process IDs.

    The test is needed because the kernel doesn't answer a subscription that it refuses.
    """
    child = os.fork()
    if not child:
        os._exit(0)
    os.waitpid(child, 0)
    while True:
        kind, _, parent, _, reported = EVENT.unpack_from(events.recv(256))
        if (kind, parent, reported) == (FORK, os.getpid(), child):
            return
