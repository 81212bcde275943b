"""Holds back a node's effects until their records are durable, in both the runtime and the simulator.

An effect with `after` is released as soon as that record, and so every earlier one, is durable. Effects that
are released together keep the order in which the node made them. An effect without `after` leaves at once,
and may overtake waiting ones.

The outbox does no I/O. The driver calls `holds` for each effect, reports writes and syncs, and takes the
released effects from `free`.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, TypeAlias

from .contract import Body, Effect, Json, Note, Persist, Replace, Reply, Send
from .json_text import parse

if TYPE_CHECKING:
    from collections.abc import Callable

    Waiting: TypeAlias = Send | Reply | Note

_new = tuple.__new__
"""Creates an effect at half the cost of calling its class."""


class ContractError(Exception):
    """A node violated the node contract."""


class Outbox:
    """The effects of one incarnation that are waiting for the disk.

    `freeze` copies a body, so that the node's later changes to it don't alter a waiting effect.
    """

    __slots__ = ("_freeze", "_waiting", "durable", "free", "written")

    def __init__(self, freeze: Callable[[Json], Json]) -> None:
        self._freeze = freeze
        self._waiting: list[Waiting] = []
        self.free: deque[Waiting] = deque()
        """The effects, such as messages, that no longer wait for the disk, in the order of their release."""
        self.written = -1
        self.durable = -1

    def write(self, identity: int) -> None:
        """Register a record that the node wrote.

        Raises:
            ContractError: its id is not greater than the last one.
        """
        if identity <= self.written:
            raise ContractError(f"record {identity} was written after record {self.written}")
        self.written = identity

    def holds(self, effect: Waiting) -> bool:
        """Hold an effect until its record is durable, and return whether it was held.

        Raises:
            ContractError: it waits for a record that was never written.
        """
        after = effect.after
        if after is None or (after <= self.durable and not self.free):
            return False
        if after > self.written:
            raise ContractError(f"{effect!r} waits for record {after}, which was never written")
        kept: Waiting
        if type(effect) is Send:
            kept = _new(Send, (effect.dest, self._freeze(effect.body), after))
        elif type(effect) is Note:
            kept = _new(Note, (effect.kind, self._freeze(effect.fields), after, effect.again))
        else:
            assert type(effect) is Reply
            kept = _new(Reply, (effect.dest, effect.msg_id, self._freeze(effect.body), after))
        (self.free if after <= self.durable else self._waiting).append(kept)
        return True

    def sync(self, identity: int) -> None:
        """Mark all records up to this one as durable, and release their effects."""
        self.durable = identity
        waiting, self._waiting = self._waiting, []
        for effect in waiting:
            (self.free if (effect.after or 0) <= identity else self._waiting).append(effect)


def label(effect: Effect) -> str:
    """Return the label by which triggers match an effect: `send vote`, `answer txn`, `persist commit`.

    An error is `refuse`, a replaced log `replace log`, a note `note KIND`. Timers have no label.
    """
    if type(effect) is Send:
        return f"send {effect.body['type']}"
    if type(effect) is Reply:
        kind = effect.body["type"]
        return "refuse" if kind == "error" else f"answer {kind.removesuffix('_ok')}"
    if type(effect) is Persist:
        return f"persist {effect.type}"
    if type(effect) is Note:
        return f"note {effect.kind}"
    return "replace log" if type(effect) is Replace else ""


def is_named(name: str, wanted: str) -> bool:
    """Return whether `wanted` matches a label. `persist` alone matches a record of any type."""
    return wanted in (name, name.partition(" ")[0])


def fields_of(effect: Effect) -> Body:
    """Return the fields by which a trigger can select among effects with the same label."""
    if isinstance(effect, Send | Reply):
        return effect.body
    if isinstance(effect, Note):
        return effect.fields
    fields = parse(effect.record) if isinstance(effect, Persist) else {}
    return fields if isinstance(fields, dict) else {}
