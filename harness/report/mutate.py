"""Renders the results of `splitbrain mutate` as text: all mutants, and those that were not detected."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from .text import plural, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping


def render_mutants(mutants: Iterable[Mapping[str, Any]]) -> str:
    """Return each mutant's `file:line` and its change."""
    lines = []
    for each in mutants:
        file = Path(each["file"])
        shown = file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file
        reason = f" ({each['reason']})" if each.get("reason") else ""
        lines += [f"{shown}:{each['line']}: {each['method']}", f"    {each['description']}{reason}"]
    return "\n".join(lines)


def render_survivors(result: Mapping[str, Any]) -> str:
    """Return the mutants that were not detected, and the score."""
    parts = []
    for outcome in ("survived", "undecided"):
        if result[outcome]:
            listed = render_mutants(each for each in result["mutants"] if each["outcome"] == outcome)
            parts.append(f"{outcome.capitalize()}:\n{listed}")
    running = result["detected"] + result["survived"] + result["undecided"]
    budget = plural(result["seeds"], "seed")
    score = f"Detected {result['detected']} of {plural(running, 'mutant')} within {budget}."
    if result["crashed"]:
        score += f" Not counted: {result['crashed']} that crashed or hung."
    if result["survived"]:
        score += " A mutant that survived is either a bug that the search would miss, or a harmless change."
    if result["interrupted"]:
        score += " Interrupted: the other mutants were not searched."
    return "\n\n".join([*parts, "\n".join(wrap(score, terminal_width()))])
