"""Registers without a leader, after Attiya, Bar-Noy and Dolev. They have no compare-and-set.

An operation asks a majority for the newest value, and then stores that value, or its own, at a majority.

The bug is `no-write-back`.
"""

import os

from .node import REFUSED, UNKNOWN, Message, Node

UNWRITTEN: Message = {"stamp": [0, ""], "value": None}
PATIENCE = 0.45


class Quorum(Node):
    """A stamp is a counter, and a random text that orders the writes with the same counter."""

    def __init__(self) -> None:
        super().__init__()
        self.registers = {record["key"]: record for record in self.journal.recovered}

    async def on_query(self, request: Message) -> Message:
        return self.registers.get(request["key"], UNWRITTEN)

    async def on_store(self, request: Message) -> Message:
        if request["stamp"] > self.registers.get(request["key"], UNWRITTEN)["stamp"]:
            self.journal.append(request)
            self.registers[request["key"]] = request
        return {}

    async def on_operation(self, operation: Message) -> Message:
        key = operation["key"]
        replies = await self.majority({"kind": "query", "key": key}, PATIENCE)
        if len(replies) < 2:
            return REFUSED
        newest = max(replies, key=lambda reply: reply["stamp"])
        if operation["f"] == "write":
            newest = {"stamp": [newest["stamp"][0] + 1, os.urandom(8).hex()], "value": operation["value"]}
        elif replies[0]["stamp"] == replies[1]["stamp"] or self.bug == "no-write-back":
            return {"result": newest["value"]}
        stored = await self.majority(newest | {"kind": "store", "key": key}, PATIENCE)
        return {"result": newest["value"]} if len(stored) == 2 else UNKNOWN


if __name__ == "__main__":
    Quorum().run()
