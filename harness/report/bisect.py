"""The result of a bisection as text: the commit, its probability, and two commands that confirm it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..plugins.revisions import git
from .text import DEFAULT_WIDTH, plural, printable, wrap

if TYPE_CHECKING:
    from pathlib import Path

    from ..diagnosis.bisect.search import Answer

SHOWN = 5
"""Number of commits listed when none is likely enough to be named."""
SHORT = 12
"""Characters of a commit's name: enough in any repository."""


def render_bisection(answer: Answer, top: Path, replay: Path, *, width: int = DEFAULT_WIDTH) -> str:
    """Return the answer of a search; `replay` is the file that shows the difference."""
    first, chance = answer.suspects[0]
    lines: list[str] = []
    if answer.commit is not None:
        lines += wrap(f"{_told(top, first)} brought it: that is {_percent(chance)} sure.", width)
    elif first == answer.good:
        lines += wrap(
            f"{first[:SHORT]} shows it as well, most likely ({_percent(chance)}): it is older than the good "
            "revision. Name an older one with --good.",
            width,
        )
    else:
        lines += wrap("No commit is sure enough to be named. These are the most likely:", width)
        for commit, share in answer.suspects[:SHOWN]:
            older = " or an older one" if commit == answer.good else ""
            lines += wrap(f"{_told(top, commit)}{older}", width, f"{_percent(share):>7}  ")
    lines.append("")
    for each in answer.tested:
        shown = f"can't be run: {each.reason}" if each.reason else f"{each.failed} of {each.runs:,} runs fail"
        lines += wrap(shown, width, f"  {each.commit[:SHORT]}  ")
    runs = sum(each.runs for each in answer.tested)
    lines += [
        "",
        *wrap(
            f"{plural(runs, 'run')} of {len(answer.tested)} revisions, for {plural(answer.of, 'commit')}, in "
            f"{answer.seconds:.0f} s. Where the failure is, {_percent(answer.rate)} of them show it.",
            width,
        ),
    ]
    if answer.commit is not None:
        lines += [
            "",
            "With the commit it fails, before it not:",
            *(f"  {each}" for each in commands(answer, replay)),
        ]
    elif first != answer.good:
        lines += ["", "A longer --time tells more."]
    return "\n".join(lines)


def commands(answer: Answer, replay: Path) -> list[str]:
    """Return the two commands that show the difference, if a commit is named."""
    if answer.commit is None:
        return []
    name = answer.commit[:SHORT]
    return [f"splitbrain replay {replay} --revision {each}" for each in (name, f"{name}^")]


def bisection_to_json(answer: Answer, top: Path, replay: Path) -> dict[str, Any]:
    """Return the answer as plain data."""
    return {
        "commit": answer.commit,
        "confidence": round(answer.suspects[0][1], 4),
        "suspects": [
            {
                "commit": commit,
                "chance": round(chance, 4),
                "older": commit == answer.good,
                "subject": _subject(top, commit),
            }
            for commit, chance in answer.suspects
        ],
        "commits": answer.of,
        "tested": [each._asdict() for each in answer.tested],
        "rate": round(answer.rate, 6),
        "seconds": round(answer.seconds, 3),
        "commands": commands(answer, replay),
    }


def _told(top: Path, commit: str) -> str:
    return f"{commit[:SHORT]} ({_subject(top, commit)})"


def _subject(top: Path, commit: str) -> str:
    return printable(git(top, "show", "--no-patch", "--format=%s, %an, %as", commit))


def _percent(share: float) -> str:
    return f"{min(share, 0.9999):.2%}" if share > 0.99 else f"{share:.1%}"
