"""What the three designs share: noticing a silent leader, feeding the followers, and answering clients.

Each leadership has a number, which the designs call a view, an epoch or a ballot. A number belongs to one
node, which stands for it at most once. Of three nodes, the leader and any one follower are a majority.

A position names a place in the log. Positions grow along the log, and 0 comes before the first entry.
"""

import asyncio
import os
import random
import time
from abc import ABC, abstractmethod

from textbook.node import UNKNOWN, Message, Node, perform

HEARTBEAT = 0.1


class Replica(Node, ABC):
    """A node that executes a replicated log. A design says how the log is stored and handed over."""

    silence = 0.5  # Seconds without a leader after which a node helps to replace it.

    def __init__(self) -> None:
        super().__init__()
        self.checkpoint_every = int(os.environ["CHECKPOINT_EVERY"])
        self.number = 0  # The highest that this node has joined. It is on disk before any other node sees it.
        self.leading = False
        self.standing = False
        self.heard = time.monotonic()
        self.confirmed = float("-inf")  # When the leader sent the latest update that a follower answered.
        self.base = 0  # The position of the checkpoint.
        self.applied = 0  # The position that `values` reflects. All up to it is committed.
        self.values: dict[str, int | None] = {}
        self.waiting: dict[str, asyncio.Future[Message]] = {}

    @property
    @abstractmethod
    def end(self) -> int:
        """The last position of the log."""

    @abstractmethod
    def store_number(self) -> None:
        """Make `number` durable."""

    @abstractmethod
    def report(self, applied: int) -> Message:
        """Return what a candidate that has executed the log up to `applied` must know of this node's log."""

    @abstractmethod
    def take_over(self, report: Message) -> bool:
        """Settle the log of a new leadership from a follower's report. Return whether this node may lead."""

    @abstractmethod
    def transfer(self, after: int) -> Message:
        """Return the whole log after a position, with the values if some of it is no longer kept."""

    @abstractmethod
    def receive(self, transfer: Message | None, commit: int) -> tuple[int, bool]:
        """Store and execute what the leader sent.

        Return the position after which the leader should go on, and whether the log up to it is acknowledged.
        """

    @abstractmethod
    def commit(self, position: int) -> None:
        """Execute the log up to a position."""

    def rank(self) -> list[int]:
        """Return what a candidate has to match or exceed to get this node's support."""
        return []

    def silent(self) -> bool:
        return time.monotonic() > self.heard + self.silence

    def may_stand(self) -> bool:
        return self.silent() and not self.leading and not self.standing

    def leads(self, number: int) -> bool:
        return self.leading and self.number == number

    def join(self, number: int) -> None:
        if number > self.number:
            self.number = number
            self.leading = False
            self.store_number()
            self.notify()

    async def background(self) -> None:
        for peer in self.peers:
            self.spawn(self.watch(peer))

    async def watch(self, peer: str) -> None:
        """Stand for leader only if the peer misses a leader too, so that a lone node disturbs nobody."""
        while True:
            await asyncio.sleep(random.uniform(0.05, 0.25))
            if not self.may_stand():
                continue
            reply = await self.call(peer, {"kind": "suspect", "rank": self.rank()})
            if reply and reply["agrees"] and self.may_stand():
                self.standing = True
                await self.stand(peer, max(self.number, reply["number"]))
                self.standing = False

    async def on_suspect(self, request: Message) -> Message:
        return {"agrees": self.silent() and request["rank"] >= self.rank(), "number": self.number}

    async def stand(self, peer: str, highest: int) -> None:
        number = highest + 1 + (self.members.index(self.me) - highest - 1) % len(self.members)
        self.join(number)
        reply = await self.call(peer, {"kind": "join", "number": number, "applied": self.applied})
        if reply and reply["joined"] and self.number == number and self.take_over(reply["report"]):
            self.leading = True
            self.heard = time.monotonic()
            self.confirmed = float("-inf")
            for follower in self.peers:
                self.spawn(self.feed(follower, number))

    async def on_join(self, request: Message) -> Message:
        if request["number"] <= self.number or not self.silent():
            return {"joined": False}
        self.join(request["number"])
        self.heard = time.monotonic()
        return {"joined": True, "report": self.report(request["applied"])}

    async def feed(self, peer: str, number: int) -> None:
        """Keep one follower up to date. The first update has no entries, and only asks where to begin."""
        after: int | None = None
        while self.leads(number):
            sent = time.monotonic()
            commit = self.applied
            transfer = None if after is None else self.transfer(after)
            update = {"kind": "update", "number": number, "transfer": transfer, "commit": commit}
            reply = await self.call(peer, update)
            if reply is None:
                after = None
                await asyncio.sleep(HEARTBEAT)
                continue
            self.join(reply["number"])
            if not self.leads(number):
                return
            self.heard = time.monotonic()
            self.confirmed = max(self.confirmed, sent)
            after = reply["after"]
            if reply["acknowledged"]:
                self.commit(min(after, self.end))
                self.notify()
                await self.wait_for_news(after, commit)

    async def wait_for_news(self, end: int, commit: int) -> None:
        await self.wait(lambda: self.end > end or self.applied > commit, HEARTBEAT)

    async def on_update(self, request: Message) -> Message:
        if request["number"] < self.number:
            return {"number": self.number}
        self.join(request["number"])
        after, acknowledged = self.receive(request["transfer"], request["commit"])
        self.heard = time.monotonic()
        return {"number": self.number, "after": after, "acknowledged": acknowledged}

    async def on_status(self, _: Message) -> Message:
        return {"term": self.number if self.leading else None}

    def execute(self, entry: Message) -> int | None:
        self.values[entry["key"]], result = perform(entry, self.values.get(entry["key"]))
        return result

    def tell(self, ticket: str, reply: Message) -> None:
        """Answer the client that waits at this node with the ticket, if there is one."""
        if future := self.waiting.pop(ticket, None):
            future.set_result(reply)

    def expect(self, ticket: str, seconds: float) -> asyncio.Future[Message]:
        """Return the reply that `tell` will give for a ticket, or UNKNOWN if none comes in time."""
        loop = asyncio.get_running_loop()
        future = self.waiting[ticket] = loop.create_future()
        timer = loop.call_later(seconds, self.tell, ticket, UNKNOWN)
        future.add_done_callback(lambda _: timer.cancel())
        return future


def entry_for(request: Message) -> Message:
    """Return the log entry for a client's request, with a ticket that no other request has."""
    entry: Message = {field: request[field] for field in ("f", "key", "old", "value") if field in request}
    return {**entry, "ticket": f"{request['client']}-{request['serial']}"}
