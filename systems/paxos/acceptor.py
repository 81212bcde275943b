"""A Paxos acceptor (Lamport 2001, section 2.2). It persists every promise and acceptance.

A proposal's number, its ballot, is [round, proposer], so ballots are ordered and unique to a proposer.

`on_TYPE` handles a message. `persist("TYPE")` writes a record and calls `wrote_TYPE`, which a restart calls
again for each record. A message is sent only once all earlier records are durable.
"""

from typing import NamedTuple

from .. import Json, Node
from .invariants import INVARIANTS


class Proposal(NamedTuple):
    """A value, and the ballot under which it was proposed."""

    ballot: list[Json]
    value: Json


NOTHING = Proposal(ballot=[0, ""], value=None)
"""What an acceptor reports before it has accepted anything. Its ballot is below all others."""


class Acceptor(Node):
    """Answers the prepare and accept requests of proposers.

    For each key, the promised ballot never falls, and is never below the accepted one. Both are on disk
    before any answer tells of them, so that a crash can't take back a promise.
    """

    checked_invariants = INVARIANTS

    def setup(self) -> None:
        self.promised: dict[str, list[Json]] = {}  # key -> the highest ballot answered
        self.accepted: dict[str, Proposal] = {}  # key -> the accepted proposal with the highest ballot

    def on_prepare(self, src: str, key: str, ballot: list[Json]) -> None:
        """Promise to accept nothing below this ballot, and report the accepted proposal (phase 1b).

        A repeated request is answered again, since a promise may get lost.
        """
        if ballot >= self.promised.get(key, []):
            self.persist("promised", key=key, ballot=ballot)
            self.send(src, "promise", key=key, ballot=ballot, accepted=list(self.accepted.get(key, NOTHING)))
        else:
            self.refuse_ballot(src, key)

    def on_accept(self, src: str, key: str, ballot: list[Json], value: Json) -> None:
        """Accept a proposal unless a higher ballot was promised; tell its proposer and all learners (2b)."""
        if ballot >= self.promised.get(key, []):
            self.persist("accepted", key=key, ballot=ballot, value=value)
            self.send((src, *self.of_role("learner")), "accepted", key=key, ballot=ballot, value=value)
        else:
            self.refuse_ballot(src, key)

    def refuse_ballot(self, src: str, key: str) -> None:
        """Tell a proposer that a higher ballot was promised, so that it can retry above that ballot.

        See Lamport 2001, section 2.3.
        """
        self.note("outbid", key=key, proposer=src)
        self.send(src, "outbid", key=key, ballot=self.promised[key])

    def wrote_promised(self, key: str, ballot: list[Json]) -> None:
        self.promised[key] = ballot

    def wrote_accepted(self, key: str, ballot: list[Json], value: Json) -> None:
        """Record an accepted proposal, which implies a promise for its ballot."""
        self.promised[key] = ballot
        self.accepted[key] = Proposal(ballot, value)

    def compact_state(self) -> list[tuple[str, dict[str, Json]]]:
        """Keep only the highest promise and the highest accepted proposal of each key (Lamport 2001, 2.2)."""
        return [("snapshot", {"promised": self.promised, "accepted": self.accepted})]

    def wrote_snapshot(self, promised: dict[str, list[Json]], accepted: dict[str, list[Json]]) -> None:
        self.promised = promised
        self.accepted = {key: Proposal(*proposal) for key, proposal in accepted.items()}
