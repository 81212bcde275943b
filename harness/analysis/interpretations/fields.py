"""Tests whether a verdict depends on log fields whose meaning is uncertain, and asks the user if so.

The log's parser lists the other possible meanings of the fields (`histories/dialects/leftovers.py`). While a
field has no known meaning at all, the verdict is unknown. Any other doubt makes the verdict unknown only if
one of the possible answers would reverse it. That is tested by reading the log again with exactly the options
that the verdict would suggest. An unknown verdict names all uncertain fields at once.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, TypeAlias

from splitbrain.checkers.result import Offer
from splitbrain.checkers.values import listed, show_name
from splitbrain.histories import HistoryError, outer_fields
from splitbrain.histories.dialects.reading import ANY, Choice
from splitbrain.histories.dialects.reading import Alternative as Answer
from splitbrain.histories.errors import CONVERSION_GUIDE, Caveat, DroppedResults
from splitbrain.histories.history import OK
from splitbrain.histories.on_demand import OnDemand

from ...errors import UsageError
from ..loading import interpreted, load_with_notes
from ..observations import unjudged_results
from .engine import Alternative, reconsider, withdrawn

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History
    from splitbrain.histories.dialects.log import Log
    from splitbrain.histories.dialects.reading import Question

    from ..deciding import HistoryToDecide
    from ..options import CheckOptions

Prepare: TypeAlias = "Callable[[History, CheckOptions, Budget], HistoryToDecide]"
MAX_NAMED = 12
ALL_THAT_APPLY = "Give all the options that apply."


@dataclass(frozen=True)
class _Advice:
    """The sentences that say how to answer some questions."""

    sentences: Sequence[str | Offer]

    def __str__(self) -> str:
        return " ".join(map(str, self.sentences))

    @property
    def offers(self) -> list[Offer]:
        return [sentence for sentence in self.sentences if isinstance(sentence, Offer)]


def try_other_readings(
    result: CheckResult, case: HistoryToDecide, stated: CheckOptions, prepare: Prepare
) -> tuple[CheckResult, list[str]]:
    """Return `result`, made unknown if it depends on a field of uncertain meaning, and a list of remarks.

    `stated` are the caller's options. `prepare` makes a history that was read in another way ready to be
    checked.
    """
    result, remarks = _try_open_fields(result, case, stated, prepare)
    result, on_notes = _try_notes(result, case, stated, prepare) if result.valid is False else (result, [])
    return result, remarks + on_notes


def _try_open_fields(
    result: CheckResult, case: HistoryToDecide, stated: CheckOptions, prepare: Prepare
) -> tuple[CheckResult, list[str]]:
    log = case.history.log
    remarks = name_unread(case.history)
    questions = open_questions(case.history, stated, _unchecked_functions(case) if log else ())
    if any(each.is_required for each in questions):
        return _unexplained(result, case.history, questions), []
    if log is None or not questions:
        return result, remarks
    if result.valid == "unknown":
        if all(each.is_remote for each in questions):
            return result, remarks
        advice = _advice(questions, ())
        return replace(result, reason=f"{result.reason} {advice}", offers=advice.offers), remarks
    every_answer = [answer for question in questions for answer in question.alternatives]
    source = partial(_other_readings, log, stated, prepare)
    result, new_remarks = reconsider(result, case, source, lambda: _left_open(every_answer))
    return result, remarks + new_remarks


def _try_notes(
    invalid: CheckResult, case: HistoryToDecide, stated: CheckOptions, prepare: Prepare
) -> tuple[CheckResult, list[str]]:
    """Return `invalid`, made unknown if a note in the native format would explain it away, and remarks."""
    log = case.history.log
    if ANY in stated.ignore or (log is not None and not log.is_native):
        return invalid, []
    try:
        log = load_with_notes(case.history, stated) or log
    except HistoryError:  # such as too many different fields: a key would be in all entries
        return invalid, []
    if log is None or not (questions := log.questions_about_notes()):
        return invalid, []
    every_answer = [answer for question in questions for answer in question.alternatives]
    source = partial(_other_readings, log.asking_also(questions), stated, prepare)
    return reconsider(invalid, case, source, lambda: _left_open(every_answer))


def _left_open(answers: Sequence[Answer]) -> str:
    """Return a sentence that names the answers which there was no time to try, each with its options."""
    named = dict.fromkeys(f"{each.words} ({each.choice.flags})" for each in answers)
    return f"The verdict may change if {', or if '.join(named)}."


def open_questions(history: History, stated: CheckOptions, unchecked: Sequence[str] = ()) -> list[Question]:
    """Return all the questions about what a file's fields mean that the options don't answer.

    `unchecked` are the functions whose results the model ignores.
    """
    log = history.log
    questions = []
    if log is not None:
        dropped = [each.function for each in history.notes if isinstance(each, DroppedResults)]
        questions = [*log.questions, *log.questions_about_results([*dropped, *unchecked])]
    if ANY not in stated.ignore:
        questions += outer_fields.questions(history, is_initial_given=stated.states_initial)
    return questions


def _unchecked_functions(case: HistoryToDecide) -> list[str]:
    """Return the functions whose results the model ignores, or [] if the user chose the model."""
    return [] if case.options.states_model else list(unjudged_results(case.history, case.model))


def _unexplained(result: CheckResult, history: History, questions: Sequence[Question]) -> CheckResult:
    """Return an unknown result that asks what the log's unexplained fields or words mean."""
    required = [each for each in questions if each.is_required]
    others = [each for each in questions if not each.is_required and result.valid is not False]
    what = _not_understood(history, required)
    advice = _advice([*required, *others], ())
    if result.valid is True:
        reason = f"The history would be VALID, but {what}, and may show a violation. {advice}"
        return withdrawn(result, reason, advice.offers)
    if result.valid is False:
        lead = f"The history would be INVALID, but {what}, and may explain the violation."
    else:
        lead = f"The history has no verdict yet, and {what}."
    return withdrawn(result, f"{lead} {advice} As it was read: {result.reason}", advice.offers)


def asking(history: History, required: Sequence[Question]) -> tuple[str, Sequence[Offer]]:
    """Return a message that asks the `required` questions about a log, and the options that answer them.

    This form of the message is for when no check has been run, so it mentions no verdict.
    """
    advice = _advice(required, ())
    return f"In {history.source}, {_not_understood(history, required)}. {advice}", advice.offers


def _not_understood(history: History, required: Sequence[Question]) -> str:
    short_name = str if history.log is None else history.log.table.short_name
    fields = dict.fromkeys(show_name(short_name(each.path)) for each in required if not each.subject)
    words = dict.fromkeys(show_name(each.subject) for each in required if each.subject)
    subjects = [
        f"the {noun}{'s' * (len(names) > 1)} {listed(list(names))}"
        for noun, names in (("field", fields), ("word", words))
        if names
    ]
    return f"{' and '.join(subjects)} {'was' if len(fields) + len(words) == 1 else 'were'} not understood"


def _other_readings(
    log: Log, stated: CheckOptions, prepare: Prepare, first: CheckResult, case: HistoryToDecide
) -> Iterator[Alternative]:
    from .false_violations import of_the_table

    for answers in _combinations(log.questions, first):
        case.budget.check()  # reading the log again can't be interrupted
        choice = Choice.of_all(each.choice for each in answers)
        try:
            alternative_log = log.choosing(choice)
            reread = prepare(interpreted(alternative_log.history(), stated), stated, case.budget)
        except (HistoryError, UsageError):  # read this way, the log is no history of any model
            continue
        if OK in reread.history.status:
            words = listed([each.words for each in answers])
            advice = _advice([*log.questions, *alternative_log.questions], answers)
            yield Alternative(
                _question(first, words, advice),
                [reread],
                f"{words} ({choice.flags})" if choice.fields and first.valid is False else "",
                combines_with=of_the_table,
                offers=advice.offers,
                question=f"{words} ({choice.flags})" if len(answers) == 1 else "",
            )


def _combinations(questions: Sequence[Question], result: CheckResult) -> Iterator[Sequence[Answer]]:
    """Yield the sets of answers to try: each answer alone, then combinations if the result is invalid.

    Combinations are needed because a violation may have several causes.
    """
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
        # One field may say something else for each function and word.
        for answers in (each.alternatives for each in questions if len(each.alternatives) > 1):
            likeliest = {_subject(each): each for each in reversed(answers)}
            yield [each for each in answers if each in likeliest.values()]
            if len(lenient := [each for each in answers if each.only_excuses]) > 1:
                yield list({_subject(each): each for each in lenient}.values())


def _subject(answer: Answer) -> object:
    """Return the fields and words that an answer explains. Two answers for the same ones conflict."""
    return answer.choice.fields, *(spelling for spelling, _ in answer.choice.words)


def _question(result: CheckResult, words: str, advice: _Advice) -> str:
    """Return the reason for a verdict that was made unknown. `words` name the answers that change it."""
    if result.valid is True:
        return f"The history shows no violation, but it may have one if {words}. {advice}"
    return f"The history has a violation, unless {words}. {advice} As it was read: {result.reason}"


def _advice(questions: Sequence[Question], reversing: Sequence[Answer]) -> _Advice:
    """Return sentences that suggest the command-line options for every answer to each question.

    The options for one answer say nothing about any other field. Otherwise a user who knows one field would
    also confirm our guess about the other, and could get a wrong verdict.
    """
    questions = [each for each in questions if not each.is_remote or set(each.alternatives) & set(reversing)]
    offered: dict[Choice, dict[Choice, str]] = {}
    for question in questions:
        earlier = {choice for answers in offered.values() for choice in answers}
        offered.setdefault(question.assumed, {}).update(
            (answer.choice, answer.words) for answer in question.alternatives if answer.choice not in earlier
        )
    words_asked = {
        _subject(each) for question in questions for each in question.alternatives if each.choice.words
    }
    if len(offered) == len(reversing) == 1 and len(words_asked) <= 1:  # the answers exclude each other
        [(assumed, answers)] = offered.items()
        named = reversing[0].choice
        others = {choice: f"instead {words}" for choice, words in answers.items() if choice != named}
        return _Advice(_answers({named: "that is so", **others}, assumed))
    by_assumption = {each.assumed: each for each in questions}
    each_question = [
        _answers(answers, assumed) if answers else _without_answers(by_assumption[assumed])
        for assumed, answers in offered.items()
    ]
    return _Advice([ALL_THAT_APPLY, *chain(*each_question)])


def _without_answers(question: Question) -> Sequence[str | Offer]:
    name = show_name(question.subject or question.path)
    flags = question.assumed.flags
    if question.alternatives:  # they were offered for another question
        return [Offer("Otherwise", flags)]
    if question.advice:
        return [question.advice, Offer("After that, or if not", flags)]
    convert = f"convert the log, since no option reads it ({CONVERSION_GUIDE})"
    return [f"If {name} bears on the verdict, {convert}.", Offer("If not", flags)]


def _answers(conditions: Mapping[Choice, str], assumed: Choice) -> Sequence[str | Offer]:
    offers = [Offer(f"If {condition}", choice.flags) for choice, condition in conditions.items()]
    return [*offers, Offer("Otherwise" if offers[1:] else "If not", assumed.flags)]


def name_unread(history: History, fate: str = "were not checked") -> list[str]:
    """Return a remark that names the fields of completed operations that no model judged."""
    paths: dict[str, None] = {}
    unread = history.unread
    for index in unread.examples(history.status) if isinstance(unread, OnDemand) else unread:
        if history.status[index] == OK:
            # Go writes the options of a request also where none is set.
            paths.update(
                (field.name, None)
                for field, value in unread[index].items()
                if value or field.part != "request"
            )
    names = list(paths) if history.log is None else list(map(history.log.table.short_name, paths))
    names = list(map(show_name, dict.fromkeys(names)))
    if len(names) > MAX_NAMED:
        names[MAX_NAMED:] = [f"{len(names) - MAX_NAMED:,} more"]
    return [Caveat(f"These fields {fate}: {listed(names)}.")] if names else []
