"""Completed transactions that name no client, as examples of anomalies are often written."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import HistoryError
from ..keys import is_transaction
from .source import Entry

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

FIELDS = frozenset({"type", "f", "value", "index"})
"""Any further field may name the client or a time, so it has to be asked about."""


def is_lone_transaction(fields: Mapping[str, Any]) -> bool:
    """Return whether an entry is a completed transaction, and says nothing else."""
    is_completed = fields.get("type") in ("ok", "fail", "info")
    return is_completed and fields.keys() <= FIELDS and is_transaction(fields.get("value"))


def with_own_clients(source: str, entries: Iterable[Entry]) -> Iterator[Entry]:
    """Give each transaction a client of its own, so that no order between them is assumed."""
    for process, (line, fields) in enumerate(entries):
        if not is_lone_transaction(fields):
            other = "the first entry is a transaction without a client, and this one has another form"
            raise HistoryError(source, line, f"{other}; give each entry a process")
        yield Entry(line, {**fields, "process": process})
