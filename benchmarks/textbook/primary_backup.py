"""A primary and two backups, with epochs and a lease.

The primary performs each operation on its own copy, and answers once a backup has the key's last change.
Each reply of a backup renews the primary's lease, during which that backup joins no other primary. A node
that hears of no primary takes over with the newer of its own copy and that of a node which joins it.

The bugs are `early-ack`, `paused-lease`, `two-primaries` and `unsynced-copy`.
"""

import asyncio
import random
import time

from .node import REFUSED, UNKNOWN, Message, Node, perform

LEASE = 0.5
MARGIN = 0.1
TAKEOVER_TIMEOUTS = (0.6, 1.1)
TICK = 0.05


class PrimaryBackup(Node):
    """`epoch` is the newest that the node has joined. `position` is its copy's epoch and count of changes."""

    def __init__(self) -> None:
        super().__init__()
        self.epoch = 0
        self.position = [0, 0]
        self.values: dict[str, int | None] = {}
        for record in self.journal.recovered:
            self.absorb(record)
        self.highest_seen = self.epoch
        self.primary = False
        self.changes: list[tuple[str, int | None]] = []
        self.last_change: dict[str, int] = {}
        self.backed_up = -1
        self.lease_ends = 0.0
        self.ticks = 0
        self.silent: set[str] = set()
        self.grant_lease()  # The node may have granted one just before it was restarted.

    def absorb(self, record: Message) -> None:
        self.epoch = record["epoch"]
        self.position = record.get("position", self.position)
        self.values = record.get("values", self.values)
        self.values.update(record.get("changes", ()))

    def save(self, record: Message) -> None:
        self.journal.append(
            record, sync=not (self.bug == "unsynced-copy" and "changes" in record and not self.primary)
        )
        self.absorb(record)
        self.notify()

    def grant_lease(self) -> None:
        self.bound_until = time.monotonic() + LEASE
        self.takeover_at = time.monotonic() + random.uniform(*TAKEOVER_TIMEOUTS)

    def lease_clock(self) -> float:
        return self.ticks * TICK if self.bug == "paused-lease" else time.monotonic()

    def alone(self) -> bool:
        """Return whether the node takes both others for dead, and itself for the whole cluster."""
        return self.bug == "two-primaries" and len(self.silent) == 2

    def has_lease(self) -> bool:
        return self.primary and (self.lease_clock() < self.lease_ends or self.alone())

    def leads(self, epoch: int) -> bool:
        return self.primary and self.epoch == epoch

    def may_join(self, epoch: int) -> bool:
        return epoch > self.epoch and time.monotonic() > self.bound_until and not self.has_lease()

    async def on_status(self, _: Message) -> Message:
        return {"term": self.epoch if self.has_lease() else None}

    async def ask(self, peer: str, request: Message) -> Message | None:
        reply = await self.call(peer, request, LEASE)
        if reply is None:
            self.silent.add(peer)
        else:
            self.silent.discard(peer)
            self.highest_seen = max(self.highest_seen, reply["epoch"])
        return reply

    async def background(self) -> None:
        while True:
            await asyncio.sleep(TICK)
            self.ticks += 1
            if not self.primary and time.monotonic() > self.takeover_at:
                self.takeover_at = time.monotonic() + random.uniform(*TAKEOVER_TIMEOUTS)
                # No two nodes ever choose the same epoch.
                epoch = (max(self.epoch, self.highest_seen) // 3 + 1) * 3 + self.members.index(self.me)
                self.silent.clear()
                for peer in self.peers:
                    self.spawn(self.take_over(peer, epoch))

    async def take_over(self, peer: str, epoch: int) -> None:
        reply = await self.ask(peer, {"kind": "join", "epoch": epoch}) or {}
        if ("values" in reply or self.alone()) and self.may_join(epoch):
            values = reply["values"] if reply.get("position", []) > self.position else self.values
            self.save({"epoch": epoch, "position": [epoch, 0], "values": values})
            self.primary = True
            self.changes = []
            self.backed_up = -1
            self.lease_ends = 0.0
            self.last_change = {}
            for backup in self.peers:
                self.spawn(self.replicate(backup, epoch))

    async def on_join(self, request: Message) -> Message:
        if not self.may_join(request["epoch"]):
            return {"epoch": self.epoch}
        self.primary = False
        self.save({"epoch": request["epoch"]})
        self.takeover_at = time.monotonic() + random.uniform(*TAKEOVER_TIMEOUTS)
        return {"epoch": self.epoch, "position": self.position, "values": self.values}

    async def replicate(self, peer: str, epoch: int) -> None:
        """Send one backup the whole copy, and then each change."""
        has = -1

        def has_news() -> bool:
            return has < len(self.changes)

        while self.leads(epoch):
            news = {"values": dict(self.values)} if has < 0 else {"changes": self.changes[has:]}
            sent_at = self.lease_clock()
            count = len(self.changes)
            reply = await self.ask(peer, {"kind": "copy", "epoch": epoch, "position": [epoch, count]} | news)
            if reply is None:
                await asyncio.sleep(TICK)
            elif self.leads(epoch) and reply["epoch"] > epoch:
                self.primary = False
                self.grant_lease()
                self.notify()
            elif self.leads(epoch):
                has = count
                self.backed_up = max(self.backed_up, count)
                self.lease_ends = max(self.lease_ends, sent_at + LEASE - MARGIN)
                self.notify()
                await self.wait(has_news, 2 * TICK)

    async def on_copy(self, request: Message) -> Message:
        if request["epoch"] >= self.epoch:
            self.primary = False
            if request["position"] > self.position:
                self.save(request)
            self.grant_lease()
        return {"epoch": self.epoch}

    async def on_operation(self, operation: Message) -> Message:
        if not self.has_lease():
            return REFUSED
        epoch = self.epoch
        key = operation["key"]
        value, result = perform(operation, self.values.get(key))
        if value != self.values.get(key):
            self.changes.append((key, value))
            self.last_change[key] = len(self.changes)
            self.save({"epoch": epoch, "position": [epoch, len(self.changes)], "changes": [(key, value)]})
        if self.bug == "early-ack" or self.alone():
            return {"result": result}
        count = self.last_change.get(key, 0)
        await self.wait(lambda: self.backed_up >= count or not self.leads(epoch), 0.8)
        return {"result": result} if self.leads(epoch) and self.backed_up >= count else UNKNOWN


if __name__ == "__main__":
    PrimaryBackup().run()
