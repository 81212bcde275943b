"""Add numbers to a set while faults are injected, then read it: was an acknowledged write lost?"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from .. import generators as gen
from .base import Workload
from .final import after_recovery, until_ok
from .numbered import numbered

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

    from ..generators import Liftable

KEY = "set"
FINAL_READ_TIMEOUT_SECONDS = 10.0
"""Seconds after which a client no longer repeats a final read that failed."""


class SetWorkload(Workload):
    """Each number is added once. When the cluster has recovered, every client reads the whole set."""

    name: ClassVar[str] = "set"
    summary: ClassVar[str] = "add unique numbers to a set; every client reads it after recovery"
    model: ClassVar[str] = "g-set"
    functions: ClassVar[tuple[str, ...]] = ("add",)
    other_functions: ClassVar[tuple[str, ...]] = ("final-read",)
    slow_functions: ClassVar[tuple[str, ...]] = ("final-read",)

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        del options, random
        return numbered(gen.repeat({"f": "add", "key": KEY}), "add")

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return one successful read by each client."""
        del options, random
        reads = gen.each_thread(until_ok({"f": "final-read", "key": KEY}))
        return after_recovery("add", KEY, gen.time_limit(FINAL_READ_TIMEOUT_SECONDS, reads))
