"""Tells a search which findings are marked as known, so that it can go on to new ones."""

from __future__ import annotations

import datetime as dt
from typing import TYPE_CHECKING

from .fingerprint import UNDER, broader_ids
from .marks import Remark, read_remarks

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path


def known_findings(
    store: Path, former_ids: Callable[[str], Sequence[str]] = lambda _: ()
) -> Callable[[str], bool]:
    """Return a test of whether a finding's ID is known today, by the marks of a store and of the checkout.

    `former_ids` gives those of a finding's `Fingerprint`.

    Raises:
        UsageError: the marks can't be understood.
    """
    remarks, today = read_remarks(store), dt.datetime.now(dt.UTC).date()
    # Shrinking adds to an ID the faults that it needs, which a search does not know yet.
    unshrunk = {
        broader_ids(name)[0]: mark for name, mark in remarks.items() if UNDER in name and broader_ids(name)
    }

    def mark_of(finding: str) -> Remark:
        names = (finding, *former_ids(finding), *broader_ids(finding))
        marks = (remarks[name] for name in names if name in remarks)
        return next(marks, unshrunk.get(finding, Remark()))

    def is_known(finding: str) -> bool:
        mark = mark_of(mark_of(finding).same_as or finding)
        return not mark.fixed_by and mark.known_until is not None and today <= mark.known_until

    return is_known
