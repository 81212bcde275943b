"""Systems that break no property, because their runs test too little."""

from splitbrain.systems import Node, Property, Role, System
from splitbrain.systems.errors import ABORT


class Store(Node):
    def serve_any(self, request, operation):
        if operation["type"] == "write":
            self.reply(request, {"type": "write_ok"})
        else:
            self.refuse(request, ABORT, "aborted")


class Unreadable(System):
    name = "unreadable"
    summary = "keeps nothing, and refuses every read"
    workloads = ("read-write",)
    roles = {"store": Role(Store)}


class WriteOnly(Unreadable):
    skipped_gates = ("operations-completed",)


class Raising(Property):
    name = "raising"
    summary = "can't be checked"

    def check(self, run):
        raise ValueError("a mistake in the property")


class Unchecked(WriteOnly):
    checked_properties = ("linearizable", f"{__file__}:Raising")
