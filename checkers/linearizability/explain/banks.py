"""Explanations for banks whose reads no set of transfers adds up to."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .data_type import DataType

if TYPE_CHECKING:
    from ..outcome import Refutation
    from .naming import Names


class Banks(DataType):
    """Adds words for the one rule of `fast/banks.py`."""

    unexplained_first: ClassVar[frozenset[str]] = frozenset({"no-sum"})

    def headline(self, names: Names, refutation: Refutation, origin: str) -> str | None:
        """Name the read."""
        del origin
        if refutation.rule != "no-sum":
            return None
        read = names.name(refutation.core[0])
        return f"no choice of the timed-out and overlapping transfers explains {read}"

    def sentences(self, names: Names, refutation: Refutation, origin: str) -> list[str] | None:
        """Return what was tried."""
        del names, origin
        tried = (
            "Every set of transfers that can have happened since the reads before it gives other balances."
        )
        return [tried] if refutation.rule == "no-sum" else None
