"""Overrides and crash points: changes to the default schedule, with stable addresses.

An override addresses its target by identity, never by its time in one run: the 7th `append_entries` from n1
to n2, the 3rd sync of n2's disk, the 4th vote that n3 sends. It therefore keeps its meaning when other parts
of the run are removed or the code is fixed. An override whose target no longer exists does nothing.
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec import Struct

from ...support.typed_json import Count

DISK = "disk"
"""The far end of the link on which a node's syncs are counted; their type is `sync`."""


class Address(NamedTuple):
    """One message: `ordinal` counts from 0 those of its `type` on its link."""

    source: str
    destination: str
    type: str
    ordinal: Count


class Override(Struct, frozen=True, array_like=True):
    """A fixed outcome for one message or sync.

    `delay` is its latency in nanoseconds, or None if it is lost. `copy` is the latency of a duplicate. Both
    ignore link order.
    """

    message: Address
    delay: Count | None
    copy: Count | None = None


class CrashPoint(Struct, frozen=True, forbid_unknown_fields=True, rename={"label": "after", "lasts": "for"}):
    """Crash a node right after one effect: the `ordinal`-th of that name over all its incarnations.

    The names are those of `systems/outbox.py`, such as `send vote` or `persist commit`, and `sync`: the
    disk is done, and the node doesn't know yet. With `power`, unsynced writes are lost except for a prefix
    drawn from `seed`. The node is down for `lasts` nanoseconds.
    """

    node: str
    label: str
    ordinal: Count
    power: bool
    lasts: Count
    seed: Count = 0


def is_coarse(label: str) -> bool:
    """Return whether a crash point's label names a note, or a bare verb such as "send" without a type.

    Searches never generate such labels.
    """
    return label.startswith("note ") or label in ("send", "answer", "persist")
