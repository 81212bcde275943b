"""Expands each `drain` of a queue into individual dequeues.

A client that empties a queue records one operation with all the elements. Other clients may use the queue
meanwhile, so a drain is not atomic. It becomes a `dequeue` for each element and one empty dequeue. Each
may take effect at any time during the drain, but the empty one only after the enqueues of all its elements
were invoked. The order of the elements is not used, so no real drain is reported as a violation.

Older Jepsen tests log each dequeue inside the drain, and end it with `:exhausted`. Such a drain adds only the
empty dequeue.

An indeterminate drain may have taken anything. It becomes one indeterminate dequeue for each enqueue that
no other dequeue is known to have consumed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .errors import HistoryError
from .history import FAIL, INFO, OK, Draft
from .keys import identity

if TYPE_CHECKING:
    from .parts import Part

DRAIN = "drain"
EXHAUSTED = ("exhausted", "empty")
"""Results of a drain whose dequeues were logged individually."""


def without_drains(draft: Draft, source: str) -> Draft:
    """Return the history with each drain, an operation that empties a queue, split into single dequeues.

    Raises:
        HistoryError: the result of a drain is not a list.
    """
    if DRAIN not in draft.function_numbers:
        return draft
    from .parts import made_of  # late, since the check of a small file must be quick

    return made_of(draft, [part for row in range(len(draft.f)) for part in _parts(draft, row, source)])


def _parts(draft: Draft, row: int, source: str) -> list[Part]:
    """Return an operation as it is, or the parts of a drain."""
    from .parts import part_of

    def dequeue(place: int, element: object = None) -> Part:
        return part_of(draft, row, place)._replace(f="dequeue", result=element)

    whole = part_of(draft, row)
    begin = draft.invoke[row]
    end = draft.complete[row]
    if whole.f != DRAIN:
        return [whole]
    if whole.status == FAIL:
        return []
    if whole.status == INFO:
        return [dequeue(place)._replace(end=None) for place in range(_left_over(draft, row))]
    found = [] if whole.result is None or whole.result in EXHAUSTED else whole.result
    if not isinstance(found, list):
        raise HistoryError(
            source, draft.lines[end], "the value of a drain must be the list of the elements that it dequeued"
        )
    parts = [dequeue(place, element) for place, element in enumerate(found)]
    sought = {identity(element) for element in found}
    enqueued = [
        draft.invoke[each] for each in _rows(draft, row, "enqueue") if identity(draft.values[each]) in sought
    ]
    last = max([begin, *(position for position in enqueued if position < end)])
    return [*parts, dequeue(len(found))._replace(begin=(last, len(draft.f) + row), final=True)]


def _left_over(draft: Draft, drain: int) -> int:
    """Count the enqueues that no dequeue is known to have consumed."""
    taken = 0
    for f in ("dequeue", DRAIN):
        for row in _rows(draft, drain, f):
            if draft.status[row] == OK and draft.results[row] is not None:
                taken += len(draft.results[row]) if f == DRAIN and isinstance(draft.results[row], list) else 1
    return max(0, len(_rows(draft, drain, "enqueue")) - taken)


def _rows(draft: Draft, drain: int, f: str) -> list[int]:
    """Return the non-failed operations of function `f` on the same queue as a drain."""
    number = draft.function_numbers.get(f)
    key = draft.key[drain]
    return [
        row
        for row, (each, of) in enumerate(zip(draft.f, draft.key, strict=True))
        if each == number and of == key and draft.status[row] != FAIL
    ]
