"""Keeps a process of clients to the endpoints that the user named.

MongoDB's driver is kept to its own member, and Redis clients follow no `MOVED`. An adapter that connects
elsewhere from Python gets a `PermissionError`. A library that opens its sockets in C, or a command, can't be
held back that way.
"""

from __future__ import annotations

import socket
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..adapter import ServerNode


def confine_to_endpoints(nodes: Sequence[ServerNode]) -> None:
    """Let Python code in this process connect only to the endpoints of some nodes.

    A driver may discover further members. A name is looked up anew, since a failover may move it.
    """
    sockets = [node.endpoint.socket for node in nodes if node.endpoint and node.endpoint.socket]

    def is_named(host: str, port: int) -> bool:
        for node in nodes:
            with suppress(OSError):
                if node.port == port and (
                    host == node.address
                    or any(found[4][0] == host for found in socket.getaddrinfo(node.address, port))
                ):
                    return True
        return False

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("socket.connect", "socket.sendto"):
            sock, address = arguments
            is_of_internet = sock.family in (socket.AF_INET, socket.AF_INET6)
            if not (is_named(*address[:2]) if is_of_internet else address in sockets):
                raise PermissionError(f"{address} is no endpoint of this run; name it with --at")

    sys.addaudithook(audit)
