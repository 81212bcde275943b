"""Reference systems under test, and the API for writing one.

    from splitbrain.systems import Node, Role, System

This package imports only the standard library, never the harness, because it is shipped to a host as one
zipapp and runs there alone. See `node.py` for how to write a node.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .client import Requests
from .contract import Client, Complete, Json
from .errors import ABORT, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE
from .heartbeats import Heartbeats
from .key_value import KeyValueMachine, KeyValueRequests
from .node import Node, Request
from .program import Program
from .promise import Broken, Promise, Run
from .system import Bug, Leader, NotePattern, System
from .topology import Role, Up, is_majority
from .transactions import Transactions, act, fits

if TYPE_CHECKING:
    from .library import Library
    from .lockstep import Lockstep
    from .service import Service

__all__ = [
    "ABORT",
    "KEY_DOES_NOT_EXIST",
    "PRECONDITION_FAILED",
    "TEMPORARILY_UNAVAILABLE",
    "Broken",
    "Bug",
    "Client",
    "Complete",
    "Heartbeats",
    "Json",
    "KeyValueMachine",
    "KeyValueRequests",
    "Leader",
    "Library",
    "Lockstep",
    "Node",
    "NotePattern",
    "Program",
    "Promise",
    "Request",
    "Requests",
    "Role",
    "Run",
    "Service",
    "System",
    "Transactions",
    "Up",
    "act",
    "fits",
    "is_majority",
]


def __dir__() -> list[str]:
    """List the public names too, although they are not imported yet."""
    return sorted({*globals(), *__all__})


if not TYPE_CHECKING:  # or a type checker would accept any misspelt name

    def __getattr__(name: str) -> Any:
        """Import these classes on first use: every node loads this module, and few need them."""
        if name in ("Library", "Lockstep", "Service"):
            return getattr(import_module(f"{__name__}.{name.lower()}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
