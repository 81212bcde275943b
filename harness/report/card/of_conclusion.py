"""The card of a result that has little more than its reason. The cards of all sets of runs begin as one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...steps import Step, Then
from ...store.stored_verdict import word_of
from .commands import next_step
from .parts import WARNING, Card, rows_of
from .sentences import opening
from .unknown import stated_problem

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...store.stored_verdict import Conclusion
    from .commands import Typed

MAX_OTHER_DOUBTS = 3


def card_of_conclusion(verdict: Conclusion, asked: Typed | None = None, doubts: Sequence[str] = ()) -> Card:
    """Return the card of a result with some `doubts`. `asked` is the command behind it.

    The reason of a pass goes on only with what limits it, so the rest of it is a warning.
    """
    if verdict.valid != "unknown":
        headline, rest = opening(verdict.reason)
        return Card(word_of(verdict), headline, rows_of(WARNING if verdict.valid else "also", [rest]))
    problem = stated_problem(verdict)
    others = [doubt for doubt in doubts if doubt not in verdict.reason]
    also = [opening(doubt)[0] for doubt in others[:MAX_OTHER_DOUBTS]]
    also += [f"--verbose shows {len(others) - len(also):,} more"] * (len(others) > len(also))
    return Card(
        "UNKNOWN",
        problem.headline,
        [*rows_of("why", [problem.why]), *rows_of("also", also)],
        [next_step(step, asked and _again(step, asked)) for step in problem.steps],
        details=rows_of("undecided", others),
    )


def _again(step: Step, asked: Typed) -> Typed | None:
    if step.then is Then.CHECK and step.options:
        return asked._replace(options=(*asked.options, step.options))
    return None if step.then is Then.NOTHING else asked.changed(*step.options)
