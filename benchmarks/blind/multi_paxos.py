"""Multi-Paxos with a stable leader that serves reads under a lease (Chandra, Griesemer and Redstone, 2007).

A node that has answered the leader joins no other ballot for `silence` seconds. It counts a restart as such
an answer, because it can't know when it gave the last one. The leader trusts that promise for a shorter time,
which it counts from when it asked. So the nodes' monotonic clocks have to run at about the same speed.

A position is a slot. The other nodes refuse clients.
"""

import time

from textbook.journal import Record
from textbook.node import REFUSED, Message

from .replica import Replica, entry_for

# The bugs, each by the name of its adapter.
EARLY_READ = "MultiPaxos1"
FORGOTTEN_LEASE = "MultiPaxos2"
ANSWER_BY_SLOT = "MultiPaxos3"

LEASE = 1.8

Vote = tuple[int, Message | None]  # A ballot, and the entry that was accepted in it. None fills a gap.


class MultiPaxos(Replica):
    """A proposer, acceptor and learner. `number` is the ballot that it has promised."""

    silence = 2.0

    def __init__(self) -> None:
        super().__init__()
        self.votes: dict[int, Vote] = {}
        self.inherited = 0  # The last slot in which an earlier leader may have had an entry chosen.
        for record in self.journal.recovered:
            if "values" in record:
                self.values = record["values"]
                self.base = self.applied = record["base"]
            self.number = record["promised"]
            self.votes.update({slot: (ballot, entry) for slot, (ballot, entry) in record["votes"]})
        if self.bug == FORGOTTEN_LEASE:
            self.heard = float("-inf")

    @property
    def end(self) -> int:
        return max(self.votes, default=self.base)

    def record(self, votes: dict[int, Vote]) -> Record:
        return {"promised": self.number, "votes": list(votes.items())}

    def accept(self, entries: dict[int, Message | None]) -> None:
        votes = {slot: (self.number, entry) for slot, entry in entries.items()}
        self.votes.update(votes)
        self.journal.append(self.record(votes))

    def store_number(self) -> None:
        self.accept({})

    def votes_after(self, position: int) -> dict[int, Vote]:
        return {slot: vote for slot, vote in self.votes.items() if slot > position}

    def snapshot(self) -> None:
        self.base = self.applied
        self.votes = self.votes_after(self.base)
        self.journal.replace([{**self.record(self.votes), "base": self.base, "values": self.values}])

    def transfer(self, after: int) -> Message:
        if after < self.base:
            return {**self.transfer(self.applied), "values": self.values}
        return {"after": after, "votes": list(self.votes_after(after).items())}

    def catch_up(self, transfer: Message) -> None:
        if "values" in transfer and transfer["after"] > self.applied:
            self.values, self.applied = transfer["values"], transfer["after"]
            self.snapshot()

    def report(self, applied: int) -> Message:
        return self.transfer(applied)

    def take_over(self, report: Message) -> bool:
        """Propose again, in each open slot, the entry of the highest ballot that either node has accepted."""
        self.catch_up(report)
        votes = self.votes_after(self.applied)
        for slot, (ballot, entry) in report["votes"]:
            if slot not in votes or ballot > votes[slot][0]:
                votes[slot] = (ballot, entry)
        self.inherited = max([self.applied, *votes])
        slots = range(self.applied + 1, self.inherited + 1)
        self.accept({slot: votes[slot][1] if slot in votes else None for slot in slots})
        return True

    def receive(self, transfer: Message | None, commit: int) -> tuple[int, bool]:
        if transfer:
            self.catch_up(transfer)
            if entries := {slot: entry for slot, (_, entry) in transfer["votes"] if slot > self.applied}:
                self.accept(entries)
        # Only an entry that was accepted in the leader's ballot is known to be the one that the leader means.
        agreed = self.applied
        while agreed + 1 in self.votes and self.votes[agreed + 1][0] == self.number:
            agreed += 1
        self.commit(min(commit, agreed))
        return agreed, True

    def commit(self, position: int) -> None:
        while self.applied < position:
            self.applied += 1
            if entry := self.votes[self.applied][1]:
                self.tell(self.ticket(self.applied, entry), {"result": bool(self.execute(entry))})
        if self.applied - self.base >= self.checkpoint_every:
            self.snapshot()

    def ticket(self, slot: int, entry: Message) -> str:
        return str(slot if self.bug == ANSWER_BY_SLOT else entry["ticket"])

    def may_read(self) -> bool:
        recovered = self.applied >= self.inherited or self.bug == EARLY_READ
        return self.leading and recovered and time.monotonic() < self.confirmed + LEASE

    async def on_operation(self, request: Message) -> Message:
        if not self.leading:
            return REFUSED
        if request["f"] == "read":
            await self.wait(lambda: self.may_read() or not self.leading, request["timeout"] / 2)
            return {"result": self.values.get(request["key"])} if self.may_read() else REFUSED
        entry = entry_for(request)
        slot = self.end + 1
        self.accept({slot: entry})
        self.notify()
        return await self.expect(self.ticket(slot, entry), request["timeout"])


if __name__ == "__main__":
    MultiPaxos().run()
