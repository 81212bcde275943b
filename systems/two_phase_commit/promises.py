"""The liveness property of two-phase commit: participants block only while the coordinator is unavailable.

A participant is in doubt from its yes vote until it learns the outcome. `doubts` finds those spans in the
nodes' notes. The property is broken if one has more than 3 s in which no fault disturbed either node.

A note is a node's report of an event. A span begins at `voted`, unless that is only repeated by the replay
of the log after a crash (`again`). It ends at `decided`, or at a `restored` snapshot that no longer lists it.
"""

from collections.abc import Iterator, Mapping

from .. import Broken, Property, Run
from ..contract import SECOND
from ..properties import NodeNote, of_kind

MAX_DOUBT_NS = 3 * SECOND
"""How long a participant may be in doubt while nothing disturbs it or the coordinator."""


class BlocksOnlyWithoutCoordinator(Property):
    """A participant that voted yes learns the outcome soon, unless the coordinator can't tell it."""

    name = "blocks-only-without-coordinator"
    summary = "participants in doubt wait only while the coordinator is down or unreachable"
    reads = {"voted": {"txn": str, "yes": bool}, "decided": {"txn": str}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the participants that stayed in doubt too long while the coordinator was reachable."""
        for voted, until in doubts(run):
            undisturbed = run.undisturbed(voted.time, until, "coordinator", voted.node)
            if undisturbed > MAX_DOUBT_NS:
                yield Broken(
                    "LIVE",
                    f"{voted.node} was in doubt about {voted.fields['txn']} for {undisturbed / SECOND:.1f} s "
                    "although the coordinator was up and reachable.",
                    ((voted, "it votes yes, and can't decide by itself any more"),),
                )

    def measure(self, run: Run) -> Mapping[str, float]:
        return {
            "longest doubt (s)": max((until - voted.time for voted, until in doubts(run)), default=0) / SECOND
        }


def doubts(run: Run) -> Iterator[tuple[NodeNote, int]]:
    """Yield each vote for yes, and when its node knew the outcome (or the run ended)."""
    for notes in run.notes.values():
        in_doubt: dict[str, NodeNote] = {}
        for note in of_kind(notes, "voted", "decided", "restored"):
            if note.kind == "voted":
                if note.fields["yes"] and not note.again:
                    in_doubt.setdefault(note.fields["txn"], note)
            elif note.kind == "decided":
                if voted := in_doubt.pop(note.fields["txn"], None):
                    yield voted, note.time
            else:
                # A crash may lose the note of a decision, and a snapshot doesn't repeat it.
                for txn in [txn for txn in in_doubt if txn not in note.fields["in_doubt"]]:
                    yield in_doubt.pop(txn), note.time
        for voted in in_doubt.values():
            yield voted, run.ended
