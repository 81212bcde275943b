"""Tells which trial a message belongs to, by the keys and ids in it.

A queue gives a job an id of its own, and its workers speak only of that. So an id that is first seen beside
a trial's key belongs to that trial too. Without this, the late recovery of an old job would be taken for a
step of the present one.
"""

from __future__ import annotations

import re
from typing import Any

NOBODY = -1
MIN_KEY_DIGITS = 6
"""A key is followed by its number, if that is long enough not to turn up by chance. A sweep's keys are."""

_ID = re.compile(rb"(?<![0-9a-f])[0-9a-f]{8}-?(?:[0-9a-f]{4}-?){3}[0-9a-f]{12}(?![0-9a-f])|\d{13}-\d+")
"""A UUID, or the id of an entry in a Redis stream."""
_NUMBER = re.compile(rb"\d{%d,}" % MIN_KEY_DIGITS)


class Owners:
    """The trial, by its number, of each key and id. They stay in memory."""

    def __init__(self) -> None:
        self._owners: dict[bytes, int | None] = {}

    def give(self, key: Any, trial: int) -> None:
        """Let a key belong to a trial, or to `NOBODY`."""
        for number in _NUMBER.findall(str(key).encode(errors="replace")):
            self._owners[number] = trial

    def owner_of(self, data: bytes, otherwise: int | None = None) -> int | None:
        """Return the latest trial that the data names, or else `otherwise`. That gets its new ids."""
        ids = _ID.findall(data)
        named = (self._owners.get(name) for name in (*ids, *_NUMBER.findall(data)))
        owner = max((trial for trial in named if trial is not None), default=otherwise)
        for name in ids:
            self._owners.setdefault(name, owner)
        return owner
