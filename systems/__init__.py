"""Write a system in Python: its nodes, the properties that it claims, and bugs to test the tests with.

A node is a subclass of `Node`. It has no socket, file or clock of its own, so the same class runs as a
process and in simulation. Its methods are named after the events that call them:

    serve_TYPE(request, *fields)
                           for a client's request: `read` with `key`, `write` with `key` and `value`, or `cas`
                           with `key`, `from_` and `to`
    on_TYPE(src, *fields)  for a message from the node `src`
    when_NAME(*args)       when a timer fires
    wrote_TYPE(*fields)    when `persist` writes a record, and again for each record at a restart. Change
                           durable state only here

The fields of a request, message or record are JSON values, and the method gets them as keyword arguments. If
they don't fit its parameters, a client's request is refused, and a message from another node is dropped.

A node writes a record to its disk with `record = self.persist(...)`. By default, a message or an answer
leaves the node only when all records that the node wrote before are safely on disk. To wait for only that one
record, pass `after=record` to `self.send`, `self.answer` or `self.reply`. With `after=None` they don't wait
at all.

Every node has these attributes:

    name, peers  the node's name; the names of the other members of its role and group.
    me, members  this member and all members, each with `name`, `role`, `group` and `settings`.
    settings     those of the system and the role, with the changes of `--setting`.
    now          the node's own steady clock, in seconds. `clock.wall` is its wall clock, in nanoseconds.
    random       a `random.Random` that is seeded for each start. Any other source of chance keeps runs from
                 repeating.

A `System` says which nodes there are. `Role(Copy, 3, least=2)` makes three nodes of the class `Copy` in a
single run. `splitbrain explore` also tries smaller clusters, down to `least`, and may grow a role of three or
four nodes to five. To keep the size, say `fixed=True` or pass `--nodes`.

The file with your classes is sent to the nodes, together with the modules that it imports from its own
folder. It may import `splitbrain.systems`, but no other part of splitbrain. If it imports another package,
that has to be installed on each host.

For maintainers: this package imports only the standard library, never the harness, because it is shipped to a
host as one zipapp and runs there alone.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .client import Requests
from .contract import Client, Complete, Json
from .errors import ABORT, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE
from .heartbeats import Heartbeats
from .invariant import Invariant, Outgoing
from .key_value import KeyValueMachine, KeyValueRequests
from .node import Node, Request
from .program import Program
from .properties import Broken, Property, Run
from .renamed import refuse_class
from .same_state import SameState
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
    "Invariant",
    "Json",
    "KeyValueMachine",
    "KeyValueRequests",
    "Leader",
    "Library",
    "Lockstep",
    "Node",
    "NotePattern",
    "Outgoing",
    "Program",
    "Property",
    "Request",
    "Requests",
    "Role",
    "Run",
    "SameState",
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
        return refuse_class(__name__, name)
