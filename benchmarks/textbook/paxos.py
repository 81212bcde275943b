"""Single-decree Paxos for each key, as in CASPaxos: a proposer changes the value that it has learnt.

Any node proposes, one operation for each key at a time. With the value goes the last operation of each node,
so that a proposer which tries again can tell whether its earlier try has taken effect.

The bugs are `forgotten-promise` and `false-failure`.
"""

import asyncio
import os
import random
import time
from collections import defaultdict

from .node import REFUSED, UNKNOWN, Message, Node, perform

NO_BALLOT = [0, ""]
UNWRITTEN: Message = {"ballot": NO_BALLOT, "state": {"value": None, "last": {}}}
PATIENCE = 0.8  # The share of the client's timeout for which a proposer keeps trying.


class Paxos(Node):
    """A ballot is a counter, and a random text that makes it unique."""

    def __init__(self) -> None:
        super().__init__()
        self.promised = {record["key"]: record["ballot"] for record in self.journal.recovered}
        self.accepted = {record["key"]: record for record in self.journal.recovered if "state" in record}
        self.turns: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self.highest_seen: dict[str, int] = defaultdict(int)

    async def on_prepare(self, request: Message) -> Message:
        key = request["key"]
        if request["ballot"] < self.promised.get(key, NO_BALLOT):
            return {"outbid": self.promised[key]}
        if self.bug != "forgotten-promise":
            self.journal.append(request)
        self.promised[key] = request["ballot"]
        return self.accepted.get(key, UNWRITTEN)

    async def on_accept(self, request: Message) -> Message:
        key = request["key"]
        if request["ballot"] < self.promised.get(key, NO_BALLOT):
            return {"outbid": self.promised[key]}
        self.journal.append(request)
        self.promised[key] = request["ballot"]
        self.accepted[key] = request
        return {}

    async def phase(self, request: Message, deadline: float) -> list[Message]:
        """Return the replies of a majority that agrees, or else none."""
        replies = await self.majority(request, deadline - time.monotonic())
        rivals = [reply["outbid"][0] for reply in replies if "outbid" in reply]
        self.highest_seen[request["key"]] = max([request["ballot"][0], *rivals])
        return replies if len(replies) == 2 and not rivals else []

    async def on_operation(self, operation: Message) -> Message:
        deadline = time.monotonic() + PATIENCE * operation["timeout"]
        async with self.turns[operation["key"]]:
            return await self.propose(operation, deadline)

    async def propose(self, operation: Message, deadline: float) -> Message:
        key = operation["key"]
        name = [operation["client"], operation["serial"]]
        failure = REFUSED
        backoff = 0.01
        while time.monotonic() < deadline:
            counter = max(self.highest_seen[key], self.promised.get(key, NO_BALLOT)[0]) + 1
            request = {"key": key, "ballot": [counter, os.urandom(8).hex()]}
            if promises := await self.phase(request | {"kind": "prepare"}, deadline):
                state = max(promises, key=lambda promise: promise["ballot"])["state"]
                if state["last"].get(self.me, {}).get("name") != name:
                    value, result = perform(operation, state["value"])
                    last = state["last"] | {self.me: {"name": name, "result": result}}
                    state = {"value": value, "last": last}
                if await self.phase(request | {"kind": "accept", "state": state}, deadline):
                    return {"result": state["last"][self.me]["result"]}
                if self.bug != "false-failure":
                    failure = UNKNOWN  # A later proposer may still find the value, and finish the work.
            await asyncio.sleep(random.uniform(0, backoff))
            backoff = min(2 * backoff, 0.1)
        return failure


if __name__ == "__main__":
    Paxos().run()
