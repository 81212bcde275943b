"""Turns a property's findings into a `CheckResult`, with violations, evidence and a certificate.

The certificate of a violation is the lines that it cites. `splitbrain verify` re-checks built-in
properties with its own rules and a user's property by its citations, and reports which it did.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Protocol, runtime_checkable

from splitbrain.systems.properties import Broken, NodeNote, Property, Run

from ..result import CheckResult, Violation
from .notes import cited_notes
from .reading import UnreadableError, readable


@runtime_checkable
class DecidesAlone(Protocol):
    """A built-in property with its own kind of certificate."""

    def decide(self, notes: Mapping[str, Sequence[NodeNote]]) -> CheckResult:
        """Decide from the notes of all nodes."""


@runtime_checkable
class SaysWhatItSaw(Protocol):
    """The interface of a built-in property that writes its own sentence for a run that passes."""

    def kept(self, run: Run) -> str:
        """Return a sentence that says what the run showed, given that the property held."""


class _WatchedNotes(Mapping[str, Sequence[NodeNote]]):
    """Notes that remember whether a property looked at them."""

    def __init__(self, notes: Mapping[str, Sequence[NodeNote]]) -> None:
        self._notes = notes
        self.were_read = False

    def __getitem__(self, node: str) -> Sequence[NodeNote]:
        self.were_read = True
        return self._notes[node]

    def __iter__(self) -> Iterator[str]:
        self.were_read = True
        return iter(self._notes)

    def __len__(self) -> int:
        return len(self._notes)


def decide(prop: Property, run: Run) -> CheckResult:
    """Decide whether a run kept a property. It is unknown if the run has nothing that the property reads."""
    if isinstance(prop, DecidesAlone) and type(prop).__module__.startswith("splitbrain."):
        return prop.decide(run.notes)
    method = prop.method
    counts = {node: len(notes) for node, notes in run.notes.items()}
    try:
        run = readable(prop, run)
        if not prop.reads and not any(counts.values()):
            run = replace(run, notes=_WatchedNotes(run.notes))
        violations = [_violation(prop.name, each) for each in prop.check(run) or ()]
    except UnreadableError as error:
        return CheckResult(prop.name, "unknown", method, f"{error}, so {prop.name} can't be checked.")
    if isinstance(run.notes, _WatchedNotes) and not run.notes.were_read:
        method = "operations"  # it passes or fails by those alone, so the missing notes don't matter
    if violations:
        certificate = violations[0].evidence["certificate"]
        return CheckResult(prop.name, False, method, violations[0].summary, violations, certificate)
    missing = _no_input(method, run) or prop.untested(run)
    if missing:
        return CheckResult(prop.name, "unknown", method, f"{missing}, so nothing was tested.")
    return CheckResult(
        prop.name,
        valid=True,
        method=method,
        reason=f"{_kept(prop, run)} {prop.unjudged(run)}".strip(),
        certificate={"kind": "promise-kept", "promise": prop.name, "notes": counts},
    )


def _kept(prop: Property, run: Run) -> str:
    """Return the sentence for a run in which the property held, in the property's own words if it has any."""
    if isinstance(prop, SaysWhatItSaw) and type(prop).__module__.startswith("splitbrain."):
        return prop.kept(run)
    return f"The property {prop.name} held: {prop.summary.removesuffix('.')}."


def _no_input(method: str, run: Run) -> str:
    """Describe what is missing if the run has no input for the property, or return ""."""
    if method == "operations":
        return "" if len(run.operations) else "The clients performed no operation"
    return "" if any(run.notes.values()) else "The nodes reported no events (notes)"


def _violation(prop: str, broken: Broken) -> Violation:
    notes = [(each, says) for each, says in broken.cited if isinstance(each, NodeNote)]
    operations = [(each, says) for each, says in broken.cited if not isinstance(each, NodeNote)]
    lines = [{"node": note.node, "line": note.line} for note, _ in notes]
    cited = [{"position": call.invoke, "f": call.f, "says": says} for call, says in operations]
    certificate = {
        "kind": "promise-broken",
        "promise": prop,
        "violation": broken.kind,
        "notes": lines,
        "operations": [call.invoke for call, _ in operations],
    }
    evidence = {"notes": cited_notes(notes), "cited_operations": cited, "certificate": certificate}
    return Violation(broken.kind, broken.sentence, evidence)
