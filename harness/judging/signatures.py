"""Gives each violation of a real server a signature, by which different bugs with one symptom are told apart.

`findings/fingerprint.py` makes the IDs of findings from them. A signature is a part of the evidence:

    shape    a few words that stay the same from run to run: the start of the error, the cause of the crash,
             or the kinds of the operations involved, such as "read nothing"
    seen     the time by which the violation was visible
    after    the kinds of fault that had begun by then
    needs    the faults without which it does not show, if that is known
    files    the files whose lost data brings it about, if that is known

`shrink` finds out the last two, and leaves them in the run's `shrunk.json`. Violations are also sorted by
`seen` here, since later ones may only be consequences of the first.

A violation's evidence has one of these forms, which the functions below tell by their keys:

    operations         a witness: a few operations that no order explains. `stuck` is the position of the
                       one that is blamed, because it can't be ordered
    errors             an outage: the clients' errors, the `time` at which they began, and the kinds of
                       operation that were `refused`
    status, log        a crash
    notes              events that nodes have recorded, which break a property
    cited_operations   operations that any of these refers to
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.result import CheckResult, Violation

from ..store.findings.crashes import cause_of
from ..store.findings.fingerprint import nearest
from ..store.findings.shapes import SIGNATURE, blamed_in, grouped_shape
from ..support.log_lines import WORD
from .context import injection_times

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.histories import History

    from ..faults.occurrence import FaultRecord
    from ..store.directory import RunDirectory

SHRUNK = "shrunk.json"
HEADLINE = "headline.json"
"""The file that names the violation under which a run is to be filed, if that is not its first."""
ERROR_WORDS, ERROR_CHARACTERS = 4, 1000
"""How many words, from how many characters, identify an error. Later words often describe the request."""
WRITES = ("write", "put", "append", "add", "cas", "delete")
"""The writing functions. Signatures leave them out, since it is chance which one wrote a missed value."""


def read_shrunk(directory: RunDirectory) -> dict[str, Any]:
    """Return what `shrink` has found out about a run, by kind of violation."""
    return directory.read(SHRUNK)["kinds"] if (directory.path / SHRUNK).exists() else {}


def hidden_shape(violations: Sequence[Violation], known: Collection[str]) -> str | None:
    """Find among a run's violations a new bug that a known one hides, and return its shape or None.

    A shape is a few words that identify a bug from run to run, such as "read nothing". A run is filed under
    its first violation, so a frequent bug would hide all others. If the shape of that violation is in
    `known`, this looks for a violation of the same kind that blames another kind of operation. If there are
    several, the shortest shape is returned.
    """
    first = nearest(violations)
    of_same_kind = [
        violation
        for violation in violations
        if violation.kind == first.kind and violation.evidence.get(SIGNATURE)
    ]
    if not of_same_kind or grouped_shape(of_same_kind[0]) not in known:
        return None
    # Witnesses that blame the same kind of operation are most likely of one bug, whatever else they have.
    known_culprits = {"", *map(blamed_in, known)}
    new_ones = (other for other in of_same_kind if blamed_in(grouped_shape(other)) not in known_culprits)
    return min((other.evidence[SIGNATURE]["shape"] for other in new_ones), key=len, default=None)


def signed(
    result: CheckResult, history: History, faults: Sequence[FaultRecord], directory: RunDirectory
) -> CheckResult:
    """Add a signature, which tells different bugs apart, to each violation of a check, and sort them.

    This uses the files that `shrink` and `explore` have left in the run's directory.
    """
    if not result.violations:
        return result
    shrunk = read_shrunk(directory)
    injected = injection_times(faults, history)
    violations = []
    for violation in result.violations:
        with_signature = _sign(violation, history, faults, injected)
        violations.append(with_shrunk(with_signature, shrunk.get(violation.kind, {})))
    # Isolation anomalies keep their order: the check's reason says which levels the first one rules out.
    if not any("anomaly" in violation.evidence for violation in violations):
        violations.sort(key=_rank_in_time)
    if (directory.path / HEADLINE).exists():
        shape = directory.read(HEADLINE)["shape"]
        violations.sort(key=lambda violation: violation.evidence[SIGNATURE]["shape"] != shape)
    reason = result.reason.replace(result.violations[0].summary, violations[0].summary)
    return replace(result, violations=violations, reason=reason)


def _sign(
    violation: Violation, history: History, faults: Sequence[FaultRecord], injected: Mapping[str, int]
) -> Violation:
    """Add a signature to a violation's evidence: a few facts by which different bugs are told apart.

    `injected` has the time at which each fault began.
    """
    evidence = violation.evidence
    signature: dict[str, Any] = {"shape": _shape(evidence)}
    seen = _time_seen(evidence, history)
    if seen is not None:
        signature["seen"] = seen
        if _shows_its_end(evidence):
            signature["after"] = sorted(
                {fault.fault for fault in faults if injected.get(fault.id, inf) <= seen}
            )
    if _is_exit(violation):
        return _sign_crash(violation, signature)
    came_before_faults = seen is not None and seen < min(injected.values(), default=inf)
    if not injected or (came_before_faults and _shows_its_end(evidence)):
        signature["needs"] = []  # it needs no fault, which is known without shrinking
    return replace(violation, evidence={**evidence, SIGNATURE: signature})


def _is_exit(violation: Violation) -> bool:
    return violation.kind == "CRASH" and "status" in violation.evidence


def with_shrunk(violation: Violation, known: Mapping[str, Any]) -> Violation:
    """Add to a violation's signature the faults and files that `shrink` has found to cause it.

    A violation without a signature is returned as it is.
    """
    if SIGNATURE not in violation.evidence:
        return violation
    signature = dict(violation.evidence[SIGNATURE])
    if known.get("harmful_files") is not None:
        signature["files"] = known["harmful_files"]
    if known.get("needs") is not None and not _is_exit(violation):
        signature.setdefault("needs", known["needs"])
    return replace(violation, evidence={**violation.evidence, SIGNATURE: signature})


def first_in_time(results: Sequence[CheckResult]) -> list[CheckResult]:
    """Order the failed checks by when their first violations showed. Later ones may only be consequences."""
    failed = [result for result in results if result.violations]
    in_time = iter(sorted(failed, key=lambda result: _rank_in_time(result.violations[0])))
    # The failed checks swap places among themselves, and the others stay where they are.
    return [next(in_time) if result.violations else result for result in results]


def _rank_in_time(violation: Violation) -> tuple[bool, float]:
    # Outages come last: one is dated by its start, but is a violation only much later.
    return "errors" in violation.evidence, violation.evidence[SIGNATURE].get("seen", inf)


def _sign_crash(violation: Violation, signature: Mapping[str, Any]) -> Violation:
    """Return the violation for a crash with its cause added, as read from the exit status and the log.

    The cause goes into the summary, and into the signature by which different bugs are told apart.
    """
    node, status = violation.evidence["node"], violation.evidence["status"]
    cause = cause_of(status, violation.evidence.get("log", ""))
    summary = violation.summary
    if cause.title != status:
        ended = "" if cause.message == status else f" ({status})"
        summary = f"{node} {violation.evidence.get('how', 'exited unexpectedly')}{ended}: {cause.title}."
    more = {"cause": cause.title, SIGNATURE: {**signature, "shape": cause.shape}}
    return Violation(violation.kind, summary, {**violation.evidence, **more})


def _shape(evidence: Mapping[str, Any]) -> str:
    """Return a few words that identify a violation from run to run, given its evidence.

    For an outage, those are the refused kinds of operation and the first words of the commonest error. For a
    wrong answer, they say what the blamed operation did, and then name any function other than reads and
    writes: "get nothing incr", say.
    """
    if "pattern" in evidence:  # a forbidden line in a log
        return str(evidence["pattern"])
    if "errors" in evidence:
        error = str(evidence.get("commonest_error", evidence["errors"])).partition("\n")[0]
        return " ".join([*evidence.get("refused", ()), *WORD.findall(error[:ERROR_CHARACTERS])[:ERROR_WORDS]])
    operations = _operations(evidence)
    stuck_position = evidence.get("stuck", (evidence.get("cut") or {}).get("stuck"))
    blamed = [
        _describe_outcome(operation) for operation in operations if operation["position"] == stuck_position
    ]
    other_functions = {
        operation.get("f") for operation in operations if operation["position"] != stuck_position
    }
    unusual_functions = other_functions.difference(WRITES, ("read", "get"))
    return " ".join([*blamed, *sorted(map(str, unusual_functions))])


def _operations(evidence: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the operations in a violation's evidence.

    If the evidence has a `title`, its `cited_operations` only illustrate that title, and are left out.
    """
    cited = () if "title" in evidence else evidence.get("cited_operations", ())
    return [*evidence.get("operations", ()), *cited]


def _describe_outcome(operation: Mapping[str, Any]) -> str:
    """Say what an operation did, without its values: `get nothing`, `cas applied`."""
    f = operation.get("f")
    if f == "cas":
        return f"cas {'applied' if operation.get('applied', True) else 'refused'}"
    return f"{f} nothing" if f not in WRITES and operation.get("result") is None else str(f)


def _time_seen(evidence: Mapping[str, Any], history: History) -> int | None:
    """Return the time by which the operations of a violation had ended, or else the time that it states."""
    operations = _operations(evidence)
    indices = [bisect_left(history.invoke, operation["position"]) for operation in operations]
    shown = [history[index] for index in indices if index < len(history)]
    ends = [op.end_time if op.status == "ok" else op.time for op in shown]
    seen = max((end for end in ends if end is not None), default=evidence.get("time"))
    return seen if isinstance(seen, int) else None


def _shows_its_end(evidence: Mapping[str, Any]) -> bool:
    """Return whether a violation's evidence shows by what time the whole violation had happened.

    Errors show only when an outage began. Notes may cite only a start, such as the submission of a lost job.
    """
    return "errors" not in evidence and "notes" not in evidence
