"""The record of messages that the simulated network lost, duplicated or delayed. Times are nanoseconds."""

from __future__ import annotations

from typing import Any

from msgspec import Struct

from ..support.typed_json import to_json


class LateMessage(Struct, frozen=True):
    """A message, or a copy of one, that reached `node` at `time`, long after it was sent."""

    time: int
    node: str
    source: str
    type: str
    delay: int
    is_copy: bool


class Mishaps(Struct, frozen=True):
    """What the simulated network did without a planned fault: its first loss, first duplicate, and delays."""

    first_loss: int | None = None
    first_copy: int | None = None
    late: tuple[LateMessage, ...] = ()

    def to_json(self) -> Any:
        """Return this record as JSON data, in the form that a verdict's `context` holds."""
        return to_json(self)
