"""Verifier rule for assertions inside nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .rule import Rule, RunEvidence, place_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[object, str]]:
    """Yield each note of an assertion that was reached and must not be, or did not hold and must."""
    for note in evidence.every_note(budget):
        if note.kind == "assertion" and note.fields.get("hit"):
            kind = str(note.fields["type"])
            if kind == "unreachable" or (kind.startswith("always") and note.fields["holds"] is False):
                yield place_of(note), f"the assertion {note.fields['message']!r} failed on {note.node}"


FIELDS = {"type": str, "message": str, "hit": bool, "holds": bool}
RULE = Rule("assertions", broken, place_of, "assertion that failed", {"assertion": FIELDS})
