"""The verdict of a sweep, as `explore --sweep --json` prints it. It is valid only if every cell is ok."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from .balance import imbalances
from .grid import Experiment, Found, Grid, Result

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..real.search import Progress
    from ..real.space import Space
    from .sweep import Sweep


def verdict_of_sweep(space: Space, sweep: Sweep, progress: Progress) -> dict[str, Any]:
    """Return the verdict, with the grid as a list of rows."""
    experiments = sweep.grid.experiments
    violations, rows = _violations(sweep.grid), _rows(experiments)
    counts = Counter(experiment.result for experiment in experiments)
    doubts = [*sweep.steps.doubts, *_doubts(sweep, counts, {violation["kind"] for violation in violations})]
    books = sweep.steps.books()
    if books is not None and not sweep.is_learning:
        doubts += (
            f"The books don't balance: {imbalance}. That is a bug in splitbrain; please report it."
            for imbalance in imbalances(books, rows)
        )
    trials = f"{len(experiments):,} trials at {len(rows):,} steps of {space.system.name}"
    valid: bool | str
    if counts[Result.BROKEN]:
        valid, reason = False, f"{counts[Result.BROKEN]:,} of {trials} broke a property."
    elif violations:
        valid, reason = (
            False,
            f"{space.system.name} broke a property, but no single step was shown to cause it.",
        )
    elif doubts:
        valid, reason = "unknown", doubts.pop(0)
    else:
        valid, reason = True, f"No violation in {trials}. Every step was reached."
    used = {experiment.fault for experiment in experiments}
    return {
        "valid": valid,
        "reason": reason,
        "system": space.system.name,
        "workload": space.workloads[0],
        "runs": len(progress.case_runs),
        "seconds": round(progress.seconds, 1),
        "violations": violations,
        "trials": {result.value: counts[result] for result in Result},
        "faults": {name: meaning for name, meaning in sweep.steps.faults.items() if name in used},
        "grid": rows,
        "books": books,
        "learned_from": sweep.steps.learned_from,
        "remarks": list(dict.fromkeys([*sweep.steps.caveats(experiments), *doubts, *sweep.steps.remarks])),
        "interrupted": progress.interrupted,
    }


def _doubts(sweep: Sweep, counts: Counter[Result], reported_kinds: set[str]) -> Iterator[str]:
    experiments = sweep.grid.experiments
    if sweep.is_learning:
        yield "The sweep ended before it had learned the steps; allow more --time."
    elif not experiments and not sweep.steps.doubts:
        yield "There is no step at which these faults can strike."
    if not experiments and sweep.failed_lesson:
        yield f"The run without faults is {sweep.failed_lesson}."
    for found in {found.kind: found for found in sweep.grid.in_shared_runs}.values():
        if found.kind not in reported_kinds:
            yield f"{found.kind} showed in {found.run}, among several trials, and in none of them alone."
    lacking = [
        f"{counts[result]:,} {result}" for result in Result if counts[result] and result.startswith("not")
    ]
    if lacking:
        advice = "The sweep was stopped early. Add --resume to go on."
        if not counts[Result.NOT_TRIED]:
            advice = "Add --resume to try them again."
            if counts[Result.NOT_REACHED]:
                advice += " If a step comes only on some calls, as behind a cache, let it come on each."
        yield f"Of {len(experiments):,} trials, some prove nothing: {listed(lacking)}. {advice}"
    yield from sweep.steps.doubts_on(experiments)
    for experiment in {experiment.why: experiment for experiment in experiments if experiment.why}.values():
        yield f"Not judged, {experiment.fault} at `{experiment.step}`: {experiment.why.removesuffix('.')}."


def _violations(grid: Grid) -> list[dict[str, Any]]:
    """Return each finding once, by an experiment that showed it alone if there is one."""
    violations: dict[str, dict[str, Any]] = {}
    for experiment in sorted(grid.experiments, key=lambda experiment: not experiment.was_alone):
        for found in experiment.found:
            violations.setdefault(found.finding, _violation(found, experiment))
    kinds = {violation["kind"] for violation in violations.values()}
    for found in grid.in_shared_runs:
        if found.is_certain and found.kind not in kinds:
            violations.setdefault(found.finding, _violation(found, None))
    return list(violations.values())


def _violation(found: Found, experiment: Experiment | None) -> dict[str, Any]:
    cause = None
    if experiment is not None:
        cause = {name: getattr(experiment, name) for name in ("group", "step", "fault", "rival", "was_alone")}
    told = {name: getattr(found, name) for name in ("kind", "finding", "summary", "run", "found_after")}
    return {**told, "cause": cause}


def _rows(experiments: Sequence[Experiment]) -> list[dict[str, Any]]:
    cells: dict[str, dict[str, dict[str, list[Experiment]]]] = defaultdict(lambda: defaultdict(dict))
    for experiment in experiments:
        cells[experiment.group][experiment.step].setdefault(experiment.fault, []).append(experiment)
    return [
        {"group": group, "step": step, "cells": {fault: _cell(own) for fault, own in row.items()}}
        for group, rows in cells.items()
        for step, row in rows.items()
    ]


def _cell(experiments: Sequence[Experiment]) -> dict[str, Any]:
    """A cell has an experiment for each rival, and the result of the worst."""
    worst = min(experiments, key=lambda experiment: list(Result).index(experiment.result))
    return {
        "result": worst.result.value,
        "kinds": sorted({found.kind for experiment in experiments for found in experiment.found}),
        "rivals": [experiment.rival for experiment in experiments if experiment.rival],
        "run": worst.run,
    }
