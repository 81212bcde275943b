"""Withholds a verdict that another reading of the log would reverse, and asks which reading is meant.

The reader lists the other readings that fit the data (`histories/dialects/questions.py`). Each is tried by
reading the log again with the very options that the verdict would advise. If one gives the opposite verdict,
the verdict is unknown, and names every open field at once.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, TypeAlias

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.checkers.values import listed, show_name
from splitbrain.histories import HistoryError
from splitbrain.histories.dialects.reading import Alternative, Choice
from splitbrain.histories.history import OK

from ..errors import UsageError
from .deciding import Case, decide
from .loading import interpreted

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History
    from splitbrain.histories.dialects.log import Log
    from splitbrain.histories.dialects.reading import Question

    from .options import CheckOptions

Prepare: TypeAlias = "Callable[[History, CheckOptions, Budget], Case]"
MAX_NAMED = 12


def try_other_readings(
    result: CheckResult, case: Case, stated: CheckOptions, prepare: Prepare
) -> tuple[CheckResult, list[str]]:
    """Return the verdict, which is unknown if it depends on an open field, and remarks.

    `stated` are the caller's options, and `prepare` makes a case of another reading's history.
    """
    log, remarks = case.history.log, _name_unread(case.history)
    if log is None or not log.questions:
        return result, remarks
    if result.valid == "unknown":
        return replace(result, reason=f"{result.reason} {_open_fields(log.questions)}"), remarks
    from .interpretations.second_look import share_of  # noqa: PLC0415  only for such files

    rereader = _Rereader(log, result, stated, prepare, share_of(case.budget, result))
    try:
        reversing = next(
            (each for each in _combinations(log.questions, result) if rereader.reverses(each)), None
        )
    except BudgetExceeded:
        if result.valid is False:
            return result, [*remarks, "The time or memory ran out before all other readings were tried."]
        reason = "The history shows no violation, but not all other readings were tried."
        reason += f" {_open_fields(log.questions)}"
        return replace(result, valid="unknown", reason=reason, certificate=None), remarks
    if reversing is None:
        return result, remarks + rereader.remarks
    reason = _question(result, reversing, log.questions, rereader.further)
    return replace(result, valid="unknown", reason=reason, violations=(), certificate=None), remarks


def _combinations(questions: Sequence[Question], result: CheckResult) -> Iterator[Sequence[Alternative]]:
    """Yield each alternative alone. A violation may have several causes, so then combine them too."""
    for question in questions:
        for alternative in question.alternatives:
            if result.valid is False or not alternative.only_excuses:
                yield [alternative]
    if result.valid is False:
        seen = []
        for place in range(max(len(each.alternatives) for each in questions)):
            chosen = [each.alternatives[min(place, len(each.alternatives) - 1)] for each in questions]
            pairs = [[one, other] for at, one in enumerate(chosen) for other in chosen[at + 1 :]]
            for together in (*pairs, chosen):
                if len(together) > 1 and together not in seen:
                    seen.append(together)
                    yield together
        # One field may say something else for each function.
        yield from (_one_for_each_function(each) for each in questions if len(each.alternatives) > 1)


def _one_for_each_function(question: Question) -> list[Alternative]:
    chosen: dict[object, Alternative] = {}
    for each in question.alternatives:
        chosen.setdefault((each.choice.fields, *(spelling for spelling, _ in each.choice.words)), each)
    return list(chosen.values())


class _Rereader:
    """Decides a log under other readings."""

    def __init__(
        self, log: Log, first: CheckResult, stated: CheckOptions, prepare: Prepare, budget: Budget
    ) -> None:
        self._log, self._first, self._stated, self._prepare, self._budget = (
            log,
            first,
            stated,
            prepare,
            budget,
        )
        self.further: Sequence[Question] = ()
        """The questions that the reading which was tried last leaves open."""
        self.remarks: list[str] = []

    def reverses(self, alternatives: Sequence[Alternative]) -> bool:
        """Return whether the verdict doesn't hold under some alternatives.

        Raises:
            BudgetExceeded: the share of time is spent.
        """
        self._budget.check()
        choice = Choice.of_all(each.choice for each in alternatives)
        try:
            log = self._log.choosing(choice)
            history = interpreted(log.history(), self._stated)
            case = self._prepare(history, self._stated, self._budget)
            other = decide(case)
        except (HistoryError, UsageError):  # read this way, the log is no history of any model
            return False
        self.further = log.questions
        if self._first.valid is True:
            return other.valid is not True and OK in history.status
        if other.valid is not False:
            return other.valid is True
        from .interpretations.second_look import look_again  # noqa: PLC0415  only for invalid histories

        if choice.fields and other.violations and other.reason != self._first.reason:
            # The first violation may be an artifact of the reading; this one is real.
            words = listed([each.words for each in alternatives])
            self.remarks = [
                f"The history is invalid even if {words} ({choice.flags}): {other.violations[0].summary}"
            ]
        return look_again(other, case)[0].valid == "unknown"


def _question(
    result: CheckResult,
    reversing: Sequence[Alternative],
    questions: Sequence[Question],
    further: Sequence[Question],
) -> str:
    """Return the reason of a withheld verdict. Each of its sets of options leaves nothing open."""
    words = listed([each.words for each in reversing])
    other = Choice.of_all([*(each.choice for each in reversing), *(each.assumed for each in further)])
    same = Choice.of_all(each.assumed for each in questions)
    rest = {
        each.assumed: each for each in (*questions, *further) if set(each.alternatives).isdisjoint(reversing)
    }
    more = f" {_open_fields(list(rest.values()), 'Also open')}" if rest else ""
    instead = "".join(_further_answers(reversing, questions))
    otherwise = "Otherwise" if instead else "If not"
    answers = f"If that is so, use {other.flags}.{instead} {otherwise}, use {same.flags}."
    if result.valid is True:
        return f"The history shows no violation, but it may have one if {words}. {answers}{more}"
    return f"The history has a violation, unless {words}. {answers}{more} As it was read: {result.reason}"


def _further_answers(reversing: Sequence[Alternative], questions: Sequence[Question]) -> Iterator[str]:
    """Yield a sentence for each other answer to the questions asked, so that the true one is offered."""
    for question in (each for each in questions if not set(each.alternatives).isdisjoint(reversing)):
        assumed = [each.assumed for each in questions if each is not question]
        for answer in (each for each in question.alternatives if each not in reversing):
            yield f" If instead {answer.words}, use {Choice.of_all([answer.choice, *assumed]).flags}."


def _open_fields(questions: Sequence[Question], lead: str = "Open") -> str:
    answers = [
        " or ".join(f"{one.words} ({one.choice.flags})" for one in each.alternatives) for each in questions
    ]
    return f"{lead}: whether {listed(answers)}."


def _name_unread(history: History) -> list[str]:
    """Return a remark that names the fields of completed operations that no model judged."""
    paths: dict[str, None] = {}
    for index, unread in history.unread.items():
        if history.status[index] == OK:
            # Go writes the options of a request also where none is set.
            paths.update(
                (field.name, None) for field, value in unread.items() if value or field.part != "request"
            )
    names = list(paths) if history.log is None else list(map(history.log.table.short_name, paths))
    names = list(map(show_name, dict.fromkeys(names)))
    if len(names) > MAX_NAMED:
        names[MAX_NAMED:] = [f"{len(names) - MAX_NAMED:,} more"]
    return [f"These fields were not checked: {listed(names)}."] if names else []
