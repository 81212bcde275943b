"""Gives each violation of a real server its signature, which tells its finding from others of that symptom.

`findings/fingerprint.py` makes IDs of them. A signature has a `shape`, and `needs`: the faults without which
the violation does not show, where that is known.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.result import CheckResult, Violation

from ..findings.crashes import cause_of
from ..findings.fingerprint import SIGNATURE, blamed_in, nearest
from ..support.log_lines import kind_of
from .context import injection_times

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.histories import History

    from ..faults.occurrence import FaultRecord
    from ..store.directory import RunDirectory

SHRUNK = "shrunk.json"
HEADLINE = "headline.json"
"""Names the shape of the violation that a run shall stand for, if that is not its first."""
ERROR_WORDS = 4
"""An error is known by its first words. Later ones often describe the request."""
WRITES = ("write", "put", "append", "add", "cas", "delete")
"""Which of these made the value that a read should have seen is chance."""


def read_shrunk(directory: RunDirectory) -> dict[str, Any]:
    """Return what `shrink` has found out about a run, by kind of violation."""
    return directory.read(SHRUNK)["kinds"] if (directory.path / SHRUNK).exists() else {}


def hidden_shape(violations: Sequence[Mapping[str, Any]], known: Collection[str]) -> str | None:
    """Return the shape of a violation that is new, but stands behind one with a known shape."""
    first = nearest(violations)
    signatures = [other["evidence"].get(SIGNATURE) for other in violations if other["kind"] == first["kind"]]
    shapes = [signature["shape"] for signature in signatures if signature]
    if not shapes or shapes[0] not in known:
        return None
    # Witnesses that blame the same kind of operation are most likely of one bug, whatever else they have.
    blamed = {"", *map(blamed_in, known)}
    return min((shape for shape in shapes if blamed_in(shape) not in blamed), key=len, default=None)


def signed(
    result: CheckResult, history: History, faults: Sequence[FaultRecord], directory: RunDirectory
) -> CheckResult:
    """Return a result whose violations have signatures, by what `shrink` and `explore` left in the run."""
    if not result.violations:
        return result
    shrunk = read_shrunk(directory)
    first_fault = min(injection_times(faults, history).values(), default=None)
    violations = []
    for violation in result.violations:
        if violation.kind == "CRASH" and "status" in violation.evidence:
            violations.append(_crash(violation))
            continue
        signature: dict[str, Any] = {"shape": _shape(violation.evidence)}
        if first_fault is None or _showed_before(first_fault, violation.evidence, history):
            signature["needs"] = []
        elif (needs := shrunk.get(violation.kind, {}).get("needs")) is not None:
            signature["needs"] = needs
        violations.append(replace(violation, evidence={**violation.evidence, SIGNATURE: signature}))
    if (directory.path / HEADLINE).exists():
        shape = directory.read(HEADLINE)["shape"]
        violations.sort(key=lambda violation: violation.evidence[SIGNATURE]["shape"] != shape)
    reason = result.reason.replace(result.violations[0].summary, violations[0].summary)
    return replace(result, violations=violations, reason=reason)


def _crash(violation: Violation) -> Violation:
    node, status = violation.evidence["node"], violation.evidence["status"]
    cause = cause_of(status, violation.evidence.get("log", ""))
    summary = violation.summary
    if cause.title != status:
        ended = "" if cause.message == status else f" ({status})"
        summary = f"{node} {violation.evidence.get('how', 'exited unexpectedly')}{ended}: {cause.title}."
    more = {"cause": cause.title, SIGNATURE: {"shape": cause.shape}}
    return Violation(violation.kind, summary, {**violation.evidence, **more})


def _shape(evidence: Mapping[str, Any]) -> str:
    if "errors" in evidence:
        error = str(evidence["errors"]).partition("\n")[0].rpartition(" times: ")[2]
        return " ".join([*evidence.get("refused", ()), *kind_of(error).split()[:ERROR_WORDS]])
    operations = [*evidence.get("operations", ()), *evidence.get("cited_operations", ())]
    stuck = evidence.get("stuck", (evidence.get("cut") or {}).get("stuck"))
    blamed = [_outcome(operation) for operation in operations if operation["position"] == stuck]
    others = {operation.get("f") for operation in operations if operation["position"] != stuck}
    return " ".join([*blamed, *sorted(map(str, others.difference(WRITES, ("read", "get"))))])


def _outcome(operation: Mapping[str, Any]) -> str:
    """Say what an operation did, without its values: `get nothing`, `cas applied`."""
    f = operation.get("f")
    if f == "cas":
        return f"cas {'applied' if operation.get('applied', True) else 'refused'}"
    return f"{f} nothing" if f not in WRITES and operation.get("result") is None else str(f)


def _showed_before(time: int, evidence: Mapping[str, Any], history: History) -> bool:
    operations = (*evidence.get("operations", ()), *evidence.get("cited_operations", ()))
    positions = {operation["position"] for operation in operations}
    ends = [op.end_time if op.status == "ok" else op.time for op in history if op.invoke in positions]
    seen = max((end for end in ends if end is not None), default=evidence.get("time"))
    # A property may cite only the start of the story, such as the submission of a job that gets lost.
    return isinstance(seen, int) and seen < time and "errors" not in evidence and "notes" not in evidence
