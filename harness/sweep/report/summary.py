"""The verdict of a sweep, for the terminal and as a page: a grid of steps by faults, and each finding."""

from __future__ import annotations

import re
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import asdict, replace

from ...report.card.commands import Typed
from ...report.card.of_search import card_of_runs
from ...report.card.parts import WARNING, Card, rows_of, with_warnings_first
from ...report.card.text import as_text as card_as_text
from ...report.card.text import command_line, indented
from ...report.pages import render
from ...report.text import GAP, plural, printable, terminal_width, wrap
from ...store.directory import RunDirectory, is_run
from ...store.stored_verdict import word_of
from ..grid import RIVAL_PLACES
from .race import Race, brief, race_of, render_race, shorten_step

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..grid import Experiment, Found
    from ..results import Cell, MessageGroup, Row, SweepFinding, SweepVerdict

MIN_STEP_WIDTH = 30
MAX_RACE_LINES, MAX_RACE_ROWS = 14, 23
"""The messages of a race in the terminal, and the rows that they may take."""
SHORT_RESULTS = {"not reached": "missed", "not judged": "unjudged", "not tried": "."}
LEGEND = {
    "not reached": "missed: the fault did not strike this step",
    "not judged": "unjudged: the run proved nothing",
    "not tried": "a dot: not tried yet",
}


def card_of_sweep(verdict: SweepVerdict, asked: Typed | None = None) -> Card:
    """Return the card of a sweep. `asked` is the command that has started it."""
    asked = asked or Typed(("explore", verdict.system), (("--sweep",),))
    card = card_of_runs(replace(verdict, reason=brief_heading(verdict.reason)), asked, verdict.seconds)
    rows = [
        *card.rows,
        *rows_of(WARNING if verdict.valid is True else "note", map(brief_heading, verdict.remarks)),
        *rows_of("found", [violation.summary for violation in verdict.violations]),
        *rows_of("runs", [f"{verdict.runs:,} in {verdict.seconds:.0f} s"]),
    ]
    places = [*rows_of("steps", verdict.learned_from[-1:]), *rows_of("page", [verdict.page])]
    return with_warnings_first(card._replace(rows=rows, places=places))


def render_sweep(verdict: SweepVerdict, asked: Typed | None = None) -> str:
    """Return the verdict as text, with its grid and the messages of each finding."""
    width = terminal_width()
    card = card_of_sweep(verdict, asked)
    card = card._replace(rows=[row for row in card.rows if row.label != "found"])  # each has a section
    findings = [_finding(violation, width) for violation in verdict.violations]
    appendix = [_grid(verdict, width), _not_struck(verdict.messages, width), *findings]
    return card_as_text(card, width=width, appendix=appendix)


def render_sweep_page(verdict: SweepVerdict) -> str:
    """Return the verdict as a page."""
    findings = [
        {
            **asdict(violation),
            "sentence": _cause_in_words(violation),
            "race": _race_in(violation),
            "command": command_line("repeat", "replay", violation.run).removeprefix("repeat: "),
        }
        for violation in verdict.violations
    ]
    numbers = {finding["kind"]: number for number, finding in reversed(list(enumerate(findings, start=1)))}
    return render(
        "sweep.html",
        verdict=verdict,
        word=word_of(verdict),
        groups=_groups(verdict),
        findings=findings,
        numbers=numbers,
    )


def announcement(found: Found, experiment: Experiment | None) -> str:
    """Return the line that shows a finding while the sweep goes on."""
    cause = "the plain load"
    if experiment is not None:
        cause = f"{experiment.fault} at `{brief(experiment.step)}` ({brief_heading(experiment.group)})"
    return printable(f"Found {found.kind} by {cause}: {found.summary} See {found.run}")


def brief_heading(heading: str) -> str:
    """Shorten each long SQL statement that stands between backticks in `heading` to its verb and table."""
    return re.sub(r"`([^`]+)`", lambda step: f"`{brief(step[1])}`", heading)


def _groups(verdict: SweepVerdict) -> list[tuple[str, list[Row]]]:
    """Return the rows of a sweep's table by heading. A heading names the competing operations tried."""
    groups = []
    places = tuple(RIVAL_PLACES.values())  # each of those is also tried in the usual place
    for name, grouped in groupby(verdict.grid, key=lambda row: row.group):
        rows = list(grouped)
        heading = name
        named = (rival for row in rows for cell in row.cells.values() for rival in cell.rivals)
        if rivals := dict.fromkeys(rival for rival in named if not rival.endswith(places)):
            heading += f" (rivals: {', '.join(rivals)})"
        groups.append((heading, rows))
    return groups


def _cell_text(cell: Cell | None) -> str:
    if cell is None:
        return "-"
    return printable("+".join(cell.kinds) or SHORT_RESULTS.get(cell.result, cell.result))


def _is_folded(row: Row) -> bool:
    return all(cell.result in ("ok", "not tried") for cell in row.cells.values())


def _folded(rows: Sequence[Row]) -> str:
    """Return a summary, such as "3 steps all ok", of the table's rows that are not shown one by one."""
    results = [{cell.result for cell in row.cells.values()} for row in rows]
    counts = {"all ok": results.count({"ok"}), "not tried yet": results.count({"not tried"})}
    counts["ok so far"] = len(rows) - sum(counts.values())
    return ", ".join(f"{plural(count, 'step')} {words}" for words, count in counts.items() if count)


def _grid(verdict: SweepVerdict, width: int) -> list[str]:
    """Return the lines of a sweep's table of results, with only the rows that need attention.

    The other rows are counted under each heading, and are listed on the HTML page.
    """
    shown = [row for row in verdict.grid if not _is_folded(row)]
    faults = list(verdict.faults)
    parts = [fault.rpartition("-") for fault in faults]
    widths = [
        max(len(top), len(bottom), *(len(_cell_text(row.cells.get(fault))) for row in shown))
        for fault, (top, _, bottom) in zip(faults, parts, strict=True)
    ]
    longest_step = max((len(brief(row.step)) for row in shown), default=0)
    room = width - sum(widths) - len(GAP) * (len(widths) + 1)
    step_width = min(longest_step, max(MIN_STEP_WIDTH, room))

    def line(step: str, cells: Sequence[str]) -> str:
        padded = (cell.ljust(column_width) for cell, column_width in zip(cells, widths, strict=True))
        return GAP.join(
            ["", shorten_step(printable(brief(step)), step_width).ljust(step_width), *padded]
        ).rstrip()

    heads = [line("", [part[place] for part in parts]) for place in (0, 2)]
    lines = list(filter(None, heads)) if shown else []
    for heading, rows in _groups(verdict):
        folded = _folded(list(filter(_is_folded, rows)))
        if all(map(_is_folded, rows)):
            lines += wrap(f"{brief_heading(heading)}: {folded}", width, rest=GAP)
            continue
        lines += wrap(brief_heading(heading), width)
        lines += [
            line(row.step, [_cell_text(row.cells.get(fault)) for fault in faults])
            for row in rows
            if not _is_folded(row)
        ]
        lines += [f"{GAP}and {folded}"] if folded else []
    results = {cell.result for row in shown for cell in row.cells.values()}
    if legend := [meaning for result, meaning in LEGEND.items() if result in results]:
        lines += wrap(f"({'; '.join(legend)})", width)
    return lines


def _not_struck(messages: Sequence[MessageGroup], width: int) -> list[str]:
    """Return lines that count the kinds of message at which no fault was tried, by reason.

    Those that prevent a pass are left out, since a remark names them.
    """
    groups = [group for group in messages if group.status not in ("struck", "not-struck")]
    lines = [
        line
        for group in groups
        for line in wrap(f"{group.meaning}: {plural(len(group.kinds), 'kind')}", width, GAP)
    ]
    return ["Not struck (the page lists them):", *lines] if lines else []


def _finding(violation: SweepFinding, width: int) -> list[str]:
    lines = wrap(f"{violation.finding}: {violation.summary}", width, rest=GAP)
    lines += wrap(brief_heading(_cause_in_words(violation)), width, GAP)
    race = _race_in(violation)
    if race is not None:
        race = race.abridged(MAX_RACE_LINES)
        more = [f"The HTML report shows {plural(race.left_out, 'more message')}."] if race.left_out else []
        rows = render_race(race, width - len(GAP))
        if len(rows) > MAX_RACE_ROWS:
            rows = render_race(race, width - len(GAP), is_narrow=True)
        lines += ["", *indented([*rows, *more]), ""]
    return [*lines, *indented([command_line("repeat", "replay", violation.run)])]


def _cause_in_words(violation: SweepFinding) -> str:
    cause = violation.cause
    if cause is None and not violation.has_faults:
        return "This violation showed under the normal workload, without any fault."
    if cause is None:
        return "No single fault brought this violation back, so its cause is not known."
    fault = f"{cause.fault} at `{cause.step}` ({cause.group})"
    if cause.rival:
        fault += f", with the rival {cause.rival}"
    if cause.was_alone:
        return f"On a fresh cluster, this violation was caused by {fault}."
    return (
        f"This violation showed after {fault}, on a cluster that other trials had used too. That fault has "
        "not been tried alone."
    )


def _race_in(violation: SweepFinding) -> Race | None:
    run = Path(violation.run)
    if not is_run(run):  # it was pruned before the sweep resumed
        return None
    return race_of(RunDirectory(run).read_verdict().context)
