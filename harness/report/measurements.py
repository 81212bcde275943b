"""Describes a run's measurements, and how many simulated bugs it would have caught, for text and pages."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from .text import as_json, number, plural, shorten

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..store.stored_verdict import Sensitivity

MEASUREMENTS = {
    "seconds": ("length of the run", "{:,.1f} s"),
    "operations": ("operations", "{:,}"),
    "messages_per_operation": ("messages between servers", "{:,.2f} per operation"),
    "stable_p50": ("stable latency, median", "{:,.0f} ms"),
    "stable_p95": ("stable latency, p95", "{:,.0f} ms"),
    "stable_p99": ("stable latency, p99", "{:,.0f} ms"),
    "stable_max": ("stable latency, longest", "{:,.0f} ms"),
    "throughput": ("throughput", "{:,.1f} ok per second"),
    "p50": ("median latency", "{:,.2f} ms"),
    "p95": ("95th percentile", "{:,.2f} ms"),
    "p99": ("99th percentile", "{:,.2f} ms"),
    "max": ("slowest", "{:,.2f} ms"),
    "availability": ("availability", "{:.2%} of operations ok"),
    "served": ("served", "{:.2%} of the time"),
    "longest_outage": ("longest outage", "{:,.2f} s"),
    "recovery": ("slowest recovery", "{:,.2f} s"),
}
"""Label and format of each measurement. Others are shown as they are."""
SIMULATED_BUGS = {
    "stale": "old values returned",
    "lost": "acknowledged writes lost",
    "repeated": "writes applied twice",
    "other-key": "values of another key returned",
    "swapped": "two answers in the wrong order",
}
MAX_EXAMPLES = 3
BLIND_SPOT = "a blind spot of the test, and no bug of yours:"
OUTCOMES = {"fail": "failed", "info": "outcome unknown"}


def sensitivity_sentences(score: Sensitivity) -> Iterator[str]:
    """Say how many simulated bugs the history would have caught, and then which it would miss."""
    silent = score.no_effect
    if not score.bugs:
        told = (
            f"none of {plural(silent, 'simulated bug')} had a visible effect, so none would have been caught"
        )
        yield told if silent else "no bug could be simulated in this history"
        return
    more = f"; {silent:,} more had no visible effect" if silent else ""
    undecided = f"; {score.undecided:,} not decided in time" if score.undecided else ""
    yield f"{score.caught:,} of {plural(score.bugs, 'simulated bug')} would have been caught{more}{undecided}"
    for kind, tally in score.by_kind.items():
        if tally.tried:
            yield f"{SIMULATED_BUGS.get(kind, kind)}: {tally.caught} of {tally.tried} caught"
    for sentence in score.missed[:MAX_EXAMPLES]:
        yield f"{BLIND_SPOT} {sentence}"


def bounded_figure(bound: str, value: float | None) -> str:
    """Return the figure, with its unit, of the measurement that a bound such as "p99<=50ms" is about."""
    if value is None:
        return ""
    from ..judging.measurements import REQUIRABLE

    name = re.split("[<>=]", bound)[0].strip()
    unit = "per second" if name == "throughput" else REQUIRABLE.get(name, "")
    return f"{number(value)} {unit}".rstrip()


def measurement_lines(measurements: Mapping[str, Any], width: int) -> Iterator[str]:
    """Yield the table of measurements."""
    rows = measured_rows(measurements)
    names = max((len(name) for name, _ in rows), default=0)
    numbers = max((len(text.split(" ")[0]) for _, text in rows), default=0)
    for name, text in rows:
        digits, _, unit = text.partition(" ")
        figure = f"{digits:>{numbers}} {unit}" if digits[:1].isdigit() else text
        yield shorten(f"{name:<{names}}  {figure}".rstrip(), width)


def measured_rows(measurements: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return each measurement's name and figure in words, and how the operations of each kind ended."""
    rows: list[tuple[str, str]] = [
        _measured(name, value)
        for name, value in measurements.items()
        if not isinstance(value, (dict, list)) and value is not None
    ]
    rows += [
        (str(f), ", ".join(f"{OUTCOMES.get(kind, kind)} {count:,}" for kind, count in outcomes.items()))
        for f, outcomes in (measurements.get("functions") or {}).items()
    ]
    return rows


def _measured(name: str, value: Any) -> tuple[str, str]:
    words, form = MEASUREMENTS.get(name, (name.replace("_", " "), "{}"))
    if form != "{}" and isinstance(value, (int, float)):
        return words, form.format(value)
    return words, number(value) if isinstance(value, float) else as_json(value)
