"""The kill matrix as text: a row for each search, survivors first."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .kinds import legend
from .progress import LiveLine
from .text import plural, render_table, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Mapping

WORDS = {True: "VALID", False: "INVALID", "unknown": "UNKNOWN"}


class MatrixLine(LiveLine):
    """The line on standard error while a matrix is made."""

    def searching(self, what: str, *, place: int, of: int, seconds: float) -> None:
        """Show which of the searches is going on."""
        self._line = f"{seconds:6.0f} s  search {place + 1} of {of}: {what}"
        self._draw()


def render_matrix(matrix: Mapping[str, Any]) -> str:
    """Return a matrix for people."""
    width = terminal_width()
    lines = [*wrap(f"{WORDS[matrix['valid']]}  {matrix['reason']}", width), ""]
    rows = [_row(bug, cell) for bug in matrix["bugs"] for cell in bug["cells"] if cell["tries"]]
    lines += [render_table(rows, list(rows[0])), ""] if rows else []
    seen = (kind for bug in matrix["bugs"] for cell in bug["cells"] for kind in cell["kinds"])
    lines += legend(seen, width)
    for each in matrix["controls"]:
        if each["kinds"] or each["trouble"]:
            lines += wrap(tell_control(each), width, rest="  ")
            lines += [f"    {each['replay']}"] if each["replay"] else []
    reached = [_reached(system, coverage) for system, coverage in matrix["coverage"].items()]
    if reached:
        reached.sort(key=lambda row: row["never reached"] == "-")
        lines += [""] if lines[-1] else []
        lines += [
            "What the systems did without a bug (rules in a sample of the runs; --html has more):",
        ]
        lines += ["", render_table(reached, list(reached[0]))]
    return "\n".join(lines).rstrip()


def _reached(system: str, coverage: Mapping[str, Any]) -> dict[str, str]:
    """Return how much of a system its controls reached."""
    row = {"system": system}
    for kind in ("milestones", "rules"):
        names = coverage[kind].keys()
        row[kind] = f"{len(names - set(coverage['unreached']))} of {len(names)}"
    row["rules"] += f" in {plural(coverage['runs'], 'run')}"
    return {**row, "never reached": ", ".join(coverage["unreached"]) or "-"}


def _row(bug: Mapping[str, Any], cell: Mapping[str, Any]) -> dict[str, str]:
    return {
        "bug": f"{bug['system']} {' + '.join(bug['bugs'])}",
        "on": where(cell),
        "result": result_of(cell),
        "verdict": verdict_of(bug, cell),
        "runs failed": rate_of(cell),
        "after": "-" if cell["median"] is None else f"{cell['median']:.1f} s",
        "without it": control_of(cell),
    }


def where(cell: Mapping[str, Any]) -> str:
    """Return the backend, and the faults if they were chosen."""
    faults = cell["faults"]
    return cell["on"] if faults is None else f"{cell['on']}: {', '.join(faults) or 'no faults'}"


def result_of(cell: Mapping[str, Any]) -> str:
    """Return what became of a bug, and in how many tries if there were several."""
    many = f" {cell['found']} of {cell['tries']}" if cell["tries"] > 1 else ""
    return f"{cell['result'].upper() if cell['result'] == 'survived' else cell['result']}{many}"


def verdict_of(bug: Mapping[str, Any], cell: Mapping[str, Any]) -> str:
    """Return the kinds of violation that were seen, or the expected ones if there was none."""
    if cell["trouble"]:
        return str(cell["trouble"])
    if not cell["kinds"]:
        return f"none of {', '.join(bug['verdicts'])}"
    wanted = f" (not {', '.join(bug['verdicts'])})" if cell["result"] == "other verdict" else ""
    return ", ".join(cell["kinds"]) + wanted


def rate_of(cell: Mapping[str, Any]) -> str:
    """Return how many runs failed, as a rate per 1,000 if there were several failures."""
    if not cell["runs"]:
        return "-"
    if cell["failures"] > 1:
        return f"{cell['per_1000']:,.2f} in 1,000"
    return f"{cell['failures']} in {cell['runs']:,}"


def control_of(cell: Mapping[str, Any]) -> str:
    """Return what the unmutated system showed under the same conditions."""
    control = cell["control"]
    if control["kinds"]:
        return f"{', '.join(control['kinds'])}!"
    if control["runs"]:
        return "silent"
    return "failed" if control["trouble"] else "-"


def tell_control(control: Mapping[str, Any]) -> str:
    """Return what a system without a bug did that it should not have, as one sentence."""
    under = f" under the plan of {control['plan_of']}" if control["plan_of"] else ""
    told = control["trouble"] or f"{', '.join(control['kinds'])}: {control['summary']}"
    return f"{control['system']} without a bug, on {where(control)}{under}: {told}"
