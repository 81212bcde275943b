"""Witnesses for banks checked only by their total: a read with a wrong total and one with the right one."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, ClassVar

from ...models.bank_total import total
from ..calls import FOREVER
from .data_type import DataType, Explained

if TYPE_CHECKING:
    from ..outcome import Refutation
    from .minimize import Reduction
    from .naming import Names
    from .witness import Witness


class BankTotals(DataType):
    """Explains violations of the model `bank-total`."""

    state_noun: ClassVar[str] = "the total"
    by_simulation: ClassVar[bool] = True

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return a witness that consists of the first read with a wrong total.

        If the initial total is unknown, the commonest total counts as right, and a read of that total is
        included too.
        """
        del refutation, algorithm
        calls, kinds = reduction.calls, reduction.kinds
        totals = {
            call: total(kinds.calls[kind].result)
            for call, kind in enumerate(calls.kinds)
            if kinds.calls[kind].f == "read" and calls.returns[call] != FOREVER
        }
        stated = kinds.values[kinds.initial]
        usual = Counter(totals.values()).most_common(1)[0][0] if stated is None else stated
        wrong = next(call for call, each in totals.items() if each != usual)
        right = [call for call, each in totals.items() if each == usual][:1] if stated is None else []
        return reduction.attempt({wrong, *right}, reduction.everything)

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Name the wrong total, and the right one."""
        del refutation, origin
        found = {number: total(names.call(number).result) for number in names.members}
        stated = names.kinds.values[names.kinds.initial]
        (one, *others) = found
        right = (
            f"and {names.name(others[0])} one of {found[others[0]]}"
            if others
            else f"which should be {stated}"
        )
        return Explained(
            f"{names.name(one)} found a total of {found[one]}, {right}",
            ["Transfers move money between accounts, so the total never changes."],
        )
