"""Election safety for any system that says who leads: no term has two leaders (Raft, figure 3).

The terms are those that an adapter's `leads` has returned, those by which a system ranks its `leaders`, and
those of notes such as `self.note("elected", term=3)`. Only nodes of one role and group are compared.

Not every such number is a term in this sense. etcd reports that of the last entry which it has applied, so a
new leader begins with its predecessor's. Two leaders are therefore a violation only if the system claims
`one_leader_per_term`, and make the run unknown if it says nothing.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.protocols.notes import cited_notes
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.checkers.values import freeze
from splitbrain.histories.errors import Caveat
from splitbrain.systems.properties import of_kind
from splitbrain.systems.system import Leader

from ..verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.properties import NodeNote
    from splitbrain.systems.system import System

CHECK = "one-leader-per-term"
ELECTED = Leader("elected", rank_by="term")
ADVICE = (
    "If your system allows only one leader in a term, as Raft does, set `one_leader_per_term = True` on it "
    "to make this a violation. Otherwise set it to False."
)


class Term(NamedTuple):
    """An election term, and the nodes that said that they were its leader.

    `claims` has the first such note of each node, in the order of time.
    """

    number: Any
    claims: Sequence[NodeNote]

    @property
    def sentence(self) -> str:
        """A sentence that names the first two leaders of this term."""
        return f"{self.claims[0].node} and {self.claims[1].node} were both leader in term {self.number}."


def check_elections(
    system: type[System], members: Sequence[Member], notes: Mapping[str, Sequence[NodeNote]]
) -> list[CheckResult]:
    """Check that no term had two leaders, unless the system allows that, or its nodes named no term."""
    if system.one_leader_per_term is False or not (terms := _terms(system, members, notes)):
        return []
    contested = _first_with_two_leaders(terms)
    if not system.one_leader_per_term:
        # A stored run may have the term 1 for a leader that named none.
        if contested is None or all(term.number == 1 for term in terms):
            return []
        return [CheckResult(CHECK, "unknown", "notes", f"{contested.sentence} {ADVICE}", cause=Cause.SET_UP)]
    if contested is None:
        return [CheckResult(CHECK, True, "notes", "No term was seen to have two leaders.")]
    first, second, *_ = contested.claims
    cited = [(first, f"is the leader of term {contested.number}"), (second, "is its leader too")]
    evidence = {"notes": cited_notes(cited), "term": contested.number, "time": second.time}
    return [
        CheckResult(
            CHECK, False, "notes", contested.sentence, [Violation("ES", contested.sentence, evidence)]
        )
    ]


def remarks_on_elections(
    system: type[System], members: Sequence[Member], notes: Mapping[str, Sequence[NodeNote]]
) -> list[str]:
    """Return a remark if the system claims `one_leader_per_term`, but no leader has named its term."""
    if not system.one_leader_per_term or _terms(system, members, notes):
        return []
    return [Caveat("Not tested: whether a term had two leaders, because no leader named its term.")]


def _terms(
    system: type[System], members: Sequence[Member], notes: Mapping[str, Sequence[NodeNote]]
) -> list[Term]:
    """Collect the notes in which nodes say that they lead, as one `Term` for each role, group and term."""
    # Take the first kind of leader that is ranked by a term. Later ones are other posts, such as a backup's.
    leader = next((leader for leader in system.leaders.values() if leader.rank_by), ELECTED)
    claims: dict[object, dict[str, NodeNote]] = defaultdict(dict)
    field = str(leader.rank_by)
    for member in members:
        for note in of_kind(notes.get(member.name, ()), leader.kind):
            number = note.fields.get(field) if leader.matches(note.kind, note.fields) else None
            if number is not None and number is not True:  # True says that it leads, but names no term
                claims[member.role, member.group, freeze(number)].setdefault(member.name, note)
    by_time = (sorted(by_node.values(), key=lambda note: note.time) for by_node in claims.values())
    return [Term(of_term[0].fields[field], of_term) for of_term in by_time]


def _first_with_two_leaders(terms: Sequence[Term]) -> Term | None:
    contested = (term for term in terms if len(term.claims) > 1)
    return min(contested, key=lambda term: term.claims[1].time, default=None)
