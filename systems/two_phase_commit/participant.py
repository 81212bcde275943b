"""A participant of two-phase commit (Gray & Lamport 2006, section 3).

It votes yes only when its share of the transaction is on disk, and gives up its right to abort with that
vote. It is then in doubt, and locks the transaction's cells until it learns the outcome. A transaction that
needs a locked cell gets a no vote at once, so there is no waiting and no deadlock.

A *cell* is one stored value, named `key/cell`. An action is [position in the transaction, f, cell, argument],
where f is a read, a write, an append or an add. The cells of the transactions in `prepared` are the locks.

`on_TYPE` handles a message and `when_NAME` a timer. `persist("TYPE")` writes a record and calls `wrote_TYPE`,
which a restart calls again for each record. Messages wait until all earlier records are durable.
"""

import re
from typing import NamedTuple

from .. import Json, Node, act, fits
from .invariants import INVARIANTS


class Prepared(NamedTuple):
    """A participant's share of a transaction on which it has voted yes."""

    values: dict[str, Json]
    """The cells that the transaction has locked, with the values that a commit gives them."""
    results: list[Json]
    """For each action, its position in the transaction and its result."""


def serial_number(txn: str) -> list[int]:
    """Return the coordinator's incarnation and count from a transaction's id. Later ones are greater."""
    return [int(number) for number in re.findall(r"\d+", txn)]


class Participant(Node):
    """Holds cells, and changes those of a transaction together with all others or not at all."""

    checked_invariants = INVARIANTS

    def setup(self) -> None:
        self.cells: dict[str, Json] = {}
        self.prepared: dict[str, Prepared] = {}  # the transactions that it voted yes on, until their outcome
        self.outcomes: dict[str, str] = {}
        self.forgotten_up_to: list[int] = []  # the highest serial number whose outcome was dropped

    def on_prepare(self, src: str, txn: str, key: Json, actions: list[Json]) -> None:
        """Run the actions on a copy of the cells, and vote."""
        is_known = txn in self.outcomes or txn in self.prepared
        if is_known or self.may_have_forgotten(txn):
            return
        values = {f"{key}/{cell}": self.cells.get(f"{key}/{cell}") for _, _, cell, _ in actions}
        needs_locked_cell = any(values.keys() & other.values.keys() for other in self.prepared.values())
        if needs_locked_cell:
            self.refuse_to_prepare(src, txn)
            return
        results = []
        for position, f, cell, argument in actions:
            name = f"{key}/{cell}"
            if not fits(f, values[name], argument):  # such as an append to a number
                self.refuse_to_prepare(src, txn)
                return
            values[name], result = act(f, values[name], argument)
            results.append([position, result])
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
        """Apply a prepare record: lock the transaction's values, and vote yes until it is decided."""
        self.prepared[txn] = Prepared(values, results)
        self.note("voted", txn=txn, yes=True)
        self.timer("vote", txn, delay=0)

    def when_vote(self, txn: str) -> None:
        """Vote yes. A repeated vote is a query for the outcome."""
        if txn in self.prepared:
            self.send(
                self.of_role("coordinator"), "vote", txn=txn, yes=True, results=self.prepared[txn].results
            )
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
        prepared = self.prepared.pop(txn, None)
        if prepared and outcome == "commit":
            self.cells.update(prepared.values)
        self.note("decided", txn=txn, outcome=outcome)

    # Compaction.

    def compact_state(self) -> list[tuple[str, dict[str, Json]]]:
        """Return a snapshot of the stored values, and of the transactions that are prepared but undecided.

        Of the decided transactions, only the highest serial number is kept.
        """
        self.forgotten_up_to = max([self.forgotten_up_to, *map(serial_number, self.outcomes)])
        self.outcomes.clear()
        state = {"cells": self.cells, "prepared": self.prepared, "forgotten_up_to": self.forgotten_up_to}
        return [("snapshot", state)]

    def may_have_forgotten(self, txn: str) -> bool:
        """Return whether a compaction may have dropped this transaction's outcome.

        Its prepare may then be a late copy, which would commit twice, so it is ignored. If it is no copy, the
        coordinator times out and aborts.
        """
        return bool(self.forgotten_up_to) and serial_number(txn) <= self.forgotten_up_to

    def wrote_snapshot(
        self, cells: dict[str, Json], prepared: dict[str, list[Json]], forgotten_up_to: list[int]
    ) -> None:
        """Restore the stored values from a snapshot, and lock those of undecided transactions again."""
        self.cells = cells
        self.forgotten_up_to = forgotten_up_to
        self.note("restored", in_doubt=list(prepared))
        for txn, (values, results) in prepared.items():
            self.wrote_prepared(txn, values, results)
