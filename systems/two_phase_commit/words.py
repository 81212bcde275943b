"""What the messages of two-phase commit promise. The simulator checks each as it leaves (`systems/word.py`).

Only what safety needs is here. For example, a participant that only reads may vote without writing anything
(Mohan & Lindsay 1983, section 3), and no abort has to be on disk. A `disk` is a node that has replayed only
the synced records.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ..contract import Send
from ..word import Said, Word

if TYPE_CHECKING:
    from .coordinator import Coordinator
    from .participant import Participant


class OfTransactions(Word):
    """A word whose claims are the IDs of transactions."""

    def subject(self, claim: str) -> str:
        return claim


class DurableYes(OfTransactions):
    """A participant's yes is on disk until the transaction is decided (Gray & Lamport 2006, section 3)."""

    about = ("send prepare", "send vote", "send decision")

    def __init__(self) -> None:
        self.undecided_writers: dict[str, set[str | None]] = {}  # by transaction

    def claim(self, said: Said, node: Any) -> str | None:
        txn: str = said.fields["txn"]
        if said.label == "send prepare":
            if any(f != "r" for _, f, *_ in said.fields["actions"]):
                self.undecided_writers.setdefault(txn, set()).add(said.dest)
        elif said.label == "send vote" and said.fields["yes"]:
            return txn
        else:
            self.undecided_writers.pop(txn, None)
        return None

    def is_kept(self, claim: str, disk: Participant) -> bool:
        is_bound = disk.name in self.undecided_writers.get(claim, ())
        # A subclass may learn the outcome from its peers. Whether that is right is `atomic-commitment`.
        has_outcome = claim in disk.outcomes or disk.may_have_forgotten(claim)
        return not is_bound or claim in disk.prepared or has_outcome


class DurableCommit(OfTransactions):
    """A commit is on the coordinator's disk while a participant is in doubt (Mohan & Lindsay 1983, 3)."""

    about = ("send prepare", "send decision", "answer txn")

    def __init__(self) -> None:
        self.of_request: dict[tuple[str | None, int], str] = {}  # by client and `msg_id`

    def claim(self, said: Said, node: Coordinator) -> str | None:
        fields = said.fields
        if said.label == "send decision":
            return fields["txn"] if fields["outcome"] == "commit" else None
        if said.label == "answer txn":
            return self.of_request.pop((said.dest, fields["in_reply_to"]), None)
        voting = node.voting.get(fields["txn"])
        if voting is not None and any(f != "r" for f, *_ in voting.actions):
            self.of_request[voting.request[0], voting.request[1]] = fields["txn"]
        return None

    def is_kept(self, claim: str, disk: Coordinator) -> bool:
        if claim in disk.committed:
            return True
        in_doubt = (name for name in disk.of_role("participant") if self.would_lose_a_write(name, claim))
        return not any(self.is_told_to_abort(name, claim, disk) for name in in_doubt)

    def would_lose_a_write(self, participant: str, txn: str) -> bool:
        disk = self.disk_of(participant)
        share = disk.prepared.get(txn)
        return share is not None and any(disk.cells.get(cell) != new for cell, new in share.values.items())

    def is_told_to_abort(self, participant: str, txn: str, disk: Coordinator) -> bool:
        """Ask the coordinator itself, since a subclass may presume commit."""
        disk.effects = []
        disk.answer_in_doubt(participant, txn)
        return any(type(sent) is Send and sent.body.get("outcome") == "abort" for sent in disk.effects)


class CommittedByAll(Word):
    """The coordinator commits only with a yes of each participant (Gray & Lamport 2006, section 3)."""

    about = ("send prepare", "send vote", "send decision")
    lasts = False

    def __init__(self) -> None:
        self.awaited: dict[str, set[str]] = defaultdict(set)  # by transaction: who was asked, and owes a yes
        self.voted: set[tuple[str, str | None]] = set()

    def claim(self, said: Said, node: Any) -> str | None:
        txn: str = said.fields["txn"]
        if said.label == "send decision":
            return txn if said.fields["outcome"] == "commit" else None
        if said.label == "send prepare":
            self.awaited[txn].add(str(said.dest))
        elif said.fields["yes"]:
            self.voted.add((txn, said.node))
        return None

    def is_kept(self, claim: str, disk: Coordinator) -> bool:
        # A subclass may vote by another message.
        silent = [self.disk_of(name) for name in self.awaited[claim] if (claim, name) not in self.voted]
        return all(claim in each.prepared or each.outcomes.get(claim) == "commit" for each in silent)


WORDS = (DurableYes, DurableCommit, CommittedByAll)
