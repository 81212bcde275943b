"""Zab (Junqueira, Reed and Serafini, 2011), in which the node with the latest history leads, as in ZooKeeper.

Every node serves clients. It hands each operation to the leader once, reads too, and answers from its own
values when it executes that operation. A position is a zxid, which has the epoch in its high bits and a
counter in its low ones.
"""

from bisect import bisect_right
from operator import itemgetter

from textbook.journal import Record
from textbook.node import REFUSED, Message

from .replica import Replica, entry_for

# The bugs, each by the name of its adapter.
UNSAVED_SNAPSHOT = "Zab1"
ONE_EPOCH = "Zab2"

COUNTER_BITS = 32


class Zab(Replica):
    """A peer. `number` is its accepted epoch, and `current` the epoch whose leader's history it has taken."""

    def __init__(self) -> None:
        super().__init__()
        self.current = 0
        self.history: list[Message] = []
        for record in self.journal.recovered:
            if "values" in record:
                self.values = record["values"]
                self.base = self.applied = record["after"]
            self.number, self.current = record["accepted"], record["current"]
            self.history[self.count(record["after"]) :] = record["entries"]
        if self.bug == ONE_EPOCH:
            self.current = self.number

    @property
    def end(self) -> int:
        return self.latest(len(self.history))

    def count(self, zxid: int) -> int:
        """Return how many entries of the history have this zxid or a lower one."""
        return bisect_right(self.history, zxid, key=itemgetter("zxid"))

    def latest(self, count: int) -> int:
        """Return the zxid at which the first `count` entries of the history end."""
        return self.history[count - 1]["zxid"] if count else self.base

    def record(self, after: int, entries: list[Message]) -> Record:
        return {"accepted": self.number, "current": self.current, "after": after, "entries": entries}

    def store(self, after: int, entries: list[Message]) -> None:
        """Put entries in place of all after a zxid. They and the epochs reach the disk in one step."""
        self.history[self.count(after) :] = entries
        self.journal.append(self.record(after, entries))

    def store_number(self) -> None:
        self.store(self.end, [])

    def snapshot(self, entries: list[Message]) -> None:
        """Begin a new journal from the present values, with these entries after them."""
        self.base = self.applied
        self.history = entries
        self.journal.replace([{**self.record(self.base, entries), "values": self.values}])

    def rank(self) -> list[int]:
        return [self.current, self.end]

    def report(self, _: int) -> Message:
        return {"rank": self.rank()}

    def take_over(self, report: Message) -> bool:
        if report["rank"] > self.rank():
            return False
        self.current = self.number
        self.store_number()
        return True

    def transfer(self, after: int) -> Message:
        """Return what ZooKeeper calls a SNAP, or a DIFF, which is also a TRUNC if `after` is unknown here."""
        if after < self.base:
            return {**self.transfer(self.applied), "values": self.values}
        count = self.count(after)
        return {"after": self.latest(count), "entries": self.history[count:]}

    def receive(self, transfer: Message | None, commit: int) -> tuple[int, bool]:
        if transfer and self.is_news(transfer) and not self.install(transfer):
            return self.applied, False
        if self.current != self.number:
            return self.end, False
        self.commit(commit)
        return self.end, True

    def is_news(self, transfer: Message) -> bool:
        return self.current != self.number or any(zxid > self.end for zxid in zxids(transfer))

    def install(self, transfer: Message) -> bool:
        """Take the leader's history. Return False if the transfer begins at a zxid that this node lacks."""
        after = max(transfer["after"], self.applied)
        entries = [entry for entry in transfer["entries"] if entry["zxid"] > after]
        if "values" in transfer and after > self.applied:
            self.current = self.number
            self.values = transfer["values"]
            self.applied = after
            if self.bug == UNSAVED_SNAPSHOT:
                self.base = after
                self.history = []
                self.store(after, entries)
            else:
                self.snapshot(entries)
            return True
        if self.latest(self.count(after)) != after:
            return False
        self.current = self.number
        self.store(after, entries)
        return True

    def commit(self, position: int) -> None:
        for entry in self.history[self.count(self.applied) : self.count(position)]:
            self.applied = entry["zxid"]
            self.tell(entry["ticket"], {"result": self.execute(entry)})
        executed = self.count(self.applied)
        if executed >= self.checkpoint_every:
            self.snapshot(self.history[executed:])

    async def on_operation(self, request: Message) -> Message:
        if self.current != self.number or self.silent():
            return REFUSED
        entry = entry_for(request)
        reply = self.expect(entry["ticket"], request["timeout"])
        self.spawn(self.forward(entry))
        return await reply

    async def forward(self, entry: Message) -> None:
        leader = self.members[self.number % len(self.members)]
        if await self.call(leader, {"kind": "propose", "entry": entry}) == REFUSED:
            self.tell(entry["ticket"], REFUSED)

    async def on_propose(self, request: Message) -> Message:
        if not self.leading:
            return REFUSED
        zxid = max(self.end, self.number << COUNTER_BITS) + 1
        self.store(self.end, [{**request["entry"], "zxid": zxid}])
        self.notify()
        return {}


def zxids(transfer: Message) -> list[int]:
    return [transfer["after"], *(entry["zxid"] for entry in transfer["entries"])]


if __name__ == "__main__":
    Zab().run()
