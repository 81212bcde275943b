"""Asks which field has a role, where names and shapes leave several.

The steps before have taken one of them for the time being. No verdict rests on that choice: of the columns
`expected` and `actual`, the one that agrees with the writes is the wrong one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .reading import Alternative, Choice, Question
from .vocabulary import with_article

if TYPE_CHECKING:
    from .guess import Contest, Guess

VERBS = {"result": "returned", "value": "wrote", "expected": "expected"}
OPEN_ROLES = (None, "argument", "result")
"""The roles in which a field may still compete with the one that was chosen for a role.

A field with any other role has turned out to be a key, an outcome or the like.
"""


def ask_about_rivals(guess: Guess) -> None:
    """Add a required question for each role that another field could fill with other values."""
    for contest in guess.contests:
        option, function, chosen, rivals = contest
        paths = [path for path in rivals if _is_open(guess, contest, path)]
        answers = tuple(as_role(guess, path, option, function) for path in paths)
        assumed = as_role(guess, chosen, option, function).choice
        if paths:
            for path in (chosen, *paths):
                guess.questions.append(Question(path, assumed, answers, is_required=True))


def _is_open(guess: Guess, contest: Contest, rival: str) -> bool:
    look = guess.answered if contest.option == "result" else guess.asked
    calls = guess.calls[contest.function]
    differs = look(rival, calls) != look(contest.chosen, calls)
    return differs and guess.reading.role(rival, contest.function) in OPEN_ROLES


def as_role(guess: Guess, path: str, option: str, function: str) -> Alternative:
    """Return one answer to offer the user, when it is unclear what a field of a log means.

    The answer says that the field at `path` is what the operation `function` returned, wrote or expected,
    depending on `option`. It comes with the options that read the log in that way.
    """
    name = guess.table.short_name(path)
    is_written_too = option == "result" and {"argument", "value"} & {
        *guess.reading.roles.get(path, {}).values()
    }
    fields = (("value", name), (option, name)) if is_written_too else ((option, name),)
    return Alternative(f"{name} is what {with_article(function)} {VERBS[option]}", Choice(fields=fields))
