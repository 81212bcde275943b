"""Tells which trial a message belongs to, by the keys and IDs in it.

A queue gives a job an ID of its own, and its workers speak only of that. So an ID that is first seen beside
a trial's key belongs to that trial too. Without this, the late recovery of an old job would be taken for a
step of the present one. An ID that turns up beside a second trial's key is shared, as that of a shop is by
its orders, and belongs to no trial from then on.

The owner is a guess, so no message is dropped for it: see `names-other-key` in `marks.py`.
"""

from __future__ import annotations

import re
from typing import Any

NOBODY = -1
MIN_KEY_DIGITS = 6
"""A key is recognised in messages by its number, if that has at least this many digits.

A shorter number could turn up by chance. A sweep's own keys are long enough.
"""

_ID = re.compile(rb"(?<![0-9a-f])[0-9a-f]{8}-?(?:[0-9a-f]{4}-?){3}[0-9a-f]{12}(?![0-9a-f])|(?<!\d)\d{13}-\d+")
"""A UUID, or the ID of an entry in a Redis stream."""
_NUMBER = re.compile(rb"\d{%d,}" % MIN_KEY_DIGITS)


class Owners:
    """Knows which trial, by its number, each key and ID in a message belongs to.

    The keys and IDs are kept only in memory.
    """

    def __init__(self) -> None:
        self._of_key: dict[bytes, int] = {}
        self._of_id: dict[bytes, int | None] = {}

    def give(self, key: Any, trial: int) -> None:
        """Assign `key` to a trial, or to `NOBODY`.

        If the key belonged to an earlier trial, the IDs of that trial are reassigned too.
        """
        for number in _NUMBER.findall(str(key).encode(errors="replace")):
            earlier = self._of_key.get(number, trial)
            self._of_key[number] = trial
            if earlier != trial:
                self._of_id |= {name: trial for name, owner in self._of_id.items() if owner == earlier}

    def owner_of(self, values: bytes, beside: int | None = None) -> int | None:
        """Return the latest trial whose key or ID appears in a message's `values`, or else `beside`.

        IDs that are new are assigned to that trial. `beside` is the trial of the request or the transaction
        that the values came with.
        """
        ids = [name.replace(b"-", b"") for name in _ID.findall(values)]
        numbers = _NUMBER.findall(_ID.sub(b" ", values))  # the digits in an ID are no key
        keyed = {self._of_key[number] for number in numbers if number in self._of_key}
        present = keyed if beside is None else {*keyed, beside}
        for name in ids:
            if present and name in self._of_id and self._of_id[name] not in present:
                self._of_id[name] = None
        by_id = {owner for name in ids if (owner := self._of_id.get(name)) is not None}
        owner = max(keyed | by_id, default=beside)
        for name in ids:
            self._of_id.setdefault(name, owner)
        return owner
