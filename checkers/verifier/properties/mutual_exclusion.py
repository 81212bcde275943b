"""Verifier rule for mutual exclusion: a lock's tokens increase, and each belongs to one holder.

In time order, the tokens under which nodes acted as holders (`holds`) never decrease, and two nodes never
use the same one. Nor do tokens decrease at any node that stores the guarded resource (`guarded`), in its
own order. Notes of different nodes are ordered only if their times differ by more than the clock error.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from .rule import Rule, RunEvidence, field

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget


BEGINS, ENDS = 0, 1


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each lock that had two holders, and how that shows."""
    acts: dict[str, list[NodeNote]] = defaultdict(list)
    changes: dict[tuple[str, str], list[int]] = defaultdict(list)
    for note in evidence.every_note(budget):
        lock = note.fields.get("lock")
        token = note.fields.get("token")
        if note.again or not isinstance(lock, str) or type(token) is not int:
            continue
        if note.kind == "holds":
            acts[lock].append(note)
        elif note.kind == "guarded":
            changes[lock, note.node].append(token)
    for lock, notes in acts.items():
        yield from ((lock, how) for how in _two_holders(lock, notes, evidence.margins))
    for (lock, node), tokens in changes.items():
        if tokens != sorted(tokens):
            yield lock, f"{node} let a former holder of the lock {lock} change the guarded resource"


def _two_holders(lock: str, notes: Sequence[NodeNote], margins: Mapping[str, int]) -> Iterator[str]:
    holders = defaultdict(set)
    for note in notes:
        holders[note.fields["token"]].add(note.node)
    for token, nodes in holders.items():
        if len(nodes) > 1:
            yield f"{' and '.join(sorted(nodes))} held the lock {lock} with token {token}"
    if _falls(notes, margins):
        yield f"a former holder used the lock {lock} after another node had acquired it"


def _falls(notes: Sequence[NodeNote], margins: Mapping[str, int]) -> bool:
    """Return whether some note has a lower fencing token than one that certainly came before it.

    `margins` bounds the clock error of each node.
    """
    ends = []
    for note in notes:
        margin = margins.get(note.node, 0)
        # What was noted between two instants is later than all that had ended before the first of them.
        ends += [(note.time - margin, BEGINS, note), (note.time + margin, ENDS, note)]
    greatest: int = min(note.fields["token"] for note in notes)
    own: dict[str, int] = {}
    for _, end, note in sorted(ends, key=lambda each: (each[0], each[1], each[2].line)):
        token = note.fields["token"]
        if end == ENDS:
            greatest = max(greatest, token)
        elif token < max(greatest, own.get(note.node, token)):
            return True
        else:
            own[note.node] = token
    return False


RULE = Rule(
    "mutual-exclusion",
    broken,
    field("lock"),
    "lock that had two holders at a time",
    notes={"holds": {"lock": str, "token": int}, "guarded": {"lock": str, "token": int}},
)
