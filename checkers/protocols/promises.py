"""Turns a property's findings into a `CheckResult`, with violations, evidence and a certificate.

The certificate of a violation is the lines that it cites. `splitbrain verify` re-checks built-in
properties with its own rules and a user's property by its citations, and reports which it did.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Protocol, runtime_checkable

from splitbrain.systems.promise import Broken, NodeNote, Promise, Run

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
    """A built-in property with a sentence of its own for a pass."""

    def kept(self, run: Run) -> str:
        """Return that sentence."""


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


def decide(promise: Promise, run: Run) -> CheckResult:
    """Decide whether a run kept a property. It is unknown if the run has nothing that the property reads."""
    if isinstance(promise, DecidesAlone) and type(promise).__module__.startswith("splitbrain."):
        return promise.decide(run.notes)
    method = promise.method
    counts = {node: len(notes) for node, notes in run.notes.items()}
    try:
        run = readable(promise, run)
        if not promise.reads and not any(counts.values()):
            run = replace(run, notes=_WatchedNotes(run.notes))
        violations = [_violation(promise.name, each) for each in promise.check(run) or ()]
    except UnreadableError as error:
        return CheckResult(promise.name, "unknown", method, f"{error}, so {promise.name} can't be checked.")
    if isinstance(run.notes, _WatchedNotes) and not run.notes.were_read:
        method = "operations"  # it passes or fails by those alone, so the missing notes don't matter
    if violations:
        certificate = violations[0].evidence["certificate"]
        return CheckResult(promise.name, False, method, violations[0].summary, violations, certificate)
    missing = _no_input(method, run) or promise.untested(run)
    if missing:
        return CheckResult(promise.name, "unknown", method, f"{missing}, so nothing was tested.")
    return CheckResult(
        promise.name,
        valid=True,
        method=method,
        reason=f"{_kept(promise, run)} {promise.unjudged(run)}".strip(),
        certificate={"kind": "promise-kept", "promise": promise.name, "notes": counts},
    )


def _kept(promise: Promise, run: Run) -> str:
    """Say what a run showed, in the words of the property."""
    if isinstance(promise, SaysWhatItSaw) and type(promise).__module__.startswith("splitbrain."):
        return promise.kept(run)
    return f"The property {promise.name} held: {promise.summary.removesuffix('.')}."


def _no_input(method: str, run: Run) -> str:
    """Describe what is missing if the run has no input for the property, or return ""."""
    if method == "operations":
        return "" if len(run.operations) else "The clients performed no operation"
    return "" if any(run.notes.values()) else "The nodes reported no events (notes)"


def _violation(promise: str, broken: Broken) -> Violation:
    notes = [(each, says) for each, says in broken.cited if isinstance(each, NodeNote)]
    operations = [(each, says) for each, says in broken.cited if not isinstance(each, NodeNote)]
    lines = [{"node": note.node, "line": note.line} for note, _ in notes]
    cited = [{"position": call.invoke, "f": call.f, "says": says} for call, says in operations]
    certificate = {
        "kind": "promise-broken",
        "promise": promise,
        "violation": broken.kind,
        "notes": lines,
        "operations": [call.invoke for call, _ in operations],
    }
    evidence = {"notes": cited_notes(notes), "cited_operations": cited, "certificate": certificate}
    return Violation(broken.kind, broken.sentence, evidence)
