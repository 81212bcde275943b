"""Renders the table of `bugs --matrix` as a self-contained HTML page without scripts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import asdict

from ...report.card.of_run import WORDS
from ...report.coverage import reached_under, short, workloads_of
from ...report.pages import render
from ...report.text import plural, printable
from .report import control_of, rate_of, result_of, tell_control, verdict_of, where

if TYPE_CHECKING:
    from ...simulation.rule_coverage import RuleCoverage
    from .results import BugRow, Cell, Matrix


def render_matrix_page(matrix: Matrix) -> str:
    """Return the page of a matrix."""
    return render(
        "matrix.html",
        word=WORDS[matrix.valid],
        reason=printable(matrix.reason),
        columns=[where(column) for column in matrix.columns],
        rows=[{**asdict(bug), "cells": [_cell(bug, cell) for cell in bug.cells]} for bug in matrix.bugs],
        coverage=[_coverage(name, each) for name, each in sorted(matrix.coverage.items())],
        alarms=[
            {"told": printable(tell_control(each)), "replay": each.replay}
            for each in matrix.controls
            if each.kinds or each.trouble
        ],
    )


def _cell(bug: BugRow, cell: Cell) -> dict[str, Any]:
    rate = f"{rate_of(cell)} runs"
    if cell.median is not None:
        rate += f" · {cell.median:.1f} s"
    return {
        "class": cell.result.replace(" ", "-"),
        "result": result_of(cell),
        "verdict": printable(verdict_of(bug, cell)) if cell.tries else "",
        "rate": rate if cell.tries else "",
        "control": control_of(cell),
        "alarm": bool(cell.control.kinds),
    }


def _coverage(system: str, coverage: RuleCoverage) -> dict[str, Any]:
    """Return the coverage of a system as one table, whose columns are the faults of each workload."""
    tables = [(name, *reached_under(coverage, name)) for name in workloads_of(coverage)]
    counted: dict[tuple[str, str], list[int]] = {}
    for _, faults, rows in tables:
        for row in rows:
            counted.setdefault((row.kind, row.name), []).extend(row.counts.get(fault, 0) for fault in faults)
    ordered = sorted(counted.items(), key=lambda item: sum(map(bool, item[1])))
    return {
        "name": system,
        "runs": plural(coverage.runs, "run"),
        "unreached": coverage.unreached,
        "workloads": [{"name": name, "faults": faults} for name, faults, _ in tables],
        "rows": [
            {
                "kind": kind,
                "name": name,
                "reached": any(counts) or name not in coverage.unreached,
                "counts": [short(each) for each in counts],
            }
            for (kind, name), counts in ordered
        ],
    }
