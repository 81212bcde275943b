"""A Paxos proposer (Lamport 2001, sections 2.2 and 2.4). It is also a learner, to answer its clients.

For a client's value it sends `prepare` with a new ballot. With promises from a majority it sends `accept`,
with the newest value that they report, or else with the client's. If no value is chosen in time, it begins
again with a higher ballot. Each key is a separate instance of Paxos. A ballot is [round, proposer].

`serve_TYPE` handles a client's request, `on_TYPE` a peer's message and `when_NAME` a timer. `persist("TYPE")`
writes a record and calls `wrote_TYPE`, which a restart calls again. Messages wait until records are durable.
"""

from typing import NamedTuple

from .. import Json, Request, is_majority
from .acceptor import NOTHING, Proposal
from .learner import Learner

MAX_BACKOFF = 10
"""A proposer's timeout grows with each round, up to this multiple of the first round's timeout."""
MAX_TIMEOUT = 0.5
"""Nor does it grow beyond so many seconds, or a proposer would outwait the system's `recovery`."""


class Preparation(NamedTuple):
    """A proposer's phase 1 in progress: its ballot, and the promises that it has received.

    `promises` maps each acceptor that has promised to the last proposal that this acceptor had accepted.
    """

    ballot: list[Json]
    promises: dict[str, list[Json]]


class Proposer(Learner):
    """Gets one value chosen for each key: a client's, or one that may have been chosen before.

    Two rules keep agreement. No ballot is used twice, even after a crash, since `rounds` is at least the
    round of each ballot on disk. And a ballot gets one value: its key leaves `preparing` when that is sent.
    """

    def setup(self) -> None:
        super().setup()
        self.values: dict[str, Json] = {}  # key -> the value that the first client wants
        self.waiting: dict[str, list[Request]] = {}  # key -> the requests that wait for the decision
        self.rounds: dict[str, int] = {}  # key -> the highest round heard of
        self.preparing: dict[str, Preparation] = {}  # key -> the phase 1 that is under way

    def serve_propose(self, request: Request, key: str, value: Json) -> None:
        """Answer a client's proposal with the value that is chosen for its key, once there is one."""
        if key in self.chosen:
            self.answer(request, value=self.chosen[key])
            return
        self.waiting.setdefault(key, []).append(request)
        if key not in self.values:
            self.values[key] = value
            self.note("proposed", key=key, value=value)
            self.prepare(key)

    def prepare(self, key: str) -> None:
        """Ask all acceptors for promises (phase 1a), and retry after a timeout.

        Two proposers could outbid each other for ever (Lamport 2001, 2.4), so the timeout is random and grows
        each round.
        """
        ballot = self.new_ballot(key)
        self.preparing[key] = Preparation(ballot, promises={})
        self.send(self.of_role("acceptor"), "prepare", key=key, ballot=ballot)
        round_number, _ = ballot
        patience = self.settings["patience"]
        timeout = min(patience * min(round_number, MAX_BACKOFF), max(patience, MAX_TIMEOUT))
        self.timer("give_up", key, delay=timeout * self.random.uniform(1, 2))

    def new_ballot(self, key: str) -> list[Json]:
        """Return an unused ballot, which is persisted before any message carries it (Lamport 2001, 2.5)."""
        ballot = [self.rounds.get(key, 0) + 1, self.name]
        self.persist("tried", key=key, ballot=ballot)
        return ballot

    def wrote_tried(self, key: str, ballot: list[Json]) -> None:
        round_number, _ = ballot
        self.rounds[key] = round_number

    def compact_state(self) -> list[tuple[str, dict[str, Json]]]:
        """Keep only the highest round that this proposer has used for each key (Lamport 2001, 2.5)."""
        return [("snapshot", {"rounds": self.rounds})]

    def wrote_snapshot(self, rounds: dict[str, int]) -> None:
        self.rounds = rounds

    def on_promise(self, src: str, key: str, ballot: list[Json], accepted: list[Json]) -> None:
        """With the promises of a majority, ask these acceptors to accept a value (phase 2a)."""
        current, promises = self.preparing.get(key, (None, {}))
        if not self.is_for(ballot, current):
            return
        promises[src] = accepted
        if is_majority(promises, self.of_role("acceptor")):
            del self.preparing[key]  # one ballot, one value: promises that come later change nothing
            value = self.value_to_propose(self.values[key], list(promises.values()))
            self.note("issued", key=key, ballot=current, value=value)
            self.send(list(promises), "accept", key=key, ballot=current, value=value)

    def is_for(self, ballot: list[Json], current: list[Json] | None) -> bool:
        """Return whether a promise is for the proposer's current ballot.

        A promise for an earlier ballot must not count, since other values may have been accepted after it.
        """
        return ballot == current

    def value_to_propose(self, own: Json, accepted: list[list[Json]]) -> Json:
        """Return the accepted value with the highest ballot, or `own` if none was accepted."""
        newest = max(map(Proposal._make, accepted), key=lambda proposal: proposal.ballot)
        return newest.value if newest.ballot > NOTHING.ballot else own

    def on_outbid(self, src: str, key: str, ballot: list[Json]) -> None:
        """Remember the higher ballot that an acceptor has promised, so that the next ballot exceeds it."""
        round_number, _ = ballot
        self.rounds[key] = max(self.rounds.get(key, 0), round_number)

    def when_give_up(self, key: str) -> None:
        """Retry with a higher ballot, unless a value was chosen."""
        if key not in self.chosen:
            self.prepare(key)

    def learn(self, key: str, value: Json) -> None:
        """Record the chosen value, and answer the clients that wait for it."""
        super().learn(key, value)
        for request in self.waiting.pop(key, []):
            self.answer(request, value=value)
