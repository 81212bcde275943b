"""The result types of checkers: plain data, without rendering.

A verdict is `True` (with evidence), `False` (with proof) or `"unknown"` (with the budget that ended the
search). Invalid outranks unknown, which outranks valid. A result is true only if it is valid, so compare it
with None to ask whether there is one.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

if TYPE_CHECKING:
    from splitbrain.steps import Step

Valid: TypeAlias = Literal["unknown"] | bool
Certificate: TypeAlias = Mapping[str, Any]
"""A JSON-native proof that `splitbrain verify` re-checks; see `checkers/verifier`."""


class _Undecided(StrEnum):
    """Equal to "unknown", but false, so that `assert result.valid` fails for an undecided check."""

    UNKNOWN = "unknown"

    def __bool__(self) -> bool:
        return False

    def __repr__(self) -> str:
        return repr(self.value)


def false_unless_valid(result: object, name: str) -> None:
    """Make the field `name` of a frozen result false if it is "unknown"."""
    if getattr(result, name) == "unknown":
        object.__setattr__(result, name, _Undecided.UNKNOWN)


def as_json(valid: Valid) -> Valid:
    """Return a verdict as one of JSON's own values."""
    return "unknown" if valid == "unknown" else valid


@dataclass(frozen=True)
class Violation:
    """One thing that went wrong. `kind` is a short code, such as LIN for "not linearizable", or CRASH."""

    kind: str
    summary: str
    evidence: Mapping[str, Any] = field(default_factory=dict)

    def to_json(self) -> dict[str, Any]:
        """Return the violation in the format of `verdict.json`."""
        return {"kind": self.kind, "summary": self.summary, "evidence": dict(self.evidence)}


@dataclass(frozen=True)
class Offer:
    """A suggestion to the user on how to read an ambiguous history: if `condition` holds, use `options`."""

    condition: str
    options: str

    def __str__(self) -> str:
        return f"{self.condition}, use {self.options}."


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
    """Why the result is unknown, as a value of `splitbrain.verdict.Cause`, where that was recorded."""
    offers: Sequence[Offer] = ()
    """If `reason` asks the user a question, the answers from which the user can choose."""
    advice: str = ""
    """For an unknown result, the advice in `reason` that still applies if another method fails as well."""
    is_overruled: bool = False
    """Whether the result is unknown because a second check disproved the violation that was found."""
    headline: str = ""
    """For an unknown result, a short sentence with its cause, if `reason` doesn't begin with that."""
    steps: Sequence[Step] = ()
    """For an unknown result, what the user can do about it. Without any, the step is that of its `cause`."""
    staleness: Mapping[str, Any] | None = None
    """How stale the reads were, if that was measured. A verdict has it among its `measurements`."""

    def __post_init__(self) -> None:
        false_unless_valid(self, "valid")

    def __bool__(self) -> bool:
        return self.valid is True


def worst(verdicts: Sequence[Valid]) -> Valid:
    """Combine verdicts: invalid outranks unknown outranks valid."""
    if any(verdict is False for verdict in verdicts):
        return False
    if any(verdict == "unknown" for verdict in verdicts):
        return "unknown"
    return True
