"""The mix of a run: which operations the built-in workloads draw from a seed.

A stored run has a seed, and not a list of operations. So a mix never changes once it is released: a change to
what a generator draws needs a new version, and the old one stays for the runs that name it.

    1   the usual operations on a few live keys, in fixed shares
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

NEWEST = 1


class Mix(Struct, frozen=True, forbid_unknown_fields=True):
    """The version of the generators, and the kinds of values that the system has declared."""

    version: Annotated[int, Meta(ge=1, le=NEWEST)] = 1
    values: tuple[str, ...] = ()
