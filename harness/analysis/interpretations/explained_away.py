"""Finds the user's options that reverse a verdict, by removing a violation or by creating one.

A user can paste a suggested option without checking that it is true of the log. So the file is checked again
without the options, within the time that other interpretations have left. The result is only a remark,
and the verdict does not change.
"""

from __future__ import annotations

import shlex
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.histories import HistoryError
from splitbrain.histories.dialects.quoting import quoted_in_any_format
from splitbrain.histories.dialects.reading import ANY, MEANINGS, Choice
from splitbrain.histories.errors import Caveat

from ...errors import UsageError
from ..deciding import decide
from ..loading import interpreted, names_in
from .engine import share_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

    from ..deciding import HistoryToDecide
    from ..options import CheckOptions
    from .fields import Prepare

FRAME = ("process", "type", "f", "value", "expected", "result", "start", "end", "time", "duration")
"""The names in `--map` that a log needs to have operations at all. It is never checked without them."""
MAX_QUOTED = 8


class _Option(NamedTuple):
    """A command-line option as typed (`flags`), the `CheckOptions` field it sets, and the items it adds."""

    flags: str
    name: str
    items: tuple[Any, ...] | None = None


def options_that_decide(
    first: CheckResult, as_read: History, options: CheckOptions, budget: Budget, prepare: Prepare
) -> list[str]:
    """Return remarks that name the options without which the verdict is the opposite."""
    given = [*_about_fields(options, has_log=as_read.log is not None), *_about_values(options)]
    if not given:
        return []
    with share_of(budget, first) as share:
        try:
            return _deciding(given, first, partial(_reread, as_read, options, share, prepare))
        except BudgetExceeded:
            flags = " ".join(dict.fromkeys(option.flags for option in given))
            return [f"The time or memory ran out before it was known whether the verdict rests on {flags}."]


def _reread(
    as_read: History, options: CheckOptions, budget: Budget, prepare: Prepare, dropped: Sequence[_Option]
) -> HistoryToDecide:
    """Return the history as it is read without the `dropped` options."""
    budget.check()
    fewer = _without(options, dropped)
    history = as_read
    if history.log is not None and names_in(fewer) != names_in(options):
        history = history.log.with_names(names_in(fewer)).history()
    return prepare(interpreted(history, fewer), fewer, budget)


def _deciding(
    given: Sequence[_Option], first: CheckResult, reread: Callable[[Sequence[_Option]], HistoryToDecide]
) -> list[str]:
    """Return the remarks on single options if any decides by itself, or else on all of them together.

    Raises:
        BudgetExceeded: the time ran out before the history was decided without all the options.
    """

    def remarks_without(dropped: Sequence[_Option]) -> list[str]:
        with suppress(HistoryError, UsageError):
            case = reread(dropped)
            result = decide(case)
            if result.valid == "unknown":
                case.budget.check()
            if first.valid is True and result.valid is False:
                return _remarks(dropped, result, case.history)
            if first.valid is False and result.valid is True:
                flags = " ".join(option.flags for option in dropped)
                return [f"This violation rests on {flags}. Without that, the history shows none."]
        return []

    of_all = remarks_without(given)
    if of_all and len(given) > 1:
        with suppress(BudgetExceeded):
            return [remark for each in given for remark in remarks_without([each])] or of_all
    return of_all


def _about_fields(options: CheckOptions, *, has_log: bool) -> Iterator[_Option]:
    for pair in options.fields:
        if pair[0] not in FRAME:
            yield _Option(Choice(fields=(pair,)).flags, "fields", (pair,))
    for pair in options.words:
        if pair[1] in MEANINGS and pair[1] != "invoke":
            yield _Option(Choice(words=(pair,)).flags, "words", (pair,))
    for field in options.ignore:
        if has_log and field != ANY:
            yield _Option(Choice(ignored=(field,)).flags, "ignore", (field,))
    if options.reading is not None:
        yield _Option("--reading", "reading")


def _about_values(options: CheckOptions) -> Iterator[_Option]:
    for name, word in options.stated(("null", "numbers", "order")).items():
        if word not in ("null", "exact", "lines"):  # these confirm the default
            yield _Option(f"--{name} {shlex.quote(word)}", name)
    for name, values in options.stated(("initial", "initial_values")).items():
        yield _Option("--initial", name, values)


def _without(options: CheckOptions, dropped: Sequence[_Option]) -> CheckOptions:
    for _, name, items in dropped:
        rest: Any = items and tuple(each for each in getattr(options, name) if each not in items)
        options = replace(options, **{name: rest})
    return options


def _remarks(dropped: Sequence[_Option], invalid: CheckResult, history: History) -> list[str]:
    operations = invalid.violations[0].evidence.get("operations", ()) if invalid.violations else ()
    lines = quoted_in_any_format(history, [each["position"] for each in operations])
    flags = " ".join(each.flags for each in dropped)
    return [
        Caveat(f"This pass rests on {flags}, which explains a violation away: {invalid.reason}"),
        *(f"line {line}" for line in lines[-MAX_QUOTED:]),
    ]
