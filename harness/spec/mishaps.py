"""The record of messages that the simulated network lost, duplicated or delayed. Times are nanoseconds."""

from __future__ import annotations

from msgspec import Struct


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
