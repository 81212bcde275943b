"""A Paxos acceptor (Lamport 2001, section 2.2). It persists every promise and acceptance.

A proposal's number, its *ballot*, is [round, proposer], so ballots are ordered and unique to a proposer.
"""

from .. import Json, Node

NOTHING: list[Json] = [[0, ""], None]
"""The initial accepted proposal: the lowest ballot, and no value."""


class Acceptor(Node):
    """Answers the prepare and accept requests of proposers.

    For each key, the promised ballot never falls, and is never below the accepted one. Both are on disk
    before any answer tells of them, so that a crash can't take back a promise.
    """

    def setup(self) -> None:
        self.promised: dict[str, list[Json]] = {}  # key -> the highest ballot answered
        self.accepted: dict[str, list[Json]] = {}  # key -> the highest ballot accepted, and its value

    def on_prepare(self, src: str, key: str, ballot: list[Json]) -> None:
        """Promise to accept nothing below this ballot, and report the accepted proposal (phase 1b).

        A repeated request is answered again, since a promise may get lost.
        """
        if ballot >= self.promised.get(key, []):
            self.persist("promised", key=key, ballot=ballot)
            self.send(src, "promise", key=key, ballot=ballot, accepted=self.accepted.get(key, NOTHING))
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
        """Inform a proposer that it was outbid, so that it can go higher (2.3)."""
        self.note("outbid", key=key, proposer=src)
        self.send(src, "outbid", key=key, ballot=self.promised[key])

    def wrote_promised(self, key: str, ballot: list[Json]) -> None:
        self.promised[key] = ballot

    def wrote_accepted(self, key: str, ballot: list[Json], value: Json) -> None:
        """Record an accepted proposal, which implies a promise for its ballot."""
        self.promised[key], self.accepted[key] = ballot, [ballot, value]
