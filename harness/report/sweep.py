"""The verdict of a sweep, for the terminal and as a page: a grid of steps by faults, and each finding."""

from __future__ import annotations

from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..search.sweep.grid import RIVAL_PLACES
from ..store.directory import RunDirectory, is_run
from .pages import render
from .race import Race, race_of, render_race, shorten_step
from .text import GAP, plural, printable, terminal_width, wrap
from .verdict import WORDS, command_line, headline, indented, joined

if TYPE_CHECKING:
    from collections.abc import Mapping

MIN_STEP_WIDTH = 30
MAX_ENTRIES = 5
"""Of one reason, in the terminal. The page and the JSON have all."""
SHORT_RESULTS = {"not reached": "missed", "not judged": "unjudged", "not tried": "."}
LEGEND = {
    "not reached": "missed: the step did not come",
    "not judged": "unjudged: the run proved nothing",
    "not tried": "a dot: not tried yet",
}


def render_sweep(verdict: Mapping[str, Any]) -> str:
    """Return the verdict as text."""
    width = terminal_width()
    remarks = [line for remark in verdict["remarks"] for line in wrap(remark, width, GAP)]
    findings = [_finding(violation, width) for violation in verdict["violations"]]
    effort = f"{plural(verdict['runs'], 'run')} in {verdict['seconds']:.0f} s."
    return joined(
        [
            [*headline(verdict, width), *remarks],
            _grid(verdict, width),
            _books(verdict["books"], width),
            *findings,
            [effort, *(f"steps:  {run}" for run in verdict["learned_from"]), f"page:   {verdict['page']}"],
        ]
    )


def render_sweep_page(verdict: Mapping[str, Any]) -> str:
    """Return the verdict as a page."""
    findings = [
        {
            **violation,
            "sentence": _cause_in_words(violation["cause"]),
            "race": _race_in(violation),
            "command": command_line("repeat", "replay", violation["run"]).removeprefix("repeat: "),
        }
        for violation in verdict["violations"]
    ]
    numbers = {finding["kind"]: number for number, finding in reversed(list(enumerate(findings, start=1)))}
    return render(
        "sweep.html",
        verdict=verdict,
        word=WORDS[verdict["valid"]],
        groups=_groups(verdict),
        findings=findings,
        numbers=numbers,
        accounts=_accounts(verdict["books"]),
        totals=_totals(verdict["books"]),
    )


def _groups(verdict: Mapping[str, Any]) -> list[tuple[str, list[Mapping[str, Any]]]]:
    """Return the rows under each heading, which names the rivals that were tried."""
    groups, places = [], tuple(RIVAL_PLACES.values())  # each of those is also tried in the usual place
    for name, grouped in groupby(verdict["grid"], key=lambda row: str(row["group"])):
        rows, heading = list(grouped), name
        named = (rival for row in rows for cell in row["cells"].values() for rival in cell["rivals"])
        if rivals := dict.fromkeys(rival for rival in named if not rival.endswith(places)):
            heading += f" (rivals: {', '.join(rivals)})"
        groups.append((heading, rows))
    return groups


def _cell_text(cell: Mapping[str, Any] | None) -> str:
    if cell is None:
        return "-"
    return printable("+".join(cell["kinds"]) or SHORT_RESULTS.get(cell["result"], cell["result"]))


def _grid(verdict: Mapping[str, Any], width: int) -> list[str]:
    if not verdict["grid"]:
        return []
    faults = list(verdict["faults"])
    tops, _, bottoms = zip(*(fault.rpartition("-") for fault in faults), strict=True)
    widths = [
        max(len(top), len(bottom), *(len(_cell_text(row["cells"].get(fault))) for row in verdict["grid"]))
        for fault, top, bottom in zip(faults, tops, bottoms, strict=True)
    ]
    longest_step = max(len(row["step"]) for row in verdict["grid"])
    room = width - sum(widths) - len(GAP) * (len(widths) + 1)
    step_width = min(longest_step, max(MIN_STEP_WIDTH, room))

    def line(step: str, cells: Any) -> str:
        padded = (cell.ljust(own) for cell, own in zip(cells, widths, strict=True))
        return GAP.join(["", shorten_step(printable(step), step_width).ljust(step_width), *padded]).rstrip()

    lines = list(filter(None, [line("", tops), line("", bottoms)]))
    for heading, rows in _groups(verdict):
        lines += wrap(heading, width)
        lines += [
            line(row["step"], [_cell_text(row["cells"].get(fault)) for fault in faults]) for row in rows
        ]
    if legend := [meaning for result, meaning in LEGEND.items() if verdict["trials"][result]]:
        lines += wrap(f"({'; '.join(legend)})", width)
    return lines


def _count_of(account: Mapping[str, Any]) -> int:
    return sum(entry["count"] for entry in account["entries"])


def _totals(books: Mapping[str, Any] | None) -> str:
    if books is None:
        return ""
    seen = sum(link["messages"] for link in books["links"])
    steps = sum(_count_of(account) for account in books["accounts"] if account["reason"] == "step")
    links = plural(len(books["links"]), "link")
    return f"Without faults, {plural(seen, 'message')} came on {links}, {steps:,} of them as steps."


def _accounts(books: Mapping[str, Any] | None) -> list[dict[str, Any]]:
    """Return what was not swept: for each reason a heading, and the name and count of each entry."""
    return [
        {
            "heading": f"{account['meaning']} ({plural(_count_of(account), account['unit'][:-1])})",
            "reason": account["reason"],
            "is_doubt": account["is_doubt"],
            "entries": [
                (f"{entry['asker']} > {entry['asked']}: {entry['label']}".removesuffix(": "), entry["count"])
                for entry in account["entries"]
            ],
        }
        for account in (books["accounts"] if books else ())
        if account["reason"] != "step"
    ]


def _books(books: Mapping[str, Any] | None, width: int) -> list[str]:
    accounts = _accounts(books)
    lines = wrap(_totals(books) + (" Not swept:" if accounts else ""), width) if books else []
    for account in accounts:
        lines += wrap(account["heading"], width, GAP)
        if account["reason"] == "repeat":  # the grid has their labels
            continue
        shown = account["entries"] if account["is_doubt"] else account["entries"][:MAX_ENTRIES]
        for name, count in shown:
            start = f"{count:>8,}{GAP}"
            lines.append(start + shorten_step(printable(name), width - len(start)))
        if more := len(account["entries"]) - len(shown):
            lines.append(f"{'':8}{GAP}and {more:,} more on the page")
    return lines


def _finding(violation: Mapping[str, Any], width: int) -> list[str]:
    lines = wrap(f"{violation['finding']}: {violation['summary']}", width, rest=GAP)
    lines += wrap(_cause_in_words(violation["cause"]), width, GAP)
    race = _race_in(violation)
    if race is not None:
        lines += ["", *indented(render_race(race, width - len(GAP))), ""]
    return [*lines, *indented([command_line("repeat", "replay", violation["run"])])]


def _cause_in_words(cause: Mapping[str, Any] | None) -> str:
    if cause is None:
        return "No trial showed it alone, so its cause is not known."
    fault = f"{cause['fault']} at `{cause['step']}` ({cause['group']})"
    if cause["rival"]:
        fault += f", with the rival {cause['rival']}"
    if cause["was_alone"]:
        return f"Shown on a fresh cluster by {fault}."
    return f"It showed on a shared cluster after {fault}. That has not been tried alone."


def _race_in(violation: Mapping[str, Any]) -> Race | None:
    run = Path(violation["run"])
    if not is_run(run):  # it was pruned before the sweep resumed
        return None
    return race_of(RunDirectory(run).read("verdict.json").get("context"))
