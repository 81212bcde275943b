"""Chooses whether a model gets a history as its file has it, or with the reader's conventions applied.

Built-in models take the conventions (`histories/conventions.py`), and a user's model gets values untouched.
Up to 0.4.0 it got the conventions too, so a model that was written for them still does.

If requests or answers are objects with only a value, such as `"Output": {"Value": 5}`, a user's model gets
that value. If they have further fields, it gets the whole object; `--map value=Value,result=Value` selects
the value again. A subclass of a built-in model gets what that model gets, unless it has a `complaint` of its
own. An older model gets the converted values in two cases:

- A model that raises an error or has a `complaint` about the untouched values, but not about the converted
  ones, gets those.
- If the only conversion turns `{"old": 1, "new": 2}` into `[1, 2]`, a model that can take the pair gets it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.history import OK

from .models.base import Call, Model

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.histories.history import History

PROBED_CALLS = 100
"""How many operations are tried on a user's model to find out in which form it expects the history.

All calls of one function have the same form, and this many include every common function.
"""


def reading_for(model: Model, history: History) -> History:
    """Return the history in the form that a user's model expects."""
    untouched = history.as_written()
    probed = sorted(history.written)[:PROBED_CALLS]
    needs_conventions = not _understands(model, untouched, probed)
    if (needs_conventions or _only_names_were_dropped(history)) and _understands(model, history, probed):
        return history
    return untouched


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
