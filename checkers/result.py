"""The result types of checkers: plain data, without rendering.

A verdict is `True` (with evidence), `False` (with proof) or `"unknown"` (with the budget that ended the
search). Invalid outranks unknown, which outranks valid.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, TypeAlias

Valid: TypeAlias = Literal["unknown"] | bool
Certificate: TypeAlias = Mapping[str, Any]
"""A JSON-native proof that `splitbrain verify` re-checks; see docs/certificates.md."""


@dataclass(frozen=True)
class Violation:
    """One violation of a property. `kind` is a short code: LIN, ES, LM, LC, SMS, CRASH, ..."""

    kind: str
    summary: str
    evidence: Mapping[str, Any] = field(default_factory=dict)

    def to_json(self) -> dict[str, Any]:
        """Return the violation in the format of `verdict.json`."""
        return {"kind": self.kind, "summary": self.summary, "evidence": dict(self.evidence)}


@dataclass(frozen=True)
class CheckResult:
    """The outcome of one checker over one history or one run's notes."""

    checker: str
    valid: Valid
    method: str
    reason: str
    violations: Sequence[Violation] = ()
    certificate: Certificate | None = None
    operations: int = 0
    seconds: float = 0.0
    """Time spent deciding, without reading the file, in seconds."""
    cause: str = ""
    """Why it is unknown, as a value of `splitbrain.verdict.Cause`, where that was recorded."""


def worst(verdicts: Sequence[Valid]) -> Valid:
    """Combine verdicts: invalid outranks unknown outranks valid."""
    if any(verdict is False for verdict in verdicts):
        return False
    if any(verdict == "unknown" for verdict in verdicts):
        return "unknown"
    return True
