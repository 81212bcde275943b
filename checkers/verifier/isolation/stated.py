"""The order of a register's values that follows from the database's versions or a certificate's assumptions.

Both are treated as intervals on an axis. A reported version is a single point among the versions of its
register. Under an assumption about time, a transaction spans the positions from its invocation to its
completion. If one read or write ends before another begins on the same axis, the first saw no newer value
than the second.

The assumption `wfr-keys` needs no axis: `no_order` applies it, and a replayed commit order implies it.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..models.steps import show

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from .records import TransactionRecord

ASSUMPTIONS = ("sequential-keys", "linearizable-keys", "wfr-keys")


class Met(NamedTuple):
    """One read or write of a register, as an interval of versions or of positions in the history.

    `writer` is the number of the transaction whose value it saw or wrote. `position` is that of its own
    transaction.
    """

    begins: float
    ends: float
    writer: int
    position: int


class Stated:
    """Collects the reads and writes of each register whose order is known from versions or from assumptions.

    Raises:
        RejectedError: the certificate assumes something unknown.
    """

    def __init__(self, certificate: Mapping[str, Any]) -> None:
        named = certificate.get("assume")
        self.assume = [] if named is None else named.split(",") if isinstance(named, str) else [named]
        if not all(each in ASSUMPTIONS for each in self.assume):
            raise RejectedError(f"The certificate's `assume` has an unknown value: {show(named)}.")
        self.lines: dict[Hashable, list[Met]] = {}

    def __str__(self) -> str:
        return "".join(f" Also --assume {each}." for each in self.assume)

    def add(self, record: TransactionRecord, place: int, writer: int) -> None:
        """Record that the action at the index `place` of a transaction saw or wrote the value of `writer`."""
        register = record.steps[place].register
        position = record.position
        if record.versions and (version := record.versions[place]) is not None:
            self.lines.setdefault((register,), []).append(Met(version, version, writer, position))
        if "sequential-keys" in self.assume or "linearizable-keys" in self.assume:
            whose = None if "linearizable-keys" in self.assume else record.process
            ends = inf if record.complete is None else record.complete
            self.lines.setdefault((register, whose), []).append(Met(position, ends, writer, position))

    def require_rising(self) -> None:
        """Check that no action saw an older value than one that is known to come before it.

        Writers are numbered in commit order, so a lower number means an older value.

        Raises:
            RejectedError: a later step observed an older value.
        """
        for line in self.lines.values():
            waiting = sorted(line, key=lambda met: -met.ends)
            newest = -inf
            for met in sorted(line):
                while waiting[-1].ends < met.begins:
                    newest = max(newest, waiting.pop().writer)
                if met.writer < newest:
                    raise RejectedError(
                        f"In the certificate's order transaction {met.position} sees an older value than "
                        "the recorded versions or --assume allow."
                    )
