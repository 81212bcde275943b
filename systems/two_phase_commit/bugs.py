"""Seeded bugs of two-phase commit: each removes one rule by overriding one method.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from ..contract import Body, Json, Received
from ..system import SeededBugs
from .coordinator import Coordinator
from .participant import Participant

BUGS = SeededBugs({"coordinator": Coordinator, "participant": Participant}, time_limit=8)


@BUGS.seed("T1", "ATOM LIN", "Gray & Lamport 2006, section 3")
class DecisionNotLogged(Coordinator):
    """The decision to commit is sent before it is logged.

    The decision goes out before it is written down. After a crash the others are told to abort.
    """

    def commit(self, txn: str) -> None:
        """Tell the participants to commit before that decision is logged.

        The correct rule: a transaction is committed only once its commit record is on disk.
        """
        participants = self.owners(self.voting[txn].actions)
        self.send(participants, "decision", after=None, txn=txn, outcome="commit")
        super().commit(txn)


@BUGS.seed("T2", "ATOM LIN", "Gray & Lamport 2006, section 3")
class PrepareInMemory(Participant):
    """A participant votes yes without logging its prepared state.

    A participant votes yes and writes nothing down. A crash makes it forget what it promised.
    """

    def prepare(self, txn: str, values: dict[str, Json], results: list[Json]) -> None:
        """Keep a transaction's prepared state only in memory, and vote yes anyway.

        The correct rule: the prepared state is on disk before the vote.
        """
        self.wrote_prepared(txn, values, results)


@BUGS.seed("T3", "ATOM LIN", "Gray & Lamport 2006, section 3")
class AbortAfterYes(Participant):
    """A participant that voted yes aborts by itself when it hears nothing."""

    def when_vote(self, txn: str) -> None:
        """Repeat the yes vote a few times, and abort alone if no outcome has come by then.

        The correct rule: a participant may not abort by itself after voting yes.
        """
        asked = self.asked[txn] = self.asked.get(txn, 0) + 1
        if asked > VOTES_BEFORE_ABORT and txn in self.prepared:
            self.persist("outcome", txn=txn, outcome="abort")
        super().when_vote(txn)

    def setup(self) -> None:
        super().setup()
        self.asked: dict[str, int] = {}


VOTES_BEFORE_ABORT = 3
"""How often a participant with the seeded bug T3 votes yes before it aborts by itself."""


# On real processes, something outside the test may have kept the system from answering.
@BUGS.seed("T5", "LIVE", "atomix issue 360", time_limit=12, on="sim")
class NoRecovery(Coordinator):
    """Transactions in doubt are never resolved, so their cells stay locked."""

    def answer_in_doubt(self, participant: str, txn: str) -> None:
        """Ignore a participant that asks for the outcome of a transaction.

        The correct rule: it is told the outcome, which is "abort" if there is no commit record.
        """


@BUGS.seed("X1", "ATOM LIN CRASH", "CWE-346 (origin validation error)", time_limit=4)
class TrustsAnyPeer(Participant):
    """A participant accepts coordinator messages from clients."""

    def receive_request(self, client: str, body: Body) -> None:
        """Handle a client's message as if the coordinator had sent it.

        The correct rule: a client's message is always treated as a request.
        """
        self.step(Received(self.of_role("coordinator")[0], body), self.clock)
