"""Test an unmodified server with its own client library: subclass `Servers`. See docs/servers.md."""

from .adapter import Aborted, Failed, ServerNode, Servers, maintenance
from .roles import ServerRole, fault, hook
from .streams import Compacted

Node = ServerNode  # its name in 0.2.0

__all__ = [
    "Aborted",
    "Compacted",
    "Failed",
    "Node",
    "ServerNode",
    "ServerRole",
    "Servers",
    "fault",
    "hook",
    "maintenance",
]
