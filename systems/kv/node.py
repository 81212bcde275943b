"""A durable key-value node that logs each operation before it answers.

An operation is logged with its request, applied, and answered when the log is synced. A read logs nothing,
but its answer waits too: it may have seen a write that is not durable yet, and a power cut must not undo a
value that a client has read.

Replaying the log restores both the state and the cached answers, so a client that retries gets the same
answer without a second effect.

When the log has grown long, a snapshot of the map takes its place.

`Node` does the waiting and the replay. `persist("operation")` writes a record and calls `wrote_operation`,
which a restart calls again for each record. `reply` holds an answer back until all records are durable.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..key_value import KeyValueMachine
from ..node import Node, Request
from .invariants import INVARIANTS

if TYPE_CHECKING:
    from ..contract import Json


class KvNode(Node):
    """A single node that keeps a key-value map durable."""

    checked_invariants = INVARIANTS

    def setup(self) -> None:
        self.machine = KeyValueMachine()

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Answer a read, and log any other operation."""
        if self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation))
        else:
            self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request: Request, operation: dict[str, Json]) -> None:
        """Apply an operation, and answer it when it is durable."""
        self.note("applied", f=operation["type"], after=None)
        self.reply(request, self.machine.apply(operation))

    def compact_state(self) -> list[tuple[str, dict[str, Json]]]:
        """Keep the map, and none of the operations that led to it."""
        return [("snapshot", {"values": self.machine.snapshot()})]

    def wrote_snapshot(self, values: dict[str, Json]) -> None:
        self.machine.restore(values)
