"""The liveness property of three-phase commit: a participant that stays up is never left in doubt."""

from collections.abc import Iterator, Mapping
from itertools import pairwise

from .. import Broken, Property, Run
from ..contract import SECOND
from ..two_phase_commit.promises import doubts

MAX_DOUBT_NS = 5 * SECOND
"""How long a participant may be in doubt after the last crash of another site."""


class NeverBlocks(Property):
    """A participant that voted yes, and stays up, learns the outcome soon, whichever other sites are down."""

    name = "never-blocks"
    summary = "participants that stay up never wait for one that crashed"
    reads = {"voted": {"txn": str, "yes": bool}, "decided": {"txn": str}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the participants that stayed in doubt too long with no new disturbance."""
        for voted, until in doubts(run):
            if until - voted.time <= MAX_DOUBT_NS:
                continue
            since = [each for each in run.disturbances if voted.time <= each.time < until]
            if any(voted.node in each.silent for each in since):
                continue  # a participant that crashed may have to wait for the others
            quiet = max(b - a for a, b in pairwise([voted.time, *(each.time for each in since), until]))
            if quiet > MAX_DOUBT_NS:
                yield Broken(
                    "LIVE",
                    f"{voted.node} was in doubt about {voted.fields['txn']} for {quiet / SECOND:.1f} s "
                    "while it was up and no other node crashed.",
                    ((voted, "it votes yes, and learns no outcome"),),
                )

    def measure(self, run: Run) -> Mapping[str, float]:
        return {
            "longest doubt (s)": max((until - voted.time for voted, until in doubts(run)), default=0) / SECOND
        }
