"""The termination protocol of three-phase commit, shared by the coordinator and the participants.

In two-phase commit a participant that voted yes can't know whether the others were told to commit.
Three-phase commit adds a state between that vote and the commit, committable, and no site commits before
all are in it (Skeen 1981). A site can then decide from its own state: the leader moves all others into its
state, and then commits if that is committable and aborts otherwise.

The leader is the first site that is up, in a fixed order that begins with the coordinator. Heartbeats show
which sites are up. A restarted site may have missed the decision, so it declares itself out and only asks for
the outcome. This is safe only if every silent site has crashed. The two sides of a partition each assume that
the other is dead, and decide separately.
"""

from .. import Heartbeats, Node


class Site(Node):
    """Takes part in transactions, and may have to end one."""

    def setup(self) -> None:
        super().setup()
        self.committable: set[str] = set()
        self.recovering: list[str] = []  # transactions that were undecided at this restart
        self.out: dict[str, set[str]] = {}  # the sites excluded from deciding each transaction
        self.moved: dict[str, set[str]] = {}  # the sites that have adopted this site's state

    def started(self) -> None:
        """Start the heartbeats, assuming at first that all other sites are alive.

        This site takes no part in deciding the transactions that were undecided before its restart.
        """
        self.sites = self.of_role("coordinator") + self.of_role("participant")
        self.others = [each for each in self.sites if each != self.name]
        self.recovering = self.undecided()
        self.heartbeats = Heartbeats(self.settings["patience"])
        for each in self.others:
            self.heartbeats.hear(each, self.now)
        self.timer("beat", delay=0)

    def when_beat(self) -> None:
        self.send(self.others, "beat", after=None)
        self.timer("beat", delay=self.settings["heartbeat"])

    def on_beat(self, src: str) -> None:
        self.heartbeats.hear(src, self.now)

    # Implemented by each role.

    def undecided(self) -> list[str]:
        """Return the transactions for which this site awaits a decision."""
        raise NotImplementedError

    def outcome_of(self, txn: str) -> str | None:
        """Return a transaction's outcome, if this site knows it."""
        raise NotImplementedError

    def resolve(self, txn: str, outcome: str) -> None:
        """Persist and apply a new decision."""
        raise NotImplementedError

    # Leading.

    def up(self, txn: str) -> list[str]:
        """Return the sites that take part in deciding a transaction, the leader first."""
        alive = [self.name, *self.heartbeats.alive(self.now)]
        return [each for each in self.sites if each in alive and each not in self.out.get(txn, ())]

    def when_settle(self, txn: str) -> None:
        """Lead a transaction or ask its leader for the outcome. After a crash, ask all sites."""
        if txn in self.undecided():
            if txn in self.recovering:
                self.send(self.others, "ask", txn=txn, out=True)
            elif self.up(txn)[0] == self.name:
                self.lead(txn)
            else:
                self.send(self.up(txn)[0], "ask", txn=txn, out=False)
            self.timer("settle", txn, delay=self.settings["retry"])

    def lead(self, txn: str) -> None:
        """Lead the termination protocol: bring all other sites into this site's state, and then decide.

        The decision is to commit if that state is pre-commit (`committable`), and otherwise to abort.
        """
        if self.missing(txn):
            self.send(self.missing(txn), "move", txn=txn, committable=txn in self.committable)
        else:
            self.resolve(txn, "commit" if txn in self.committable else "abort")

    def missing(self, txn: str) -> list[str]:
        """Return the sites that have not yet adopted this site's state."""
        return [each for each in self.up(txn)[1:] if each not in self.moved.get(txn, ())]

    def on_moved(self, src: str, txn: str) -> None:
        self.moved.setdefault(txn, set()).add(src)
        if txn in self.undecided() and txn not in self.recovering and not self.missing(txn):
            self.lead(txn)

    # Answering.

    def on_ask(self, src: str, txn: str, out: bool) -> None:
        """Answer a site that asks for a transaction's outcome.

        If the outcome is unknown here, say so only if this site takes no part in the decision. While it is
        still deciding, it doesn't answer.
        """
        if out:
            self.out.setdefault(txn, set()).add(src)
        outcome = self.outcome_of(txn)
        if outcome:
            self.send(src, "decision", txn=txn, outcome=outcome)
        elif txn in self.recovering or txn not in self.undecided():
            self.stay_out(txn)
            self.send(src, "out", txn=txn)

    def stay_out(self, txn: str) -> None:
        """Make sure that this site never takes part in deciding a transaction.

        By default this does nothing, since a site that has crashed during a transaction stays out anyway.
        """

    def on_out(self, src: str, txn: str) -> None:
        """Record that another site takes no part in deciding a transaction.

        If that holds for all sites, this one included, all have crashed without deciding, so abort.
        """
        self.out.setdefault(txn, set()).add(src)
        if txn in self.undecided() and txn in self.recovering and self.out[txn].issuperset(self.others):
            self.resolve(txn, "abort")
