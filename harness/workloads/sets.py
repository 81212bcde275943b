"""Add numbers to a set while faults are injected, then read it: was an acknowledged write lost?"""

from collections.abc import Mapping
from random import Random
from typing import Any, ClassVar

from .. import generators as gen
from ..generators import Liftable
from .base import Workload
from .final import after_recovery, until_converged, until_ok
from .numbered import numbered

KEY = "set"
FINAL_READ_TIMEOUT_SECONDS = 10.0
"""Seconds after which a client no longer repeats a final read that failed."""
READ_SECONDS = 0.1
"""The average time between two reads. Each returns the whole set, so a higher rate brings no more of them."""


class SetWorkload(Workload):
    """Each number is added once. When the cluster has recovered, every client reads the whole set."""

    name = "set"
    summary = "add unique numbers to a set; every client reads it after recovery"
    model = "g-set"
    functions: ClassVar[tuple[str, ...]] = ("add",)
    other_functions = ("final-read",)
    slow_functions = ("final-read",)

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        return numbered(gen.repeat({"f": "add", "key": KEY}), "add")

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return one successful read by each client, and more until the replicas have caught up."""
        each = gen.each_thread(until_ok({"f": "final-read", "key": KEY}))
        reads = gen.time_limit(FINAL_READ_TIMEOUT_SECONDS, each)
        once = after_recovery("add", KEY, reads)
        return until_converged(once, reads, self.catch_up_seconds) if self.catch_up_seconds else once


class SetFull(SetWorkload):
    """Clients also read while they add, so an element that was seen and then vanished counts as lost."""

    name = "set-full"
    summary = "as set, and clients also read it while they add"
    functions = ("add", "read")

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        reads = gen.stagger(READ_SECONDS, gen.repeat({"f": "read", "key": KEY}), random)
        return gen.any_of(reads, super().generator(options, random))
