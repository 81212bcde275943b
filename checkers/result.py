"""The result types of checkers: plain data, without rendering.

A verdict is `True` (with evidence), `False` (with proof) or `"unknown"` (with the budget that ended the
search). Invalid outranks unknown, which outranks valid.
"""

from __future__ import annotations

import ast
import linecache
import os
import sys
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

if TYPE_CHECKING:
    from types import FrameType

Valid: TypeAlias = Literal["unknown"] | bool
Certificate: TypeAlias = Mapping[str, Any]
"""A JSON-native proof that `splitbrain verify` re-checks; see `checkers/verifier`."""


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

    def __bool__(self) -> bool:
        return truth_of(self.valid, "result.valid", self.reason)


def truth_of(valid: Valid, field_name: str, reason: str) -> bool:
    """Return the truth value of a result object, which is always True, but object if it isn't valid.

    Programs for earlier releases may write `if result:` to tell a result from None. So a result that is not
    valid can't simply be false, since they would overlook it. But `assert result` must not hide a failure
    either.

    Under pytest, this function therefore raises `AssertionError` for such a result. Under unittest it does so
    only within an assertion, since earlier releases let `if result:` pass there. Anywhere else it gives a
    warning.
    """
    caller = sys._getframe(2)  # noqa: SLF001  as `warnings` finds it
    if valid is True or caller.f_globals.get("__name__", "").startswith("splitbrain."):
        return True
    message = f"{'UNKNOWN' if valid else 'INVALID'}: {reason}"
    advice = f"To test the verdict without raising this error, write `{field_name} is True`."
    is_under_pytest = "pytest" in sys.modules and "PYTEST_CURRENT_TEST" in os.environ
    if is_under_pytest or (_is_under_unittest(caller) and _is_asserting(caller)):
        raise AssertionError(f"{message}\n{advice}")
    warnings.warn(
        f"This result counts as true, although it is {message} Write `{field_name} is True`.", stacklevel=3
    )
    return True


def _is_under_unittest(frame: FrameType | None) -> bool:
    """Return whether a method of a `TestCase` is on the stack. In a coroutine, unittest's own are not."""
    test_case = getattr(sys.modules.get("unittest"), "TestCase", ())
    while frame is not None:
        if isinstance(frame.f_locals.get("self"), test_case):
            return True
        frame = frame.f_back
    return False


def _is_asserting(frame: FrameType) -> bool:
    """Return whether a frame is `assertTrue`, or is evaluating an `assert` or an argument of that."""
    if frame.f_globals.get("__name__") == "unittest.case":
        return True
    try:
        module = ast.parse("".join(linecache.getlines(frame.f_code.co_filename, frame.f_globals)))
    except SyntaxError:  # the file has been edited since it was loaded
        return False
    return any(
        node.lineno <= frame.f_lineno <= (node.end_lineno or node.lineno)
        for node in ast.walk(module)
        if isinstance(node, ast.Assert) or (isinstance(node, ast.Call) and _calls_assert_true(node))
    )


def _calls_assert_true(call: ast.Call) -> bool:
    return isinstance(call.func, ast.Attribute) and call.func.attr == "assertTrue"


def worst(verdicts: Sequence[Valid]) -> Valid:
    """Combine verdicts: invalid outranks unknown outranks valid."""
    if any(verdict is False for verdict in verdicts):
        return False
    if any(verdict == "unknown" for verdict in verdicts):
        return "unknown"
    return True
