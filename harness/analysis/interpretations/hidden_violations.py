"""Proposes other interpretations of a valid history, if its file or guessed model may hide a violation."""

from __future__ import annotations

import re
import shlex
from contextlib import suppress
from typing import TYPE_CHECKING

from splitbrain.checkers.models.base import WorkloadModel
from splitbrain.histories.errors import Doubt, HistoryError
from splitbrain.histories.history import OK

from .engine import Alternative
from .order import is_from_jepsen, needs_time_order

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.checkers.result import CheckResult

    from ..deciding import HistoryToDecide

ABSENT = r"not.?(found|exist)|no.?such|no.?key|no.?rows|missing|absent|KeyError|NoNode|\bnil\b|\b404\b"
"""Errors that a store may return for a missing key."""


def in_any_history(valid: CheckResult, case: HistoryToDecide) -> Iterator[Alternative]:
    """Yield the reasons to doubt a valid verdict that apply to any history, even that of our own run.

    These are a guessed model that checks little, and time stamps that contradict the order of the lines.
    """
    yield from _narrow_guess(valid, case)
    if case.options.order is None and needs_time_order(case.history):
        with suppress(HistoryError):  # the time stamps contradict themselves
            yield Alternative(
                "The history is valid in the order of its lines, but its time stamps give another order: use"
                " --order time. By time stamps:",
                [by_time_stamps(case)],
                quotes_result=True,
            )


def in_a_file(valid: CheckResult, case: HistoryToDecide) -> Iterator[Alternative]:
    """Yield other interpretations that might reveal a violation in a valid history from another tool."""
    yield from in_any_history(valid, case)
    for doubt in (each for each in case.history.notes if isinstance(each, Doubt)):
        yield Alternative(f"The history shows no violation, but {doubt}.")
    yield from _failed_reads(case)


def by_time_stamps(case: HistoryToDecide) -> HistoryToDecide:
    """Return `case` with its history reordered by time stamps.

    Raises:
        HistoryError: they contradict themselves.
    """
    from splitbrain.histories.time_order import by_time

    return case._replace(history=by_time(case.history))


def _narrow_guess(valid: CheckResult, case: HistoryToDecide) -> Iterator[Alternative]:
    """Yield a doubt about a guessed model if systems with stronger guarantees log the same operations."""
    model = case.model
    tested = case.history.tested
    is_named = case.options.states_model or (tested is not None and tested.model == model.name)
    if isinstance(model, WorkloadModel) and model.is_ambiguous and not is_named:
        yield Alternative(
            f"The history passes Jepsen's test {model.name}, but that model was guessed and checks little:"
            f" {valid.reason} If that is all that the system claims, use --model {model.name}. Otherwise name"
            " another, or your own."
        )


def _failed_reads(case: HistoryToDecide) -> Iterator[Alternative]:
    """Yield an interpretation in which reads that failed with an error like "not found" returned null."""
    history = case.history
    if not history.errors or case.options.null is not None:
        return
    if is_from_jepsen(history):  # Jepsen's clients log fail on purpose
        return
    absent = {
        index: error
        for index, error in history.errors.items()
        if history.status[index] != OK
        and history.functions[history.f[index]] in ("read", "get")
        and isinstance(error, str)
        and re.search(ABSENT, error, re.IGNORECASE)
    }
    if absent:
        from .values import as_reads_of_null

        error = next(iter(absent.values()))
        yield Alternative(
            f"The history shows no violation, but it may have one if reads with the error {error!r} found no"
            f" value. If they did, use --null {shlex.quote(error)}; if they failed, use --null null.",
            [case._replace(history=as_reads_of_null(history, absent))],
        )
