"""A participant of two-phase commit (Gray & Lamport 2006, section 3).

It votes yes only when its share of the transaction is on disk, and gives up its right to abort with that
vote. It is then in doubt, and locks the transaction's cells until it learns the outcome. A transaction that
needs a locked cell gets a no vote at once, so there is no waiting and no deadlock.
"""

from .. import Json, Node, act, fits

Prepared = tuple[dict[str, Json], list[Json]]
"""The cells that a transaction holds, with the values that a commit gives them, and its results."""


class Participant(Node):
    """Holds cells, and changes those of a transaction together with all others or not at all."""

    def setup(self) -> None:
        self.cells: dict[str, Json] = {}
        self.prepared: dict[str, Prepared] = {}  # the transactions that it voted yes on, until their outcome
        self.outcomes: dict[str, str] = {}

    def on_prepare(self, src: str, txn: str, key: Json, actions: list[Json]) -> None:
        """Run the actions on a copy of the cells, and vote."""
        if txn in self.outcomes or txn in self.prepared:
            return
        values = {f"{key}/{cell}": self.cells.get(f"{key}/{cell}") for _, _, cell, _ in actions}
        if any(values.keys() & held.keys() for held, _ in self.prepared.values()):
            self.refuse_to_prepare(src, txn)
            return
        results = []
        for at, f, cell, argument in actions:
            if not fits(f, values[f"{key}/{cell}"], argument):
                self.refuse_to_prepare(src, txn)
                return
            values[f"{key}/{cell}"], result = act(f, values[f"{key}/{cell}"], argument)
            results.append([at, result])
        self.prepare(txn, values, results)

    def refuse_to_prepare(self, coordinator: str, txn: str) -> None:
        """Vote no, which aborts the transaction."""
        self.outcomes[txn] = "abort"
        self.note("voted", txn=txn, yes=False)
        self.send(coordinator, "vote", txn=txn, yes=False, results=[])

    def prepare(self, txn: str, values: dict[str, Json], results: list[Json]) -> None:
        """Persist the prepared values before voting yes."""
        self.persist("prepared", txn=txn, values=values, results=results)

    def wrote_prepared(self, txn: str, values: dict[str, Json], results: list[Json]) -> None:
        """Hold the cells, and vote until the outcome is known."""
        self.prepared[txn] = values, results
        self.note("voted", txn=txn, yes=True)
        self.timer("vote", txn, delay=0)

    def when_vote(self, txn: str) -> None:
        """Vote yes. A repeated vote is a query for the outcome."""
        if txn in self.prepared:
            self.send(self.of_role("coordinator"), "vote", txn=txn, yes=True, results=self.prepared[txn][1])
            self.timer("vote", txn, delay=self.settings["retry"])

    def on_decision(self, src: str, txn: str, outcome: str) -> None:
        """Apply a decision once, and acknowledge it each time. An abort may overtake the prepare."""
        if txn in self.prepared:
            self.persist("outcome", txn=txn, outcome=outcome)
        self.outcomes.setdefault(txn, outcome)
        self.send(src, "done", txn=txn)

    def wrote_outcome(self, txn: str, outcome: str) -> None:
        """Apply or discard the prepared values, and unlock the cells."""
        self.outcomes[txn] = outcome
        values, _ = self.prepared.pop(txn, ({}, []))
        self.cells.update(values if outcome == "commit" else {})
        self.note("decided", txn=txn, outcome=outcome)
