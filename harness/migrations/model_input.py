"""Gives a user's model the values that it got when a run of 0.14.0 or earlier was stored.

A user's model gets values untouched, unless it sets `takes_conventions`. Those releases also gave it the
reader's conventions (`histories/conventions.py`) in two cases, which the copy of its code may rely on:

- The model raises an error or has a `complaint` about the untouched values, but not about the converted ones.
- The only conversion turns `{"old": 1, "new": 2}` into `[1, 2]`, and the model can take the pair.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.models.base import Call, Model
from splitbrain.checkers.models.variants import history_for, original
from splitbrain.histories.history import OK

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.histories.history import History

PROBED_CALLS = 100
"""How many operations are tried on a user's model to find out in which form it expects the history.

All calls of one function have the same form, and this many include every common function.
"""


def as_the_model_got_it(model: Model, history: History) -> History:
    """Return the history with its conventions made final, if the model got them. Else return it unchanged."""
    untouched = history_for(model, history)
    if untouched is history:
        return history
    model = original(model)
    probed = sorted(history.written)[:PROBED_CALLS]
    needs_conventions = not _understands(model, untouched, probed)
    if (needs_conventions or _only_names_were_dropped(history)) and _understands(model, history, probed):
        return replace(history, written={})
    return history


def _only_names_were_dropped(history: History) -> bool:
    """Return whether all that changed is that arguments such as {"old": 1, "new": 2} became lists."""
    for index, written in history.written.items():
        value = history.values[index]
        if not (isinstance(written.value, dict) and isinstance(value, list)):
            return False
        if len(value) != len(written.value) or written.status != history.status[index]:
            return False
        if written.result not in (written.value, history.results[index]):
            return False
    return True


def _understands(model: Model, history: History, indices: Iterable[int]) -> bool:
    """Return whether the model can process the operations at `indices` without a complaint or an exception.

    Whether it finds them legal doesn't matter.
    """
    for index in indices:
        operation = history[index]
        call = Call(operation.f, operation.value, operation.result, known=history.status[index] == OK)
        try:
            if model.complaint(call):
                return False
            list(model.next_states(model.starting(model.initial)[1], call))
        except Exception:  # noqa: BLE001  the check itself reports an error that remains
            return False
    return True
