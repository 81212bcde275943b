"""The liveness property of two-phase commit: participants block only while the coordinator is unavailable."""

from collections.abc import Iterator, Mapping

from .. import Broken, Promise, Run
from ..contract import SECOND
from ..promise import NodeNote

MAX_DOUBT_NS = 3 * SECOND
"""How long a participant may be in doubt while nothing disturbs it or the coordinator."""


class BlocksOnlyWithoutCoordinator(Promise):
    """A participant that voted yes learns the outcome soon, unless the coordinator can't tell it."""

    name = "blocks-only-without-coordinator"
    summary = "participants in doubt wait only while the coordinator is down or unreachable"
    reads = {"voted": {"txn": str, "yes": bool}, "decided": {"txn": str}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the participants that stayed in doubt too long while the coordinator was reachable."""
        for voted, until in doubts(run):
            free = run.undisturbed(voted.time, until, "coordinator", voted.node)
            if free > MAX_DOUBT_NS:
                yield Broken(
                    "LIVE",
                    f"{voted.node} was in doubt about {voted.fields['txn']} for {free / SECOND:.1f} s "
                    "although the coordinator was up and reachable.",
                    ((voted, "it votes yes, and can't decide by itself any more"),),
                )

    def measure(self, run: Run) -> Mapping[str, float]:
        return {
            "longest doubt (s)": max((until - voted.time for voted, until in doubts(run)), default=0) / SECOND
        }


def doubts(run: Run) -> Iterator[tuple[NodeNote, int]]:
    """Yield each vote for yes, and when its node knew the outcome (or the run ended)."""
    known: dict[tuple[str, str], int] = {}
    for note in run.known("decided"):
        known.setdefault((note.node, note.fields["txn"]), note.time)
    restarts = list(run.known("restored"))
    for voted in run.noted("voted", yes=True):
        txn = voted.fields["txn"]
        if (voted.node, txn) in known:
            yield voted, known[voted.node, txn]
            continue
        # A crash may lose the note of a decision, and a snapshot doesn't repeat it.
        later = (note for note in restarts if note.node == voted.node and note.line > voted.line)
        yield voted, next((note.time for note in later if txn not in note.fields["in_doubt"]), run.ended)
