"""A property of one's own: two proposers of Paxos don't outbid each other for ever.

splitbrain run paxos --property docs/examples/few_ballots.py:FewBallots --faults kill --time-limit 8
"""

from collections import defaultdict

from splitbrain.systems import Broken, Property

MOST = 20


class FewBallots(Property):
    """Proposers may get in each other's way, but each needs only a few ballots for a decision."""

    name, summary = "few-ballots", f"no proposer is refused {MOST} times for one decision"

    def check(self, run):
        for (acceptor, proposer, key), notes in self.refusals(run).items():
            if len(notes) >= MOST:
                sentence = f"{acceptor} refused {proposer} {len(notes)} times before {key} was decided."
                yield Broken("DUEL", sentence, ((notes[0], "the first time"), (notes[-1], "the last time")))

    def measure(self, run):
        return {"most refusals": max(map(len, self.refusals(run).values()), default=0)}

    def refusals(self, run):
        found = defaultdict(list)
        for note in run.noted("outbid"):
            found[note.node, note.fields["proposer"], note.fields["key"]].append(note)
        return found
