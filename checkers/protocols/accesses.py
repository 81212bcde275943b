"""Extracts the reads, writes and deletes of a history, for the properties of replicated stores.

Keys with any other operation, such as a cas, are left out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..values import freeze

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Json
    from splitbrain.systems.properties import ClientOperation

READS = frozenset({"read", "get"})
WRITES = frozenset({"write", "put", "delete"})


def accesses(operations: Sequence[ClientOperation]) -> list[ClientOperation]:
    """Return the reads that were answered, and the writes and deletes that may have happened, in order."""
    known = READS | WRITES
    others = {freeze(each.key) for each in operations if each.f not in known}
    return [
        each
        for each in operations
        if each.f in known
        and each.status != "fail"
        and (each.f in WRITES or each.status == "ok")
        and freeze(each.key) not in others
    ]


def written(operation: ClientOperation) -> Json:
    """Return the value that a write stores. A delete stores null."""
    return None if operation.f == "delete" else operation.value
