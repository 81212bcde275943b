"""The matrix of seeded bugs as text: a row for each bug and column, with the bugs that survived first.

A seeded bug is a deliberate mistake in a reference system. It survives if no search finds it. A `Column` is a
backend with a choice of faults, and a `Cell` sums up the searches (`tries`) for one bug in one column. A
control is the same search without the bug. If it shows a violation (`kinds`) or an error (`trouble`), a
failure with the bug proves little, so that is told right below the headline.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ...report.card.of_conclusion import card_of_conclusion
from ...report.card.text import as_text as card_as_text
from ...report.card.text import command_line, joined
from ...report.text import GAP, plural, render_table, terminal_width, wrap
from ...report.verdict import legend

if TYPE_CHECKING:
    from ...simulation.rule_coverage import RuleCoverage
    from .results import BugRow, Cell, Column, Matrix, SearchWithoutBug

RETRY_SECONDS = 600
"""The search time that is suggested for a bug that survived."""


def render_matrix(matrix: Matrix, *, verbose: bool = False) -> str:
    """Return the table and the verdict of `bugs --matrix` as text. `verbose` adds each system's coverage."""
    width = terminal_width()
    alarms = [control for control in matrix.controls if control.kinds or control.trouble]
    cells = [(bug, cell) for bug in matrix.bugs for cell in bug.cells if cell.tries]
    rows = [_row(*cell) for cell in cells]
    reached = [_describe_reach(system, coverage) for system, coverage in matrix.coverage.items()]
    # Systems with something that was never reached come first.
    reached.sort(key=lambda row: row["never reached"] == "-")
    limits = []
    if not matrix.controls:
        limits = wrap("No system was run without its bug, so a failure may have another cause.", width)
    elif verbose and reached:
        title = "Coverage without a seeded bug (rules are counted in a sample of the runs):"
        limits = [title, render_table(reached, list(reached[0]))]
    elif gaps := [row["system"] for row in reached if row["never reached"] != "-"]:
        limits = wrap(f"Some steps of the protocol of {listed(gaps)} never ran; --verbose lists them.", width)
    commands = [f"repeat: {alarm.replay}" for alarm in alarms if alarm.replay]
    # Suggest a longer search for the first survivor only.
    for bug in [bug for bug, cell in cells if cell.result == "survived"][:1]:
        seeded = (word for name in bug.bugs for word in ("--bug", name))
        commands.append(command_line("next", "explore", bug.system, *seeded, "--time-limit", RETRY_SECONDS))
    return joined(
        [
            [
                card_as_text(card_of_conclusion(matrix)._replace(steps=()), width=width),
                *(line for alarm in alarms for line in wrap(tell_control(alarm), width, GAP)),
            ],
            [render_table(rows, list(rows[0]))] if rows else [],
            legend((kind for _, cell in cells for kind in cell.kinds), width),
            limits,
            commands or ["next:   add --html FILE.html to see this in a browser"],
        ]
    )


def _describe_reach(system: str, coverage: RuleCoverage) -> dict[str, str]:
    """Return a table row on how many of a system's protocol rules and expected events its runs reached.

    Only runs without a seeded bug are counted.
    """
    row = {"system": system}
    for kind, names in (("milestones", coverage.milestones.keys()), ("rules", coverage.rules.keys())):
        row[kind] = f"{len(names - set(coverage.unreached))} of {len(names)}"
    row["rules"] += f" in {plural(coverage.runs, 'run')}"
    return {**row, "never reached": ", ".join(coverage.unreached) or "-"}


def _row(bug: BugRow, cell: Cell) -> dict[str, str]:
    return {
        "bug": f"{bug.system} {' + '.join(bug.bugs)}",
        "on": where(cell),
        "result": result_of(cell),
        "verdict": verdict_of(bug, cell),
        "runs failed": rate_of(cell),
        "found after": "-" if cell.median is None else f"{cell.median:.1f} s",
        "without the bug": control_of(cell),
    }


def where(cell: Column) -> str:
    """Return the heading of a matrix's column: its backend, and its faults if they were chosen."""
    faults = cell.faults
    return cell.on if faults is None else f"{cell.on}: {', '.join(faults) or 'no faults'}"


def result_of(cell: Cell) -> str:
    """Return the result for a bug, and in how many tries if there were several."""
    many = f" {cell.found} of {cell.tries}" if cell.tries > 1 else ""
    return f"{cell.result.upper() if cell.result == 'survived' else cell.result}{many}"


def verdict_of(bug: BugRow, cell: Cell) -> str:
    """Return the kinds of violation that were seen, or the expected ones if there was none."""
    if cell.trouble:
        return str(cell.trouble)
    if not cell.kinds:
        return f"none of {', '.join(bug.verdicts)}"
    wanted = f" (not {', '.join(bug.verdicts)})" if cell.result == "other verdict" else ""
    return ", ".join(cell.kinds) + wanted


def rate_of(cell: Cell) -> str:
    """Return how many runs failed, as a rate per 1,000 if there were several failures."""
    if not cell.runs:
        return "-"
    if cell.failures > 1:
        return f"{cell.per_1000:,.2f} in 1,000"
    return f"{cell.failures} in {cell.runs:,}"


def control_of(cell: Cell) -> str:
    """Return a short text on how the system did in the same search without the seeded bug."""
    control = cell.control
    if control.kinds:
        return f"{', '.join(control.kinds)}!"
    if control.runs:
        return "passed"
    return "error" if control.trouble else "-"


def tell_control(control: SearchWithoutBug) -> str:
    """Describe the violation or error of a system without a seeded bug."""
    under = f" under the plan of {control.plan_of}" if control.plan_of else ""
    told = control.trouble or f"{', '.join(control.kinds)}: {control.summary}"
    return f"{control.system} without a bug, on {where(control)}{under}: {told}"
