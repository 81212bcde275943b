"""Verifier rule for assertions inside nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.promise import NodeNote

from .rule import Evidence, Rule

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories.history import Operation

    from ...budget import Budget


def broken(evidence: Evidence, budget: Budget) -> Iterator[tuple[object, str]]:
    """Yield each note of an assertion that was reached and must not be, or did not hold and must."""
    for note in evidence.every_note(budget):
        if note.kind == "assertion" and note.fields.get("hit"):
            kind = str(note.fields["type"])
            if kind == "unreachable" or (kind.startswith("always") and note.fields["holds"] is False):
                yield _place(note), f"the assertion {note.fields['message']!r} failed on {note.node}"


def _place(cited: NodeNote | Operation) -> object:
    return (cited.node, cited.line) if isinstance(cited, NodeNote) else None


FIELDS = {"type": str, "message": str, "hit": bool, "holds": bool}
RULE = Rule("assertions", broken, _place, "assertion that failed", {"assertion": FIELDS})
