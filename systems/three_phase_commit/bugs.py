"""Seeded bugs of three-phase commit, and the faithful protocol under a fault that it was not made for."""

from ..system import Bug, SeededBugs
from .participant import Participant

BUGS = SeededBugs({"participant": Participant})
BUGS.append(
    Bug(
        name="faithful",
        number="T6",
        summary="the unmodified protocol: under a partition each side decides for itself",
        source="Skeen 1981, section 2: the network never fails",
        verdicts=("ATOM",),
        plan="faithful.json",
        options={"time_limit": 5, "rate": 60},
    )
)


@BUGS.seed("T7", "ATOM LIN", "Bernstein, Hadzilacos & Goodman 1987, section 7.5", time_limit=6)
class TimeoutTransitions(Participant):
    """Participants that lose the coordinator each decide from their own state.

    A participant that loses the coordinator decides alone, and commits if it is committable.
    """

    def up(self, txn: str) -> list[str]:
        """Leave out the other participants, so that each decides alone once the coordinator is gone.

        The correct rule: a leader first moves all other sites into its own state.
        """
        return [each for each in super().up(txn) if each in (self.sites[0], self.name)]


# Three rounds, since the transaction that is hit has to span participants.
@BUGS.seed(
    "T8",
    "ATOM LIN",
    "Bernstein, Hadzilacos & Goodman 1987, section 7.5",
    time_limit=20,
    rate=60,
    settings={"patience": 1.2},
)
class RejoinAfterCrash(Participant):
    """A participant that crashed takes part in decisions that it has missed."""

    def started(self) -> None:
        """After a restart, take part again in deciding the transactions that were still open.

        The correct rule: a restarted site only asks for the outcome, since the others may have decided.
        """
        super().started()
        self.recovering = []


@BUGS.seed(
    "T9",
    "ATOM LIN",
    "splitbrain 0.9.0",
    time_limit=8,
    on="sim",
    nodes="participant=2",
    concurrency=1,
    rate=30,
    settings={"retry": 0.02},
)
class JoinsAfterOut(Participant):
    """A participant says that it has no part in a transaction, and votes yes when its prepare arrives."""

    def stay_out(self, txn: str) -> None:
        """Do nothing, so that this site may still vote yes after saying that it takes no part.

        The correct rule: a site that has declared itself out of a transaction votes no.
        """
