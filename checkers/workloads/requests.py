"""Workloads without shared state: echo and unique ids."""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from typing import TYPE_CHECKING

from ..values import freeze, same, show
from .report import Anomaly, Report, Subject, counted, named

if TYPE_CHECKING:
    from splitbrain.histories.history import Operation


def check_echo(subject: Subject) -> Report:
    """Check that the answer to each echo request repeats the request.

    As in Maelstrom, an error or a timeout counts as a wrong answer too, but here only if no faults were
    injected.
    """
    anomalies = []
    answered = 0
    for echo in subject.operations:
        subject.budget.spend()
        if echo.status == "ok":
            answered += 1
            answer = echo.result
            if isinstance(answer, Mapping) and "echo" in answer and not same(answer, echo.value):
                answer = answer["echo"]
            if not same(answer, echo.value):
                sentence = f"{named(echo)} sent {show(echo.value)} and got back {show(answer)}"
                anomalies.append(Anomaly("wrong-echo", sentence, echo))
        elif echo.complete is not None and not subject.has_faults:
            error = "" if echo.error is None else f" ({show(echo.error)})"
            sentence = f"{named(echo)} got no echo{error}, although no fault was injected"
            anomalies.append(Anomaly("missing-echo", sentence, echo))
    summary = f"{counted(answered, 'request')} came back unchanged."
    return Report(anomalies, summary, "" if answered else "no echo succeeded, so nothing was tested")


def check_unique_ids(subject: Subject) -> Report:
    """No two calls return the same id."""
    anomalies = []
    first: dict[Hashable, Operation] = {}
    for call in subject.operations:
        subject.budget.spend()
        if call.status == "ok" and (earlier := first.setdefault(freeze(call.result), call)) is not call:
            sentence = f"the id {show(call.result)} was returned twice: to {named(earlier)} and {named(call)}"
            anomalies.append(Anomaly("duplicate-id", sentence, call, [earlier, call]))
    summary = f"{counted(len(first), 'id')} generated, with no duplicate."
    return Report(anomalies, summary, "" if first else "no id was generated, so nothing was tested")
