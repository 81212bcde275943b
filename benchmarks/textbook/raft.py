"""Raft with snapshots. Followers forward writes to the leader, and serve reads by its read index.

The bugs are `stale-read`, `forgotten-vote`, `unsynced-log`, `snapshot-gap`, `double-retry` and `early-read`.
"""

import asyncio
import copy
import random
import time

from .node import REFUSED, UNKNOWN, Message, Node, perform

SNAPSHOT_EVERY = 100
ELECTION_TIMEOUTS = (0.8, 1.6)
HEARTBEAT = 0.1
PATIENCE = 0.9


class Raft(Node):
    """`log` has the entries after the snapshot, and `state` is the result of those up to `commit`."""

    def __init__(self) -> None:
        super().__init__()
        self.term = 0
        self.vote: str | None = None
        self.leader: str | None = None
        self.log: list[Message] = []
        self.snapshot: Message = {"index": 0, "term": 0, "state": {"values": {}, "sessions": {}}}
        for record in self.journal.recovered:
            if "snapshot" in record:
                self.snapshot = record["snapshot"]
            elif "entries" in record:
                self.log[record["after"] - self.snapshot["index"] :] = record["entries"]
            else:
                self.term, self.vote = record["term"], record["vote"]
        if self.bug == "forgotten-vote":
            self.vote = None
        self.state: Message = copy.deepcopy(self.snapshot["state"])
        self.commit: int = self.snapshot["index"]
        self.round = 0  # Each read begins a round, which a follower confirms by its next reply.
        self.confirmed = 0
        self.inherited = 0  # The last index at this node's election.
        self.postpone_election()

    @property
    def last(self) -> int:
        return int(self.snapshot["index"]) + len(self.log)

    def entry(self, index: int) -> Message:
        position: int = index - self.snapshot["index"]
        return self.log[position - 1] if position else self.snapshot

    def leads(self, term: int) -> bool:
        return self.leader == self.me and self.term == term

    async def on_status(self, _: Message) -> Message:
        return {"term": self.term if self.leader == self.me else None}

    # Elections

    def postpone_election(self) -> None:
        self.election_at = time.monotonic() + random.uniform(*ELECTION_TIMEOUTS)

    def save_vote(self, term: int, vote: str | None) -> None:
        self.term = term
        self.vote = vote
        self.leader = None
        self.journal.append({"term": term, "vote": vote})
        print(f"{time.time():.3f} term {term}, vote {vote}", flush=True)
        self.notify()

    def observe(self, term: int) -> None:
        if term > self.term:
            self.save_vote(term, None)

    async def background(self) -> None:
        while True:
            await asyncio.sleep(0.02)
            if self.leader == self.me:
                self.postpone_election()
            elif time.monotonic() > self.election_at:
                self.postpone_election()
                self.save_vote(self.term + 1, self.me)
                for peer in self.peers:
                    self.spawn(self.canvass(peer, self.term))

    async def canvass(self, peer: str, term: int) -> None:
        last = [self.entry(self.last)["term"], self.last]
        reply = await self.call(peer, {"kind": "vote", "term": term, "from": self.me, "last": last})
        if reply is None:
            return
        self.observe(reply["term"])
        if reply["granted"] and self.term == term and self.leader is None:
            self.leader = self.me
            print(f"{time.time():.3f} leads in term {term}", flush=True)
            self.inherited = self.last
            self.store(self.last, [{"term": term, "operation": None}])
            for follower in self.peers:
                self.spawn(self.replicate(follower, term))

    async def on_vote(self, request: Message) -> Message:
        self.observe(request["term"])
        current = request["last"] >= [self.entry(self.last)["term"], self.last]
        granted = current and request["term"] == self.term and self.vote in (None, request["from"])
        if granted:
            self.save_vote(self.term, request["from"])
            self.postpone_election()
        return {"term": self.term, "granted": granted}

    # The log

    def store(self, after: int, entries: list[Message]) -> None:
        self.log[after - self.snapshot["index"] :] = entries
        self.journal.append({"after": after, "entries": entries}, sync=self.bug != "unsynced-log")
        self.notify()

    async def replicate(self, peer: str, term: int) -> None:
        """Keep one follower up to date for as long as this node leads in the term."""
        after = self.last - 1
        sent_round = -1

        def has_news() -> bool:
            return after < self.last or sent_round < self.round

        while self.leads(term):
            sent_round = self.round
            reply = await self.call(peer, self.append_request(after), 0.6)
            if reply is None:
                await asyncio.sleep(HEARTBEAT)
                continue
            self.observe(reply["term"])
            if not self.leads(term):
                return
            after = min(reply["after"], self.last)
            self.confirmed = max(self.confirmed, sent_round)
            if reply["matches"] and after > self.commit and self.may_commit(after):
                self.apply(after)  # With this follower, a majority has the entry.
            self.notify()
            await self.wait(has_news, HEARTBEAT)

    def may_commit(self, index: int) -> bool:
        return bool(self.entry(index)["term"] == self.term)

    def append_request(self, after: int) -> Message:
        request = {"kind": "append", "term": self.term, "from": self.me, "commit": self.commit}
        if after < self.snapshot["index"]:
            snapshot = self.snapshot
            if self.bug == "snapshot-gap":
                snapshot = snapshot | {"index": self.commit, "term": self.entry(self.commit)["term"]}
            request["snapshot"] = snapshot
            after = snapshot["index"]
        entries = self.log[after - self.snapshot["index"] :]
        return request | {"after": after, "after_term": self.entry(after)["term"], "entries": entries}

    async def on_append(self, request: Message) -> Message:
        self.observe(request["term"])
        mismatch = {"term": self.term, "matches": False, "after": self.commit}
        if request["term"] < self.term:
            return mismatch
        self.leader = request["from"]
        self.postpone_election()
        after, entries = request["after"], request["entries"]
        if after < self.snapshot["index"]:
            return mismatch
        if after > self.last or self.entry(after)["term"] != request["after_term"]:
            if "snapshot" not in request:
                return mismatch
            self.save_snapshot(request["snapshot"], [])
            self.state = copy.deepcopy(self.snapshot["state"])
            self.commit = after
        for offset, entry in enumerate(entries):
            index = after + offset + 1
            if index > self.last or self.entry(index)["term"] != entry["term"]:
                self.store(index - 1, entries[offset:])
                break
        self.apply(min(request["commit"], after + len(entries)))
        return {"term": self.term, "matches": True, "after": after + len(entries)}

    def apply(self, commit: int) -> None:
        values, sessions = self.state["values"], self.state["sessions"]
        while self.commit < commit:
            self.commit += 1
            if (operation := self.entry(self.commit)["operation"]) is None:
                continue
            client, key = operation["client"], operation["key"]
            repeated = client in sessions and sessions[client]["serial"] >= operation["serial"]
            if not repeated or self.bug == "double-retry":
                values[key], result = perform(operation, values.get(key))
                sessions[client] = {"serial": operation["serial"], "result": result}
        if (length := self.commit - self.snapshot["index"]) >= SNAPSHOT_EVERY:
            term = self.entry(self.commit)["term"]
            snapshot = {"index": self.commit, "term": term, "state": copy.deepcopy(self.state)}
            self.save_snapshot(snapshot, self.log[length:])
        self.notify()

    def save_snapshot(self, snapshot: Message, log: list[Message]) -> None:
        self.snapshot = snapshot
        self.log = log
        vote = {"term": self.term, "vote": self.vote}
        self.journal.replace([vote, {"snapshot": snapshot}, {"after": snapshot["index"], "entries": log}])

    # Clients

    async def on_operation(self, operation: Message) -> Message:
        return await (self.read(operation) if operation["f"] == "read" else self.forward(operation))

    async def read(self, operation: Message) -> Message:
        reply = await self.call(self.leader, {"kind": "read_index"}, PATIENCE) if self.leader else None
        if reply is None or "index" not in reply:
            return REFUSED
        if self.commit < reply["index"] <= self.last and self.same_entry(reply):
            self.apply(reply["index"])
        if not await self.wait(lambda: self.commit >= reply["index"], PATIENCE):
            return REFUSED
        return {"result": self.state["values"].get(operation["key"])}

    def same_entry(self, other: Message) -> bool:
        return bool(self.entry(other["index"])["term"] == other["term"])

    async def on_read_index(self, _: Message) -> Message:
        """Return the commit index, once a follower has confirmed that this node still leads."""
        term = self.term
        index = self.commit
        if self.leads(term) and self.bug == "early-read" and not self.knows_all_commits():
            return {"index": index, "term": term}  # Its election has only just shown that it leads.
        if not self.leads(term) or not self.knows_all_commits():
            return REFUSED
        if self.bug != "stale-read":
            self.round = mine = self.round + 1
            self.notify()
            await self.wait(lambda: self.confirmed >= mine or not self.leads(term), PATIENCE)
            if self.confirmed < mine or not self.leads(term):
                return REFUSED
        return {"index": index, "term": term}

    def knows_all_commits(self) -> bool:
        if self.bug == "old-term-commit":
            return self.commit >= self.inherited
        return bool(self.entry(self.commit)["term"] == self.term)

    async def forward(self, operation: Message) -> Message:
        """Hand a write to the leader, and try again if its answer doesn't come."""
        failure = REFUSED
        for _ in range(3):
            request = {"kind": "propose", "operation": operation}
            reply = await self.call(self.leader, request, 0.5) if self.leader else REFUSED
            if reply and "result" in reply:
                return reply
            if reply != REFUSED:
                failure = UNKNOWN
            await asyncio.sleep(0.05)
        return failure

    async def on_propose(self, request: Message) -> Message:
        term = self.term
        index = self.last + 1
        operation = request["operation"]
        if not self.leads(term):
            return REFUSED
        self.store(self.last, [{"term": term, "operation": operation}])
        await self.wait(lambda: self.commit >= index or not self.leads(term), PATIENCE)
        session = self.state["sessions"].get(operation["client"])
        if session and session["serial"] == operation["serial"]:
            return {"result": session["result"]}
        return UNKNOWN


if __name__ == "__main__":
    Raft().run()
