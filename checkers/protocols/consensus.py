"""Checks consensus: all nodes learn the same decision, and it is a proposed value.

The rules (Cachin, Guerraoui & Rodrigues 2011, section 5.1), without termination, which is a liveness
property:

    agreement   no two nodes decide differently
    integrity   no node decides twice
    validity    a value that was decided had been proposed

Nodes note `proposed {value}` before they send a value, and `chosen {value}` when they learn a decision. A
system with many decisions identifies each by `key`, `slot` or both. Validity is not checked for a system that
notes no proposals.

In protocols with ballots, such as Paxos, agreement rests on a rule that runs violate far more often than
agreement itself, so it is checked too:

    ballot      different proposals have different ballots (Lamport 2001, section 2.2)

A node notes `issued {ballot, value}` when it asks others to accept a proposal.

A node may learn a decision again after a crash; only a different value violates integrity. So notes repeated
on restart count as well.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property

from ..values import freeze, show
from .subjects import Statements

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from splitbrain.systems.properties import NodeNote, Reads, Run


class Consensus(Property):
    """The safety rules of consensus, for each key or slot, over the notes of all nodes."""

    name: ClassVar[str] = "consensus"
    summary: ClassVar[str] = "one value is chosen for each key or slot, and it was proposed"
    reads: ClassVar[Reads] = {
        "chosen": {"value": object},
        "proposed": {"value": object},
        "issued": {"ballot": object, "value": object},
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the violations of consensus, at most one of agreement or validity for each key or slot.

        Ballots that were used for two values come last.
        """
        learnt = Statements(map(_statement, run.known("chosen")))
        proposals = Statements(map(_statement, run.known("proposed")))
        suspects = learnt.disputed()
        if proposals:
            suspects |= learnt.missing_from(proposals)
        proposed = {
            (_decision(note), freeze(note.fields["value"]))
            for note in suspects.select(run.known("proposed"), _decision)
        }
        first: dict[Hashable, NodeNote] = {}
        broken = set()
        for note in suspects.select(run.known("chosen"), _decision):
            decision = _decision(note)
            value = note.fields["value"]
            earlier = first.setdefault(decision, note)
            if decision in broken:
                continue
            if freeze(earlier.fields["value"]) != freeze(value):
                yield _disagreement(earlier, note)
            elif proposals and (decision, freeze(value)) not in proposed:
                sentence = (
                    f"{note.node} learnt {show(value)}{_which_decision(note)}, which was never proposed."
                )
                yield Broken("VALIDITY", sentence, ((note, "it learns a value that was never proposed"),))
            else:
                continue
            broken.add(decision)
        yield from _reused_ballots(run)

    def check_so_far(self, run: Run) -> Iterator[Broken]:
        """Yield the violations that are already certain while the run is still going on.

        A chosen value that nobody proposed is not reported yet, since the note of its proposal may not have
        arrived.
        """
        return (broken for broken in self.check(run) if broken.kind != "VALIDITY")

    def unjudged(self, run: Run) -> str:
        if next(run.known("proposed"), None) is not None:
            return ""
        return (
            "No node reported a 'proposed' event, so the chosen values were not compared with the proposals."
        )


def _reused_ballots(run: Run) -> Iterator[Broken]:
    """Yield the first ballot of each decision that was used for two values."""
    issued = Statements((_ballot(note), note.fields["value"]) for note in run.known("issued"))
    first: dict[Hashable, NodeNote] = {}
    broken = set()
    for note in issued.disputed().select(run.known("issued"), _ballot):
        decision = _decision(note)
        ballot = note.fields["ballot"]
        value = note.fields["value"]
        earlier = first.setdefault(_ballot(note), note)
        if decision not in broken and freeze(earlier.fields["value"]) != freeze(value):
            broken.add(decision)
            one = show(earlier.fields["value"])
            two = show(value)
            sentence = (
                f"Ballot {show(ballot)} was used to propose both {one} and {two}{_which_decision(note)}."
            )
            yield Broken("BALLOT", sentence, ((earlier, f"it proposes {one}"), (note, f"it proposes {two}")))


def _disagreement(earlier: NodeNote, later: NodeNote) -> Broken:
    """Return the violation for two notes that report different chosen values, on one node or on two."""
    first = show(earlier.fields["value"])
    second = show(later.fields["value"])
    who = "later" if earlier.node == later.node else f"{later.node} learnt"
    sentence = (
        f"{earlier.node} learnt that {first} was chosen{_which_decision(earlier)}, and {who} that {second} "
        "was."
    )
    return Broken("AGR", sentence, ((earlier, f"it learns {first}"), (later, f"it learns {second}")))


def _decision(note: NodeNote) -> Hashable:
    return freeze(note.fields.get("key")), freeze(note.fields.get("slot"))


def _ballot(note: NodeNote) -> Hashable:
    return _decision(note), freeze(note.fields["ballot"])


def _statement(note: NodeNote) -> tuple[Hashable, object]:
    """Return a note as a pair for `Statements`: which decision it is about, and what it says was decided.

    The second item repeats the decision, since two different decisions may have the same hash.
    """
    decision = _decision(note)
    return decision, (decision, note.fields["value"])


def _which_decision(note: NodeNote) -> str:
    named = [f"{name} {show(note.fields[name])}" for name in ("key", "slot") if name in note.fields]
    return f" for {' and '.join(named)}" if named else ""
