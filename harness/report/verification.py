"""The answer of `splitbrain verify`, in the shape of `verdict.py`."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from .text import GAP, terminal_width, wrap
from .verdict import coloured, command_line, joined

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from splitbrain.checkers.verifier import Verification


def render_verification(found: Verification, history: Path) -> str:
    """Return whether a certificate holds, what it assumes, and what to do if it doesn't hold."""
    word, width = {True: "HOLDS", False: "REFUSED", "unknown": "UNKNOWN"}[found.holds], terminal_width()
    reason, assumed, assumptions = found.reason.partition(" Assumed: ")
    lines = coloured(wrap(reason, width, f"{word}  ", GAP), word)
    if assumed:
        lines += wrap(f"Assumed: {assumptions}", width, GAP)
    commands = ["next:   add a longer --time-limit, or more --max-memory"] if found.limited else []
    if found.holds is False:
        lines += wrap("The certificate is refused, which says nothing about the history.", width, GAP)
        commands = [command_line("next", "check", history)]
    return joined([lines, commands])


def render_of_run(found: Mapping[str, Verification], unproved: Sequence[str], run: Path) -> str:
    """Return the answer for each certificate of a run, by its check, and name the checks that have none."""
    answers = [
        [render_verification(replace(each, reason=f"{name}: {each.reason}"), run)]
        for name, each in found.items()
    ]
    rest = " ".join(f"The {name} check writes no certificate, so it was not verified." for name in unproved)
    return joined([*answers, wrap(rest, terminal_width()) if unproved else []])
