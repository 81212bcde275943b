"""Checks a history of a workload key by key, and turns the reports into a verdict with a certificate."""

from __future__ import annotations

import time
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ..budget import Budget, BudgetExceeded, Watch
from ..models.base import Call, ModelMismatch, load
from ..result import Certificate, CheckResult, Valid, Violation
from ..values import show, show_name
from .report import Anomaly, Report, Subject, counted

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from splitbrain.histories.history import History, Operation

    from ..models.base import Model, WorkloadModel

FINAL_FUNCTIONS = frozenset({"final-read", "final-dequeue", "rewind"})
"""Functions that belong to the final phase by their name."""
MAX_VIOLATIONS_PER_KIND = 10
"""How many violations of one kind are reported."""
METHOD = "anomalies"


def check_workload(history: History, model: WorkloadModel, budget: Budget, *, keyed: bool) -> CheckResult:
    """Look for the workload's anomalies: on each key by itself if `keyed`, or else in the whole history.

    Raises:
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    began = time.monotonic()
    keyed = keyed and not model.spans_keys
    history = history.as_written() if model.as_written else history
    violations: list[Violation] = []
    semantics = {"model": model.name, "keyed": keyed}
    certificate: Certificate | None = None
    valid: Valid = "unknown"
    reports: list[tuple[Any, Report]] = []
    try:
        reports.extend(_reports(history, model, budget, keyed=keyed))
        reason = _untested(reports, keyed=keyed)
    except BudgetExceeded as exceeded:
        reason = f"Not decided: {exceeded} was reached."
    found: dict[str, int] = defaultdict(int)
    for key, report in reports:
        for anomaly in report.anomalies:
            found[anomaly.name] += 1
            if found[anomaly.name] <= MAX_VIOLATIONS_PER_KIND:
                violations.append(_violation(anomaly, key, keyed=keyed))
    if violations:
        valid = False
        reason = violations[0].summary
        first = violations[0].evidence
        if (total := sum(found.values())) > len(violations):
            counts = ", ".join(f"{count:,} {name}" for name, count in found.items())
            reason += f" Of {total:,} violations in all ({counts}), {len(violations)} have a witness."
        certificate = {
            "kind": "workload-anomaly",
            **semantics,
            "anomaly": first["anomaly"],
            "at": first["stuck"],
        }
    elif not reason:
        valid = True
        reason = _summary(reports, model)
        certificate = {"kind": "workload-valid", **semantics, "operations": len(history)}
    seconds = time.monotonic() - began
    return CheckResult(model.name, valid, METHOD, reason, violations, certificate, len(history), seconds)


def _reports(
    history: History, model: WorkloadModel, budget: Budget, *, keyed: bool
) -> Iterator[tuple[Any, Report]]:
    check = load(model.checked_by)
    scanned = Watch(budget).over(history, "scanning the operations")
    by_name = {number for number, name in enumerate(history.functions) if name in FINAL_FUNCTIONS}
    final = {*history.final, *(index for index, f in enumerate(history.f) if f in by_name)}
    for operations in operations_by_key(history, model, scanned, keyed=keyed):
        yield (
            operations[0].key,
            check(Subject(operations, final, bool(history.nemesis), budget, history.versions)),
        )


def operations_by_key(
    history: History, model: Model, operations: Iterable[Operation], *, keyed: bool
) -> list[list[Operation]]:
    """Group a history's operations by key. Failed ones with a function that the model lacks are left out.

    Raises:
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    groups: dict[int, list[Operation]] = defaultdict(list)
    for operation in operations:
        ok = operation.status == "ok"
        problem = model.complaint(Call(operation.f, operation.value, operation.result, ok, operation.applied))
        if problem and (operation.status != "fail" or operation.f in model.functions):
            raise ModelMismatch(
                f"The operation at {operation.place} doesn't fit the model {model.name}:"
                f" {show_name(operation.f)} {problem}."
            )
        if not problem:
            groups[history.key[operation.index] if keyed else 0].append(operation)
    return list(groups.values())


def _untested(reports: Sequence[tuple[Any, Report]], *, keyed: bool) -> str:
    """Return why the absence of anomalies proves nothing for some key, or ""."""
    if not reports:
        return "The history has no operations, so nothing was tested."
    any_tested = not all(report.untested for _, report in reports)
    for key, report in reports:
        if report.untested and not (report.is_optional and any_tested):
            return f"On key {show(key)}, {report.untested}." if keyed else f"{_capital(report.untested)}."
    return ""


def _summary(reports: Sequence[tuple[Any, Report]], model: WorkloadModel) -> str:
    key, first = next(each for each in reports if not each[1].untested)
    if len(reports) == 1:
        return _capital(first.summary)
    keys = counted(len(reports), "key")
    return f"Each of {keys} is valid as {model.name}. On key {show(key)}, for example, {first.summary}"


def _violation(anomaly: Anomaly, key: Any, *, keyed: bool) -> Violation:
    # A picture has no way to draw an operation that did not happen. The sentence names it.
    shown = {each.invoke: each for each in anomaly.shown or [anomaly.blamed] if each.status != "fail"}
    evidence = {
        "anomaly": anomaly.name,
        **({"key": key} if keyed else {}),
        "stuck": anomaly.blamed.invoke,
        **(anomaly.details or {}),
    }
    if shown:
        evidence["operations"] = [_described(shown[position], keyed=keyed) for position in sorted(shown)]
    sentence = f"On key {show(key)}, {anomaly.sentence}." if keyed else f"{_capital(anomaly.sentence)}."
    return Violation(anomaly.name, sentence, evidence)


def _described(operation: Operation, *, keyed: bool) -> dict[str, Any]:
    return {
        "position": operation.invoke,
        "process": operation.process,
        "f": operation.f,
        **({} if keyed or operation.key is None else {"key": operation.key}),
        "value": operation.value,
        "result": operation.result,
        "status": operation.status,
        "invoke": operation.invoke,
        "complete": operation.complete,
    }


def _capital(sentence: str) -> str:
    return sentence[:1].upper() + sentence[1:]
