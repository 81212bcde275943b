"""The invariants of Paxos, which the simulator checks as each message leaves (`systems/invariant.py`).

Only what safety needs is here. For example, a proposer may send `prepare` before its ballot is on disk, and
may skip phase 1 with the lowest ballot. A `disk` is a node that has replayed only the synced records. An
instance is one decision: a key here, and a slot in Multi-Paxos, which changes only `Instances`.

No rule asks for a majority. Paxos needs only that each quorum of phase 1 shares an acceptor with each quorum
of phase 2 (Howard, Malkhi and Spiegelman 2016). The rules learn the quorums from the run. They count every
acceptor that has promised or accepted by then, so they may see a quorum as larger than it was, but never as
smaller.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ..invariant import Invariant, OfQuorums, Outgoing, named
from ..json_text import encode

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from ..contract import Json

Ballot = tuple["Json", ...]
Quorum = frozenset[str]
LOWEST_ROUND = 1


class Statement(NamedTuple):
    """The instance (a key or a slot), the ballot and the value that a message is about.

    A promise of Multi-Paxos covers all slots, so its `instance` is None.
    """

    instance: Json
    ballot: Ballot
    value: Json = None


class Preparation(NamedTuple):
    """The first proposal under a ballot, which implies that phase 1 is complete."""

    instance: Json
    ballot: Ballot


class Choice(NamedTuple):
    """A learner's report that a value is chosen, which implies that phase 2 is complete."""

    instance: Json
    value: Json


def told(ballot: Ballot) -> str:
    """Format a ballot for the explanation of a violation, in the JSON form that the messages use."""
    return f"ballot {encode(list(ballot))}" if ballot else "no ballot"


class Instances(Invariant):
    """How the invariants read the messages and the disks of Paxos."""

    hears_each_copy = False

    def statement(self, fields: Mapping[str, Json]) -> Statement:
        return Statement(fields["key"], tuple(fields.get("ballot", ())), fields.get("value"))

    def promise_for(self, instance: Json) -> Json:
        """Return the `instance` field of the promises that cover an instance. Multi-Paxos has None there."""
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

    def claim(self, said: Outgoing, node: Any) -> Statement:
        return self.statement(said.fields)

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        return self.promised(disk, claim.instance) >= claim.ballot

    def explain(self, claim: Statement, disk: Any) -> str:
        return f"It promised {told(claim.ballot)}, with {told(self.promised(disk, claim.instance))} on disk."


class DurableAcceptance(Instances):
    """An acceptance is on disk before it is sent, and only a higher one replaces it (Lamport 2001, 2.5)."""

    about = "send accepted"

    def claim(self, said: Outgoing, node: Any) -> Statement:
        return self.statement(said.fields)

    def is_kept(self, claim: Statement, disk: Any) -> bool:
        is_on_disk = self.accepted(disk, claim.instance) >= claim.ballot
        return is_on_disk or self.knows_the_choice(disk, claim.instance)

    def explain(self, claim: Statement, disk: Any) -> str:
        on_disk = told(self.accepted(disk, claim.instance))
        return f"It reported that it accepted {told(claim.ballot)}, but its disk has accepted {on_disk}."


class Ballots(Instances, OfQuorums):
    """Remembers the proposals, who has accepted each, and the quorums with which values were chosen."""

    lasts = False

    def __init__(self) -> None:
        self.proposals: dict[Json, dict[Ballot, Json]] = defaultdict(dict)  # by instance: the values
        self.acceptances: dict[tuple[Json, Ballot], set[str]] = defaultdict(set)
        self.learnt: set[Json] = set()
        self.second_quorums: list[Quorum] = []

    def choice(self, instance: Json, value: Json) -> Choice | None:
        """Return a learner's report of a chosen value as a `Choice`, or None if it needs no check.

        It needs none if another learner has reported the instance, or if a known quorum has accepted the
        value.
        """
        if instance in self.learnt:  # that all learn the same is the property `consensus`
            return None
        self.learnt.add(instance)
        choice = Choice(instance, value)
        senders = [self.acceptances[instance, ballot] for ballot in self.ballots_of(choice)]
        return choice if senders and not any(map(self.has_second_quorum, senders)) else None

    def ballots_of(self, choice: Choice) -> list[Ballot]:
        proposals = self.proposals[choice.instance]
        # A subclass may propose by other messages, or name its values in another way.
        return [ballot for ballot, value in proposals.items() if value == choice.value] or list(proposals)

    def acceptors_of(self, choice: Choice, disk: Any) -> list[Quorum]:
        """Return the acceptors that have accepted a value, for each ballot under which it was proposed."""
        return [
            Quorum(name for name in self.acceptors(disk) if self.has_accepted(name, choice.instance, ballot))
            for ballot in self.ballots_of(choice)
        ]

    def has_accepted(self, acceptor: str, instance: Json, ballot: Ballot) -> bool:
        if acceptor in self.acceptances[instance, ballot]:
            return True
        return self.accepted(self.disk_of(acceptor), instance) == ballot

    def has_second_quorum(self, acceptors: set[str]) -> bool:
        return any(quorum <= acceptors for quorum in self.second_quorums)

    def add_second_quorum(self, candidates: Sequence[Quorum]) -> None:
        """Remember the union of some sets of acceptors as a quorum of phase 2.

        Each set belongs to one ballot, and any of them may be the one that the learner counted.
        """
        if (quorum := Quorum().union(*candidates)) not in self.second_quorums:
            self.second_quorums.append(quorum)


class QuorumsIntersect(Ballots):
    """Each quorum of phase 1 shares an acceptor with each quorum of phase 2 (Howard et al. 2016)."""

    about = ("send promise", "send accept", "send accepted", "note chosen")

    def __init__(self) -> None:
        super().__init__()
        self.promisers: dict[Preparation, set[str]] = defaultdict(set)
        self.prepared: set[Preparation] = set()
        self.first_quorums: list[Quorum] = []

    def claim(self, said: Outgoing, node: Any) -> Preparation | Choice | None:
        instance, ballot, value = self.statement(said.fields)
        if said.label == "send accepted":
            self.acceptances[instance, ballot].add(said.node)
            return None
        if said.label == "note chosen":
            return self.choice(instance, value)
        preparation = Preparation(self.promise_for(instance), ballot)
        if said.label == "send promise":
            self.promisers[preparation].add(said.node)
            return None
        self.proposals[instance].setdefault(ballot, value)
        if preparation in self.prepared or ballot[0] <= LOWEST_ROUND:
            return None
        self.prepared.add(preparation)
        return preparation

    def is_kept(self, claim: Preparation | Choice, disk: Any) -> bool:
        if isinstance(claim, Preparation):
            promisers = self.promisers_of(claim, disk)
            is_quorum = meets_all(promisers, self.second_quorums)
            if is_quorum and promisers not in self.first_quorums:
                self.first_quorums.append(promisers)
            return is_quorum
        candidates = [
            found for found in self.acceptors_of(claim, disk) if meets_all(found, self.first_quorums)
        ]
        if candidates:
            self.add_second_quorum(candidates)
        return bool(candidates)

    def explain(self, claim: Preparation | Choice, disk: Any) -> str:
        if isinstance(claim, Preparation):
            counted = self.promisers_of(claim, disk)
            own = f"Its {told(claim.ballot)} had the promise of {named(counted)}."
            others = [quorum for quorum in self.second_quorums if quorum.isdisjoint(counted)]
            other = "a value was chosen with the acceptance of"
        else:
            counted = max(self.acceptors_of(claim, disk), key=len)
            own = f"Under no single ballot did more than {named(counted)} accept that value."
            others = [quorum for quorum in self.first_quorums if quorum.isdisjoint(counted)]
            other = "a proposer went ahead with the promise of"
        if not counted:
            return own if isinstance(claim, Preparation) else "No acceptor had accepted that value."
        return f"{own} Earlier, {other} only {named(others[0])}, and the two share no acceptor."

    def promisers_of(self, preparation: Preparation, disk: Any) -> Quorum:
        instance, ballot = preparation
        # A node need not send itself a message, so a promise on a disk counts too.
        return Quorum(
            name
            for name in self.acceptors(disk)
            if name in self.promisers[preparation] or self.promised(self.disk_of(name), instance) >= ballot
        )


def meets_all(acceptors: Quorum, quorums: Iterable[Quorum]) -> bool:
    return bool(acceptors) and not any(map(acceptors.isdisjoint, quorums))


class SafeProposal(Ballots):
    """A value is proposed only if no other can be chosen under a lower ballot (Lamport 2001, 2.2, P2c).

    It is broken by the second of two such proposals, or by an acceptance that goes against a promise.
    """

    about = ("send accept", "send accepted", "note chosen")

    def claim(self, said: Outgoing, node: Any) -> Statement | Choice | None:
        statement = instance, ballot, value = self.statement(said.fields)
        if said.label == "note chosen":
            return self.choice(instance, value)
        proposals = self.proposals[instance]
        if said.label == "send accepted":
            self.acceptances[instance, ballot].add(said.node)
            return statement if len(proposals) > 1 and ballot < max(proposals) else None
        if ballot in proposals:
            return None
        proposals[ballot] = value
        return statement if len(proposals) > 1 else None

    def is_kept(self, claim: Statement | Choice, disk: Any) -> bool:
        if isinstance(claim, Choice):  # this only learns a quorum. `QuorumsIntersect` checks it
            if candidates := [found for found in self.acceptors_of(claim, disk) if found]:
                self.add_second_quorum(candidates)
            return True
        return self.rival_ballot(claim.instance, disk) is None

    def explain(self, claim: Statement, disk: Any) -> str:
        lower = self.rival_ballot(claim.instance, disk) or ()
        willing = named(self.willing(claim.instance, lower, disk))
        value = encode(self.proposals[claim.instance][lower])
        return (
            f"A higher ballot proposes another value than {value} of {told(lower)}, which {willing} have "
            "accepted or would still accept."
        )

    def rival_ballot(self, instance: Json, disk: Any) -> Ballot | None:
        """Return a ballot whose value can still be chosen, though a higher ballot proposed another value.

        That would break safety. Returns None if there is no such ballot.
        """
        proposals = self.proposals[instance]
        for lower, value in proposals.items():
            if any(higher > lower and other != value for higher, other in proposals.items()):
                willing = self.willing(instance, lower, disk)
                if len(willing) == len(self.acceptors(disk)) or self.has_second_quorum(willing):
                    return lower
        return None

    def willing(self, instance: Json, ballot: Ballot, disk: Any) -> set[str]:
        return {
            name
            for name in self.acceptors(disk)
            if self.has_accepted(name, instance, ballot) or self.would_accept(name, instance, ballot)
        }

    def would_accept(self, acceptor: str, instance: Json, ballot: Ballot) -> bool:
        disk = self.disk_of(acceptor)
        return self.promised(disk, instance) <= ballot and not self.knows_the_choice(disk, instance)


INVARIANTS = (DurablePromise, DurableAcceptance, QuorumsIntersect, SafeProposal)
