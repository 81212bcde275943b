"""What the messages of Paxos promise. The simulator checks each as it leaves (`systems/word.py`).

Only what safety needs is here. For example, a proposer may send `prepare` before its ballot is on disk, and
may skip phase 1 with the lowest ballot. A `disk` is a node that has replayed only the synced records. An
*instance* is one decision: a key here, and a slot in Multi-Paxos, which changes only `Instances`. A subclass
with other quorums than majorities leaves the last three out of its `kept_words`.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ..topology import is_majority
from ..word import Said, Word

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ..contract import Json

Ballot = tuple["Json", ...]
LOWEST_ROUND = 1


class Statement(NamedTuple):
    """What a message says of an instance. A promise of Multi-Paxos is for all, and has None."""

    instance: Json
    ballot: Ballot
    value: Json = None


class Instances(Word):
    """How the words read the messages and the disks of Paxos."""

    hears_each_copy = False

    def statement(self, fields: Mapping[str, Json]) -> Statement:
        return Statement(fields["key"], tuple(fields.get("ballot", ())), fields.get("value"))

    def promise_for(self, instance: Json) -> Json:
        """Return the instance that the promises for this one name."""
        return instance

    def acceptors(self, node: Any) -> Sequence[str]:
        return tuple(node.of_role("acceptor"))

    def promised(self, disk: Any, instance: Json) -> Ballot:
        return tuple(disk.promised.get(instance, ()))

    def accepted(self, disk: Any, instance: Json) -> Ballot:
        return tuple(disk.accepted[instance][0]) if instance in disk.accepted else ()

    def knows_the_choice(self, disk: Any, instance: Json) -> bool:
        """Return whether an acceptor has the chosen value, and so need not keep what it has accepted."""
        return False

    def subject(self, claim: Statement) -> Hashable:
        return claim.instance  # type: ignore[no-any-return]  # a key or a slot


class DurablePromise(Instances):
    """A promise is on disk before it is sent, and stays there (Lamport 2001, 2.2 and 2.5)."""

    about = "send promise"

    def claim(self, said: Said, node: Any) -> Statement:
        return self.statement(said.fields)

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        return self.promised(disk, claim.instance) >= claim.ballot


class DurableAcceptance(Instances):
    """An acceptance is on disk before it is sent, and only a higher one replaces it (Lamport 2001, 2.5)."""

    about = "send accepted"

    def claim(self, said: Said, node: Any) -> Statement:
        return self.statement(said.fields)

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        is_on_disk = self.accepted(disk, claim.instance) >= claim.ballot
        return is_on_disk or self.knows_the_choice(disk, claim.instance)


class PreparedByMajority(Instances):
    """A proposer asks to accept only with the promises of a majority (Lamport 2001, 2.2, phase 2a)."""

    about = ("send promise", "send accept")
    lasts = False

    def __init__(self) -> None:
        self.promisers: dict[tuple[Json, Ballot], set[str]] = defaultdict(set)
        self.used: set[tuple[Json, Ballot]] = set()

    def claim(self, said: Said, node: Any) -> tuple[Json, Ballot] | None:
        instance, ballot, _ = self.statement(said.fields)
        preparation = self.promise_for(instance), ballot
        if said.label == "send promise":
            self.promisers[preparation].add(said.node)
        elif preparation not in self.used and ballot[0] > LOWEST_ROUND:
            self.used.add(preparation)
            return preparation
        return None

    def is_kept(self, claim: tuple[Json, Ballot], disk: Any) -> bool:
        instance, ballot = claim
        acceptors = self.acceptors(disk)
        # A node need not send itself a message, so a promise on a disk counts too.
        promisers = [
            name
            for name in acceptors
            if name in self.promisers[claim] or self.promised(self.disk_of(name), instance) >= ballot
        ]
        return is_majority(promisers, acceptors)


class Ballots(Instances):
    """Remembers the proposals, and who has accepted each."""

    lasts = False

    def __init__(self) -> None:
        self.proposals: dict[Json, dict[Ballot, Json]] = defaultdict(dict)  # by instance: the values
        self.acceptances: dict[tuple[Json, Ballot], set[str]] = defaultdict(set)

    def has_accepted(self, acceptor: str, instance: Json, ballot: Ballot) -> bool:
        if acceptor in self.acceptances[instance, ballot]:
            return True
        return self.accepted(self.disk_of(acceptor), instance) == ballot


class SafeProposal(Ballots):
    """A value is proposed only if no other can be chosen under a lower ballot (Lamport 2001, 2.2, P2c).

    It is broken by the second of two such proposals, or by an acceptance that goes against a promise.
    """

    about = ("send accept", "send accepted")

    def claim(self, said: Said, node: Any) -> Statement | None:
        statement = instance, ballot, value = self.statement(said.fields)
        proposals = self.proposals[instance]
        if said.label == "send accepted":
            self.acceptances[instance, ballot].add(said.node)
            return statement if len(proposals) > 1 and ballot < max(proposals) else None
        if ballot in proposals:
            return None
        proposals[ballot] = value
        return statement if len(proposals) > 1 else None

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        proposals = self.proposals[claim.instance]
        return not any(
            self.can_be_chosen(claim.instance, lower, self.acceptors(disk))
            for lower, value in proposals.items()
            if any(higher > lower and other != value for higher, other in proposals.items())
        )

    def can_be_chosen(self, instance: Json, ballot: Ballot, acceptors: Sequence[str]) -> bool:
        willing = [
            name
            for name in acceptors
            if self.has_accepted(name, instance, ballot) or self.would_accept(name, instance, ballot)
        ]
        return is_majority(willing, acceptors)

    def would_accept(self, acceptor: str, instance: Json, ballot: Ballot) -> bool:
        disk = self.disk_of(acceptor)
        return self.promised(disk, instance) <= ballot and not self.knows_the_choice(disk, instance)


class ChosenByMajority(Ballots):
    """A value is chosen only when a majority has accepted it under one ballot (Lamport 2001, 2.3)."""

    about = ("send accept", "send accepted", "note chosen")

    def __init__(self) -> None:
        super().__init__()
        self.learnt: set[Json] = set()

    def claim(self, said: Said, node: Any) -> Statement | None:
        statement = instance, ballot, value = self.statement(said.fields)
        if instance in self.learnt:  # that all learn the same is the property `consensus`
            return None
        if said.label == "send accept":
            self.proposals[instance].setdefault(ballot, value)
        elif said.label == "send accepted":
            self.acceptances[instance, ballot].add(said.node)
        else:
            self.learnt.add(instance)
            return statement
        return None

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        instance = claim.instance
        acceptors = self.acceptors(disk)
        proposals = self.proposals[instance]
        # A subclass may propose by other messages, or name its values in another way.
        ballots = [ballot for ballot, value in proposals.items() if value == claim.value] or list(proposals)
        return not ballots or any(self.is_chosen(instance, ballot, acceptors) for ballot in reversed(ballots))

    def is_chosen(self, instance: Json, ballot: Ballot, acceptors: Sequence[str]) -> bool:
        if is_majority(self.acceptances[instance, ballot], acceptors):  # which spares a look at the disks
            return True
        return is_majority(
            [name for name in acceptors if self.has_accepted(name, instance, ballot)], acceptors
        )


WORDS = (DurablePromise, DurableAcceptance, PreparedByMajority, SafeProposal, ChosenByMajority)
