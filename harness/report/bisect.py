"""The result of a bisection as text: the commit, its probability, and two commands that confirm it."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Any

from ..plugins.revisions import advice_if_shallow, git
from .text import DEFAULT_WIDTH, plural, printable, wrap

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ..search.diagnosis.bisect.search import Answer

MAX_SUSPECTS = 5
"""Number of commits listed when none is likely enough to be named."""
HASH_CHARS = 12


def render_bisection(
    answer: Answer, top: Path, replay: Path, options: Sequence[str] = (), *, width: int = DEFAULT_WIDTH
) -> str:
    """Return the result of a bisection as text: the commit that introduced a failure, or the candidates.

    `top` is the repository's root. `replay` and `options` go into the suggested commands that confirm the
    result.
    """
    first, chance = answer.suspects[0]
    sure = f"with {_percent(chance)} probability"
    if answer.commit is not None:
        lines = wrap(f"{_described(top, first)} introduced the failure, {sure}.", width)
    elif first == answer.good:
        advice = f"{advice_if_shallow(top)} Give an older revision as --good.".lstrip()
        lines = wrap(f"The good revision {first[:HASH_CHARS]} fails too, {sure}. {advice}", width)
    else:
        lines = wrap("The search ended before it identified a commit. The likeliest are:", width)
        for commit, share in answer.suspects[:MAX_SUSPECTS]:
            older = " or an older one" if commit == answer.good else ""
            lines += wrap(f"{_described(top, commit)}{older}", width, f"{_percent(share):>7}  ")
    lines.append("")
    for each in answer.tested:
        shown = (
            f"can't be run: {each.reason}" if each.reason else f"{each.failed} of {each.runs:,} runs failed"
        )
        lines += wrap(shown, width, f"  {each.commit[:HASH_CHARS]}  ")
    runs = sum(each.runs for each in answer.tested)
    searched = (
        f"Searched {plural(answer.of, 'commit')} with {plural(runs, 'run')} of "
        f"{plural(len(answer.tested), 'revision')} in {answer.seconds:.0f} s. "
        f"A revision with the bug fails an estimated {_percent(answer.rate)} of its runs."
    )
    lines += ["", *wrap(searched, width)]
    if answer.commit is not None:
        fails = "fails about that often" if answer.is_real else "fails"
        lines += ["", f"To confirm it (the first command {fails}, the second passes):"]
        lines += [f"  {command}" for command in commands(answer, replay, options)]
    elif {each.commit for each in answer.tested if each.reason} & dict(answer.suspects).keys():
        lines += ["", "next:   read the changes of these commits, since not all of them can be run"]
    elif first != answer.good:
        lines += ["", "next:   add a longer --time-limit to narrow it down"]
    return "\n".join(lines)


def commands(answer: Answer, replay: Path, options: Sequence[str] = ()) -> list[str]:
    """Return commands that replay the failure at the guilty commit and at its parent, if one was found."""
    if answer.commit is None:
        return []
    name = answer.commit[:HASH_CHARS]
    file = shlex.quote(str(replay))
    return [
        f"splitbrain replay {file} --revision {each} {shlex.join(options)}".rstrip()
        for each in (name, f"{name}^")
    ]


def bisection_to_json(answer: Answer, top: Path, replay: Path, options: Sequence[str] = ()) -> dict[str, Any]:
    """Return the result of a bisection as the data that `--json` prints."""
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
        "commands": commands(answer, replay, options),
    }


def _described(top: Path, commit: str) -> str:
    return f"{commit[:HASH_CHARS]} ({_subject(top, commit)})"


def _subject(top: Path, commit: str) -> str:
    return printable(git(top, "show", "--no-patch", "--format=%s, %an, %as", commit))


def _percent(share: float) -> str:
    return f"{min(share, 0.9999):.2%}" if share > 0.99 else f"{share:.1%}"
