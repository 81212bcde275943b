"""Add numbers to a set while faults are injected, then read it: was an acknowledged write lost?"""

from collections.abc import Mapping
from random import Random
from typing import Any, ClassVar

from .. import generators as gen
from ..generators import Liftable
from .base import Workload
from .final import after_recovery, on_each_thread, until_converged, until_ok
from .numbered import numbered
from .unusual import other_values, sent_again, with_unusual

KEY = "set"
REFUSED_SECONDS = 3.0
"""The shorter time limit in seconds for the final writes and reads, if some nodes will refuse them anyway."""
READ_SECONDS = 0.1
"""The average time between two reads. Each returns the whole set, so a higher rate brings no more of them."""


class SetWorkload(Workload):
    """Clients add numbers. When the cluster has recovered, every client reads the whole set."""

    name = "set"
    summary = "add numbers to a set; every client reads it after recovery"
    model = "g-set"
    functions: ClassVar[tuple[str, ...]] = ("add",)
    other_functions = ("final-read",)
    slow_functions = ("final-read",)
    cannot_show = "stale reads; an element that is gone for a while, which `set-full` sees; bugs in removals"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        adds = gen.repeat({"f": "add", "key": KEY})
        if not self.run_mix.is_wide:
            return numbered(adds, "add")
        takes = self.run_mix.takes
        again = [sent_again("add")] if "repeated" in takes else []
        return with_unusual(numbered(adds, "add", first=0), random, other_values(takes, "add"), *again)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return one successful read by each client, and more until the replicas have caught up."""
        read = {"f": "final-read", "key": KEY}
        everywhere = on_each_thread(until_ok(read), self.standbys, read)
        if self.expects_refusals:
            reads = gen.time_limit(REFUSED_SECONDS, everywhere)
            once = after_recovery("add", KEY, reads, REFUSED_SECONDS)
        else:
            reads = gen.time_limit(self.outage_seconds, everywhere)
            once = after_recovery("add", KEY, reads, self.outage_seconds, self.standbys)
        return until_converged(once, reads, self.catch_up_seconds) if self.catch_up_seconds else once


class SetFull(SetWorkload):
    """Clients also read while they add, so an element that was seen and then vanished counts as lost."""

    name = "set-full"
    summary = "as set, and clients also read it while they add"
    functions = ("add", "read")
    cannot_show = "stale reads, unless `--consistency linearizable` is asked for; bugs in removals"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        reads = gen.stagger(READ_SECONDS, gen.repeat({"f": "read", "key": KEY}), random)
        return gen.any_of(reads, super().generator(options, random))
