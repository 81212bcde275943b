"""The coordinator of two-phase commit with presumed abort (Mohan & Lindsay 1983, section 3).

A transaction is a list of actions on *cells*, each of which one participant owns. The coordinator asks every
owner to prepare its share. If all vote yes in time it writes a commit record, and that record is the
decision. Aborts are not logged: a transaction without a commit record is reported as aborted. A commit record
is needed until all participants have acknowledged.

`serve_TYPE` handles a client's request, `on_TYPE` a peer's message and `when_NAME` a timer. `persist("TYPE")`
writes a record and calls `wrote_TYPE`. A restart calls that again for each record, and so resumes the open
commits. Messages and answers wait until all earlier records are durable.
"""

from typing import NamedTuple

from .. import ABORT, Json, Node, Request
from .invariants import INVARIANTS


class Voting(NamedTuple):
    """A transaction whose votes are being collected."""

    request: Request
    actions: list[Json]
    """The transaction's steps as [f, cell, argument]. A yes vote replaces the arguments by the results."""
    yes_voters: list[str]


class Coordinator(Node):
    """Decides transactions."""

    checked_invariants = INVARIANTS

    def setup(self) -> None:
        self.voting: dict[str, Voting] = {}
        self.committed: dict[str, list[str]] = {}  # the participants that have not acknowledged

    # Phase 1: can everyone commit?

    def serve_txn(self, request: Request, key: Json, value: list[tuple[str, str, Json]]) -> None:
        """Ask every owner of a cell to prepare its share of the actions."""
        # `value` has the actions, and `key` names the set of cells on which they act.
        txn = self.new_id()
        self.voting[txn] = Voting(request, actions=value, yes_voters=[])
        for participant in self.owners(value):
            share = [
                [position, *action]
                for position, action in enumerate(value)
                if self.owners([action]) == [participant]
            ]
            self.send(participant, "prepare", txn=txn, key=key, actions=share)
        self.timer("votes_overdue", txn, delay=self.settings["vote_timeout"])

    def owners(self, actions: list[Json]) -> list[str]:
        """Return the participants that own these actions' cells, by the last letter of each cell's name."""
        participants = self.of_role("participant")
        return sorted({participants[ord(cell[-1:] or "0") % len(participants)] for _, cell, _ in actions})

    def on_vote(self, src: str, txn: str, yes: bool, results: list[Json]) -> None:
        """Count a vote. A vote for a decided transaction is a query for its outcome."""
        if txn not in self.voting:
            self.answer_in_doubt(src, txn)
            return
        if not yes:
            self.abort(txn)
            return
        voting = self.voting[txn]
        for position, result in results:
            f, cell, _argument = voting.actions[position]
            voting.actions[position] = [f, cell, result]
        if src not in voting.yes_voters:
            voting.yes_voters.append(src)
        all_voted_yes = sorted(voting.yes_voters) == self.owners(voting.actions)
        if all_voted_yes:
            self.commit(txn)

    def when_votes_overdue(self, txn: str) -> None:
        """Abort an undecided transaction, so that a participant that is down blocks no others."""
        if txn in self.voting:
            self.abort(txn)

    # Phase 2: tell everyone.

    def commit(self, txn: str) -> None:
        """Persist the decision before sending it."""
        voting = self.voting.pop(txn)
        self.persist("commit", txn=txn, request=voting.request, actions=voting.actions)

    def wrote_commit(self, txn: str, request: Request, actions: list[Json]) -> None:
        """Answer the client, and tell the participants until all have acknowledged."""
        self.committed[txn] = self.owners(actions)
        self.note("decided", txn=txn, outcome="commit", yes=self.owners(actions), of=self.owners(actions))
        self.answer(request, value=actions)
        self.timer("tell", txn, delay=0)

    def when_tell(self, txn: str) -> None:
        """Resend a commit to the participants that have not acknowledged it."""
        if txn in self.committed:
            self.send(self.committed[txn], "decision", txn=txn, outcome="commit")
            self.timer("tell", txn, delay=self.settings["retry"])

    def on_done(self, src: str, txn: str) -> None:
        """Forget a commit that every participant has on disk."""
        if src in self.committed.get(txn, []):
            self.committed[txn].remove(src)
            if not self.committed[txn]:
                self.persist("end", txn=txn)

    def wrote_end(self, txn: str) -> None:
        del self.committed[txn]

    def abort(self, txn: str) -> None:
        """Send the abort once, and log nothing: abort is presumed."""
        voting = self.voting.pop(txn)
        participants = self.owners(voting.actions)
        self.note("decided", txn=txn, outcome="abort", yes=sorted(voting.yes_voters), of=participants)
        self.send(participants, "decision", txn=txn, outcome="abort")
        self.refuse(voting.request, ABORT, "a participant could not prepare in time")

    def answer_in_doubt(self, participant: str, txn: str) -> None:
        """Tell a participant the outcome that it missed: abort, unless there is a commit record."""
        outcome = "commit" if txn in self.committed else "abort"
        self.send(participant, "decision", txn=txn, outcome=outcome)

    # Compaction.

    def compact_state(self) -> list[tuple[str, dict[str, Json]]]:
        """Keep only the commits that some participant has yet to acknowledge (section 3)."""
        return [("snapshot", {"committed": self.committed})]

    def wrote_snapshot(self, committed: dict[str, list[str]]) -> None:
        """Restore the commits that are not fully acknowledged, and resume sending them to participants."""
        self.committed = committed
        for txn in committed:
            self.timer("tell", txn, delay=0)
