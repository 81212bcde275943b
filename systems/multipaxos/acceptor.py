"""The acceptor role of a server (Lamport 2001, sections 2.2 and 3). One promise covers all slots.

Its state is persistent. A ballot is [round, server], so no two servers share one.

A slot is a position in the replicated log. `on_TYPE` handles a message. `persist("TYPE")` writes a record
and calls `wrote_TYPE`, which a restart calls again. Messages wait until all earlier records are durable.
"""

from typing import NamedTuple

from .. import Json, Node

Ballot = list[Json]


class Proposal(NamedTuple):
    """A command, and the ballot under which it was proposed."""

    ballot: Ballot
    command: Json


class Acceptor(Node):
    """Answers the prepare and accept requests of proposers."""

    def setup(self) -> None:
        super().setup()
        self.promised: Ballot = [0, ""]
        self.accepted: dict[int, Proposal] = {}  # slot -> the accepted proposal with the highest ballot

    def on_prepare(self, src: str, ballot: list[Json], first: int) -> None:
        """Promise to accept nothing below this ballot, and tell what was accepted from `first` on (1b)."""
        if ballot <= self.promised:
            self.send(src, "outbid", ballot=self.promised)
            return
        self.persist("promised", ballot=ballot)
        accepted = [[slot, *self.accepted[slot]] for slot in sorted(self.accepted) if slot >= first]
        self.send(src, "promise", ballot=ballot, accepted=accepted)

    def on_accept(self, src: str, ballot: list[Json], slot: int, command: Json) -> None:
        """Accept a command for a slot, unless a higher ballot was promised (phase 2b)."""
        if ballot < self.promised:
            self.send(src, "outbid", ballot=self.promised)
            return
        if self.accepted.get(slot) != (ballot, command):  # not a duplicate
            self.persist("accepted", ballot=ballot, slot=slot, command=command)
        self.send(src, "accepted", ballot=ballot, slot=slot)

    def wrote_promised(self, ballot: list[Json]) -> None:
        self.promised = ballot

    def wrote_accepted(self, ballot: list[Json], slot: int, command: Json) -> None:
        """Record an accepted command, which implies a promise for its ballot."""
        self.promised = ballot
        self.accepted[slot] = Proposal(ballot, command)
