"""The coordinator of three-phase commit, which adds a phase between the last yes vote and the commit."""

from .. import ABORT, Json, Request
from ..two_phase_commit.coordinator import Coordinator as TwoPhaseCoordinator
from .site import Site


class Coordinator(Site, TwoPhaseCoordinator):
    """Collects votes, and then leads the transaction to its end, as any participant could."""

    def setup(self) -> None:
        super().setup()
        self.voted_for: dict[str, tuple[Request, list[Json]]] = {}  # all said yes, and nothing is decided

    def commit(self, txn: str) -> None:
        """Persist that all voted yes, then start the extra phase."""
        request, actions, _ = self.voting.pop(txn)
        self.out[txn] = set(self.others).difference(self.owners(actions))
        self.persist("yes", txn=txn, request=request, actions=actions)
        self.lead(txn)

    def wrote_yes(self, txn: str, request: Request, actions: list[Json]) -> None:
        """Apply the log record that all participants voted yes, and enter the pre-commit state."""
        self.voted_for[txn] = request, actions
        self.committable.add(txn)
        self.timer("settle", txn, delay=self.settings["retry"])

    def undecided(self) -> list[str]:
        """Return the transactions that are collecting votes, or have all votes but no decision."""
        return [*self.voting, *self.voted_for]

    def outcome_of(self, txn: str) -> str | None:
        """Return "commit" or "abort" for a transaction, or None while it is undecided.

        An unknown transaction is presumed to be aborted, since no site can have reached pre-commit in it.
        """
        if txn in self.undecided():
            return None
        return "commit" if txn in self.committed else "abort"

    def answer_in_doubt(self, participant: str, txn: str) -> None:
        """Tell a participant the outcome, if there is one yet."""
        self.on_ask(participant, txn, out=False)

    def on_decision(self, src: str, txn: str, outcome: str) -> None:
        """Learn after a crash what the participants decided without their coordinator."""
        if txn in self.voted_for:
            self.resolve(txn, outcome)

    def resolve(self, txn: str, outcome: str) -> None:
        """Persist a decision before sending it."""
        request, actions = self.voted_for[txn]
        self.persist(outcome, txn=txn, request=request, actions=actions)

    def wrote_commit(self, txn: str, request: Request, actions: list[Json]) -> None:
        del self.voted_for[txn]
        super().wrote_commit(txn, request, actions)

    def wrote_abort(self, txn: str, request: Request, actions: list[Json]) -> None:
        """Tell the client that it may try again."""
        del self.voted_for[txn]
        self.note("decided", txn=txn, outcome="abort")
        self.refuse(request, ABORT, "the coordinator crashed, and the participants aborted")
