"""A participant of three-phase commit, which can finish a transaction without its coordinator."""

from .. import Json
from ..two_phase_commit.participant import Participant as TwoPhaseParticipant
from .site import Site


class Participant(Site, TwoPhaseParticipant):
    """Votes, gets ready to commit, and leads if all before it are gone."""

    def setup(self) -> None:
        super().setup()
        self.declined: set[str] = set()  # the transactions that it declared itself out of before any vote

    def stay_out(self, txn: str) -> None:
        """Log a promise to vote no on a transaction that this site has not prepared.

        The prepare request may still be on its way, while the other sites already decide without this one. A
        site that has not voted may abort by itself (Bernstein, Hadzilacos & Goodman 1987, section 7.4). It
        can't announce an abort here, because it may own no data of a transaction that commits.
        """
        if txn not in self.prepared and txn not in self.declined:
            self.persist("declined", txn=txn)

    def wrote_declined(self, txn: str) -> None:
        self.declined.add(txn)

    def on_prepare(self, src: str, txn: str, key: Json, actions: list[Json]) -> None:
        """Vote as in two-phase commit, but vote no on a transaction that this site has declined."""
        if txn in self.declined:
            self.refuse_to_prepare(src, txn)
        else:
            super().on_prepare(src, txn, key, actions)

    def when_vote(self, txn: str) -> None:
        """Vote yes, and start the termination timer."""
        if txn in self.prepared:
            self.send(
                self.of_role("coordinator"), "vote", txn=txn, yes=True, results=self.prepared[txn].results
            )
            self.timer("settle", txn, delay=self.settings["retry"])

    def on_move(self, src: str, txn: str, committable: bool) -> None:
        """Enter the state, pre-commit or not, that the leader of the termination protocol asks for.

        The sites that come before that leader in the fixed order count as crashed from now on.
        """
        if txn in self.prepared and txn not in self.recovering and src not in self.out.get(txn, ()):
            self.out.setdefault(txn, set()).update(self.sites[: self.sites.index(src)])
            if committable is not (txn in self.committable):
                self.persist("moved", txn=txn, committable=committable)
            self.send(src, "moved", txn=txn)
        else:
            self.on_ask(src, txn, out=False)

    def wrote_moved(self, txn: str, committable: bool) -> None:
        (self.committable.add if committable else self.committable.discard)(txn)

    def undecided(self) -> list[str]:
        return list(self.prepared)

    def outcome_of(self, txn: str) -> str | None:
        return self.outcomes.get(txn)

    def resolve(self, txn: str, outcome: str) -> None:
        self.persist("outcome", txn=txn, outcome=outcome)

    def on_done(self, src: str, txn: str) -> None:
        """Do nothing: only the coordinator counts acknowledgements."""
