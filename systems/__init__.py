"""Reference systems under test, and all that is needed to write one.

    from splitbrain.systems import Node, Role, System

Standard library only, and no import of the harness: this package is shipped to a host as one zipapp and runs
there alone. `node` says what a node is.
"""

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
    "Node",
    "NotePattern",
    "Program",
    "Promise",
    "Request",
    "Requests",
    "Role",
    "Run",
    "System",
    "Transactions",
    "Up",
    "act",
    "fits",
    "is_majority",
]
