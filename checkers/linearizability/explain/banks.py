"""Explanations for banks whose reads no set of transfers adds up to."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ...values import listed, show
from ..fast import shortfalls
from .data_type import DataType, Explained

if TYPE_CHECKING:
    from ..fast.shortfalls import Shortfall
    from ..outcome import Refutation
    from .naming import Names


class Banks(DataType):
    """Explains the violations that the bank algorithms (`fast/banks.py`, `fast/shortfalls.py`) find."""

    unexplained_first: ClassVar[frozenset[str]] = frozenset({"no-sum", shortfalls.RULE})

    def certificate(self, argument: Shortfall) -> dict[str, Any]:
        return {
            "kind": "shortfall",
            "accounts": list(argument.accounts),
            "change": "gain" if argument.sign > 0 else "loss",
            "reads": [[rise.earlier, rise.later] for rise in argument.rises],
        }

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Return sentences on which read no choice of transfers explains, or None for other violations."""
        del origin
        if refutation.rule == shortfalls.RULE:
            return _explain_shortfall(names, refutation.argument)
        if refutation.rule != "no-sum":
            return None
        return Explained(
            f"no choice of the timed-out and overlapping transfers explains {names.name(refutation.core[0])}",
            ["No choice of the transfers since the earlier reads gives the balances of this read."],
        )


def _explain_shortfall(names: Names, proof: Shortfall) -> Explained:
    named = listed([show(account) for account in proof.accounts])
    accounts = f"account {named}" if len(proof.accounts) == 1 else f"accounts {named} together"
    changed, direction = ("gained", "in") if proof.sign > 0 else ("lost", "out")
    places = {operation.invoke: operation.place for operation in names.operations}
    total = sum(rise.shortfall for rise in proof.rises)
    steps = [
        f"Between the reads at {places[earlier]} and {places[later]}, {accounts} {changed} at least"
        f" {shortfall} more than the completed transfers explain."
        for earlier, later, shortfall in proof.rises
    ]
    timeouts = f"the transfers that timed out move only {proof.supply} {direction}"
    return Explained(
        f"by the read at {places[proof.rises[-1].later]}, {accounts} had {changed} {total} more than the"
        f" completed transfers explain, but {timeouts}",
        [*steps, f"That makes {total}. Each transfer took effect at most once, and {timeouts}."],
    )
