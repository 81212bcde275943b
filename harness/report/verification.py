"""Renders the result of `splitbrain verify` as text: whether a certificate proves its verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..store.directory import RunDirectory
from .card.of_run import WORDS
from .card.text import coloured, command_line, joined
from .text import GAP, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from splitbrain.checkers.verifier import Verification


def render_verification(found: Verification, history: Path, check: str = "", verdict: str = "") -> str:
    """Return whether a certificate holds, what it assumes, and what to do if it doesn't hold.

    `check` names the check of a run that wrote the certificate, and `verdict` is that run's, such as VALID.
    """
    word = {True: "HOLDS", False: "REFUSED", "unknown": "UNKNOWN"}[found.holds]
    width = terminal_width()
    reason = found.reason
    which = f"The verdict of the {check} check, {verdict}," if check else "The verdict"
    if found.holds is True:
        reason = f"{which} is confirmed by an independent check of its proof. {reason}"
    elif check:
        reason = f"{which} is not confirmed. {reason}"
    lines = coloured(wrap(reason, width, f"{word}  ", GAP), word)
    commands = ["next:   add a longer --time-limit, or more --max-memory"] if found.limited else []
    if found.holds is False:
        lines += wrap(
            "The certificate does not prove its verdict, so the history may be valid or not.", width, GAP
        )
        commands = [command_line("next", "check", history)]
    return joined([lines, commands])


def render_of_run(found: Mapping[str, Verification], unproved: Sequence[str], run: Path) -> str:
    """Return as text the result of verifying each of a run's certificates.

    `found` has the results by the name of the check. `unproved` names the checks that left no certificate.
    """
    verdict = WORDS[RunDirectory(run).read_verdict().valid]
    answers = [[render_verification(each, run, name, verdict)] for name, each in found.items()]
    rest = " ".join(
        f"The run also had a check called {name}. It leaves no proof that could be verified here."
        for name in unproved
    )
    return joined([*answers, wrap(rest, terminal_width()) if unproved else []])
