"""Chain replication with reads at every node, as in CRAQ. The chain is fixed, so writes need all nodes.

A write enters at the head, and takes effect when it reaches the tail. Until a node has heard that it has, the
key is dirty there, and the node passes reads of it to the tail.

The bug is `dirty-read`.
"""

from .node import REFUSED, UNKNOWN, Message, Node, perform

UNWRITTEN: Message = {"version": 0, "value": None}
PATIENCE = 0.8


class Chain(Node):
    """`newest` has each key's last version, and `committed` the last that is known to be at the tail."""

    def __init__(self) -> None:
        super().__init__()
        self.newest = {record["key"]: record for record in self.journal.recovered}
        self.committed: dict[str, int] = {}
        self.head, self.tail = self.members[0], self.members[-1]

    async def on_pass(self, request: Message) -> Message:
        """Store a version, and answer once the rest of the chain has it too."""
        key, version = request["key"], request["version"]
        if version > self.newest.get(key, UNWRITTEN)["version"]:
            self.journal.append(request)
            self.newest[key] = request
        if self.me != self.tail:
            successor = self.members[self.members.index(self.me) + 1]
            if await self.call(successor, request, PATIENCE) != {}:
                return UNKNOWN
        self.committed[key] = max(version, self.committed.get(key, 0))
        return {}

    async def on_operation(self, operation: Message) -> Message:
        key = operation["key"]
        newest = self.newest.get(key, UNWRITTEN)
        if operation["f"] == "read":
            clean = self.me == self.tail or newest["version"] == self.committed.get(key, 0)
            if clean or self.bug == "dirty-read":
                return {"result": newest["value"]}
            return await self.call(self.tail, operation, PATIENCE) or REFUSED
        if self.me != self.head:
            return await self.call(self.head, operation, PATIENCE) or UNKNOWN
        # A compare-and-set that fails goes down the chain too, since it may have seen a dirty value.
        value, result = perform(operation, newest["value"])
        request = {"kind": "pass", "key": key, "version": newest["version"] + 1, "value": value}
        return await self.on_pass(request) or {"result": result}


if __name__ == "__main__":
    Chain().run()
