"""Builds the table of `bugs --matrix` from search results: a row for each bug, a column for each set-up.

A search may be repeated several times. A bug's failures per 1,000 seeds are the failures of all its searches,
divided by all the seeds that they ran. That is the best estimate from searches that stop at their first
failure. In the median time, a search that found nothing counts as infinitely long.
"""

from __future__ import annotations

from collections import Counter
from statistics import median_low
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ... import steps
from ...backends.capabilities import is_simulated
from ...faults.base import not_promised
from ...judging.conclusion.summary import Summary, summary_of
from ...judging.rules.objections import Doubt
from ...plugins import registry
from ...simulation.rule_coverage import RuleCoverage
from ...support.documents import typed
from ...verdict import Cause
from .results import BugRow, Cell, ControlResult, Matrix, SearchWithoutBug
from .results import Column as ShownColumn

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .matrix import Column
    from .searches import BugSearchResult
    from .targets import Target

NEVER = float("inf")

SURVIVED, OTHERWISE, FOUND, NOT_TRIED = "survived", "other verdict", "found", "not tried"
"""Results for a bug: never found, found as an unexpected kind of violation, found, not applicable."""
MASKED = "fails anyway"
"""The system violates the same property without the bug, so a failure says nothing about the bug."""
WORST_FIRST = (SURVIVED, OTHERWISE, MASKED, FOUND, NOT_TRIED)


def summarise(
    targets: Sequence[Target], columns: Sequence[Column], found: Sequence[BugSearchResult], *, cut_short: bool
) -> Matrix:
    """Return the bug matrix, with the undetected bugs first."""
    rows = [_row(target, columns, found) for target in targets]
    rows.sort(key=_hardness)
    controls = [_control(result) for result in found if not result.search.bugs]
    return _conclude(rows, controls, sum(result.runs for result in found), cut_short=cut_short).stated(
        Matrix,
        columns=tuple(ShownColumn(on=column.on, faults=column.faults) for column in columns),
        bugs=tuple(rows),
        controls=tuple(controls),
        coverage={
            result.search.system: typed(RuleCoverage, result.coverage)
            for result in reversed(found)
            if result.coverage and result.search.faults is None
        },
    )


def _conclude(
    rows: Sequence[BugRow], controls: Sequence[SearchWithoutBug], runs: int, *, cut_short: bool
) -> Summary:
    """Return the overall verdict of `bugs --matrix`, given its rows and its searches without a seeded bug.

    The verdict is INVALID if one of those `controls` violated a property that its system claims. It is
    UNKNOWN if a control had an error, or if a search missed its bug.
    """
    accused = sorted({control.system for control in controls if control.kinds and control.promised})
    results = Counter(cell.result for row in rows for cell in row.cells)
    tried = results.total() - results[NOT_TRIED]
    sentence = f"{results[FOUND]} of {tried} searches found their bug"
    doubts = []
    if cut_short:
        doubts.append(
            Doubt(
                Cause.INTERRUPTED,
                f"The search for the seeded bugs was interrupted: {sentence}.",
                steps.TO_ITS_END,
            )
        )
    if with_errors := sorted({control.system for control in controls if control.trouble}):
        doubts.append(
            Doubt(
                Cause.NOT_DECIDED,
                f"{sentence}, and the runs of {listed(with_errors)} without a seeded bug had errors.",
                steps.CORRECT_IT,
            )
        )
    if not tried:
        doubts.append(
            Doubt(Cause.TESTED_TOO_LITTLE, "There was no seeded bug to search for.", steps.CORRECT_IT)
        )
    if results[FOUND] < tried:
        doubts.append(Doubt(Cause.TESTED_TOO_LITTLE, f"{sentence}.", steps.MORE_TIME))
    violated = f"Without any seeded bug, {listed(accused)} violated a property." if accused else ""
    return summary_of(
        runs, f"{sentence}.", violated, doubts, is_violated=bool(accused), interrupted=cut_short
    )


def _row(target: Target, columns: Sequence[Column], found: Sequence[BugSearchResult]) -> BugRow:
    first = target.bugs[0]
    cells = [_cell(target, column, found) for column in columns]
    return BugRow(
        system=target.system,
        bugs=tuple(target.names),
        number="+".join(bug.number for bug in target.bugs),
        summary=first.summary,
        source=first.source,
        verdicts=tuple(target.verdicts),
        worst=min((cell.result for cell in cells), key=WORST_FIRST.index),
        cells=tuple(cells),
    )


def _cell(target: Target, column: Column, found: Sequence[BugSearchResult]) -> Cell:
    here = [
        attempt
        for attempt in found
        if attempt.search.system == target.system and (attempt.search.on, attempt.search.faults) == column
    ]
    tries = [attempt for attempt in here if attempt.search.bugs == target.names]
    hits = [attempt for attempt in tries if attempt.kinds]
    good = [attempt for attempt in hits if set(attempt.kinds) & set(target.verdicts)]
    times = [attempt.seconds if attempt.kinds else NEVER for attempt in tries]
    middle = median_low(times) if times else NEVER
    runs = sum(attempt.runs for attempt in tries)
    kinds = Counter(kind for attempt in hits for kind in attempt.kinds)
    plan = target.names[0] if not is_simulated(column.on) else ""
    controls = [control for control in here if not control.search.bugs and control.search.plan_of == plan]
    anyway = {kind for control in controls for kind in control.kinds}
    # A faithful protocol is its own control, and is meant to fail.
    telling = [
        attempt
        for attempt in good
        if target.is_faithful or (set(target.verdicts) - anyway) & set(attempt.kinds)
    ]
    results = {FOUND: telling, MASKED: good, OTHERWISE: hits, SURVIVED: tries}
    return Cell(
        on=column.on,
        faults=column.faults,
        result=next((result for result, some in results.items() if some), NOT_TRIED),
        tries=len(tries),
        found=len(telling),
        runs=runs,
        failures=len(hits),
        per_1000=round(1000 * len(hits) / runs, 2) if runs else None,
        median=None if middle == NEVER else round(middle, 2),
        kinds=dict(kinds.most_common()),
        trouble=next((attempt.error for attempt in tries if attempt.error), ""),
        replay=next((attempt.replay for attempt in good or hits), ""),
        control=ControlResult(
            runs=sum(control.runs for control in controls),
            kinds=tuple(sorted(anyway)),
            trouble=next((control.error for control in controls if control.error), ""),
        ),
    )


def _hardness(row: BugRow) -> tuple[Any, ...]:
    """Return a sort key for a bug's row in the matrix, which puts the hardest bugs to find first.

    Rows are ordered by their worst result, then by the searches that missed the bug, and then by how rarely a
    run hit it.
    """
    missed = [cell.tries - cell.found for cell in row.cells]
    rates = [cell.per_1000 for cell in row.cells if cell.per_1000 is not None]
    return (
        WORST_FIRST.index(row.worst),
        -max(missed),
        min(rates, default=NEVER),
        row.system,
        row.bugs,
    )


def _control(found: BugSearchResult) -> SearchWithoutBug:
    search = found.search
    system = registry.find("systems", search.system).value
    return SearchWithoutBug(
        system=search.system,
        on=search.on,
        faults=search.faults,
        plan_of=search.plan_of or None,
        runs=found.runs,
        seconds=round(found.seconds, 2),
        promised=not not_promised(system, search.faults or ()),
        kinds=tuple(found.kinds),
        summary=found.summary,
        trouble=found.error,
        replay=found.replay or None,
    )
