"""The consensus workload: a series of decisions, each with competing proposals from several clients."""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload, at_least
from .grouped import grouped_mix
from .unusual import other_values, sent_again, with_unusual


class Consensus(Workload):
    """Proposals for `keys` decisions at a time, up to `proposals` for each, and a few for old decisions."""

    name = "consensus"
    summary = "propose values, several for each decision"
    model = "consensus"
    functions = ("propose",)
    options = {"keys": 3, "proposals": 20}
    cannot_show = "bugs in the order of decisions, since each stands alone"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        """Return the endless stream of proposals."""

        def proposal(random: Random, number: int) -> tuple[str, Any]:
            # A later value is not a greater one: a system that compares values would be right by chance.
            return "propose", f"{random.choice('abcdefgh')}{number}"

        at_least(options, keys=1, proposals=1)
        mix = self.run_mix
        usual = grouped_mix(proposal, mix, random, groups=options["keys"], lifetime=options["proposals"])
        if not mix.is_wide:
            return usual
        return with_unusual(usual, random, other_values(mix.takes, "propose"), sent_again("propose"))
