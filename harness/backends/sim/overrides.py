"""How a schedule departs from the default order, written so that it survives changes.

A deviation addresses what it changes by what that is, never by when it happened in one particular
run: the 7th `append_entries` on the link from n1 to n2, the 3rd sync of n2's disk, the 4th vote that
n3 sends. So it still means the same when other things were taken out of the run, or when the code
was mended, and one that addresses nothing any more does nothing.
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
    """What the network or a disk did with one message instead of the usual.

    `delay` is how long it took in nanoseconds, None if it was lost; `copy` that of a second copy.
    Order on the link binds neither.
    """

    message: Address
    delay: Count | None
    copy: Count | None = None


class CrashPoint(Struct, frozen=True, forbid_unknown_fields=True, rename={"label": "after", "lasts": "for"}):
    """Crash a node right after one effect: the `ordinal`-th of that name over all of the node's lives.

    The names are those of `systems/outbox.py`, such as `send vote` or `persist commit`, and `sync`: the
    disk is done, and the node doesn't know yet. With `power` unsynced writes are lost but for a prefix
    drawn from `seed`. The node is down for `lasts` nanoseconds.
    """

    node: str
    label: str
    ordinal: Count
    power: bool
    lasts: Count
    seed: Count = 0


def is_coarse(label: str) -> bool:
    """Tell whether a name means a note, or effects of any type. No search generates such names."""
    return label.startswith("note ") or label in ("send", "answer", "persist")
