"""Renders what a search has covered: how often the protocol's rules and events occurred under each fault.

There is a table for each workload, with the least covered rows first.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from ..simulation.rule_coverage import RuleCoverage
from ..support.documents import Json, typed
from .text import plural, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

ZERO_MARK = "·"
COLUMN_RULE = "|    "
KIND_COLUMNS = len("milestone  ")


class Reached(NamedTuple):
    """A row of the coverage table: how often a protocol rule or an event was seen under each fault.

    `kind` is "rule", "note", or "milestone" for an event that a good search should reach.
    """

    kind: str
    name: str
    counts: Mapping[str, int]


def workloads_of(coverage: RuleCoverage) -> list[str]:
    """Return the workloads that ran, sorted."""
    return sorted({workload for _, _, counts in _every(coverage) for workload in counts})


def reached_under(coverage: RuleCoverage | Json, workload: str) -> tuple[list[str], list[Reached]]:
    """Return the faults that a workload met, and what was reached under each, the least covered first."""
    rows = [
        Reached(kind, name, counts.get(workload, {}))
        for kind, name, counts in _every(typed(RuleCoverage, coverage))
    ]
    faults = sorted(set(chain.from_iterable(row.counts for row in rows)))
    faults.sort(key=lambda fault: fault != "no fault")
    rows.sort(key=lambda row: sum(map(bool, row.counts.values())))
    return faults, rows


def _every(coverage: RuleCoverage) -> Iterator[tuple[str, str, Mapping[str, Mapping[str, int]]]]:
    for kind, reached in (
        ("milestone", coverage.milestones),
        ("rule", coverage.rules),
        ("note", coverage.notes),
    ):
        for name, counts in reached.items():
            yield kind, name, counts


def render_coverage(coverage: RuleCoverage | Json, *, table: bool = False) -> list[str]:
    """Return lines on which protocol rules a search never ran, and how many it ran under each fault.

    With `table`, every count is shown. Only a sample of the runs is counted. So the expected events
    (milestones) that the sample missed are not reported, since other runs may have seen them.
    """
    coverage = typed(RuleCoverage, coverage)
    rules = coverage.rules
    width = terminal_width()
    if not rules:
        return []
    never = ", ".join(name for name in coverage.unreached if name in rules)
    told = f"Rules of the protocol that never ran: {never}" if never else "All rules of the protocol ran"
    lines = wrap(f"{told} (counted in {plural(coverage.runs, 'run')}).", width, rest="  ")
    for workload in workloads_of(coverage):
        faults, rows = reached_under(coverage, workload)
        if table:
            lines += ["", f"Workload {workload}:", "", *_table(faults, rows)]
            continue
        ran = [
            f"{sum(row.kind == 'rule' and row.counts.get(fault, 0) > 0 for row in rows)} "
            f"{'without faults' if fault == 'no fault' else f'during {fault}'}"
            for fault in faults
        ]
        told = f"The {workload} workload exercised this many of the {plural(len(rules), 'rule')}:"
        lines += wrap(f"{told} {', '.join(ran)}.", width, rest="  ")
    return lines


def _table(faults: Sequence[str], rows: Sequence[Reached]) -> list[str]:
    """Return a table of counts. Each fault's name has a line of its own above its column."""
    names = [f"{row.kind:<{KIND_COLUMNS}}{row.name}" for row in rows]
    margin = " " * (max(map(len, names)) + 2)
    lines = [f"{margin}{COLUMN_RULE * step}{fault}" for step, fault in enumerate(faults)]
    for name, row in zip(names, rows, strict=True):
        counts = "".join(f"{short(row.counts.get(fault, 0)):<{len(COLUMN_RULE)}}" for fault in faults)
        lines.append(f"{name:<{len(margin)}}{counts}".rstrip())
    return lines


def short(count: int) -> str:
    """Return a count in few characters: 999, 12k, 3M."""
    for unit, size in (("M", 1_000_000), ("k", 1_000)):
        if count >= size:
            return f"{count // size}{unit}"
    return str(count) if count else ZERO_MARK
