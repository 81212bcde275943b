"""The verifier's sets, queues and stacks.

A set has one register for each element, which holds true or null. An add that reports v as new finds null
and leaves true; one that reports v as present reads true; and so on. So all results about registers apply
to sets, and their elements are independent.

The others are one register that holds the list of elements, the oldest first:

    step              legal                                         afterwards
    put v             always                                        v is in
    take-W v          v is the W one: oldest, youngest, largest;    v is out
                      or is in at all (W is any)
    lose-W            always: a take of unknown outcome             the W one is out, if there is one
    look-W v          as take-W                                     the same
    empty             nothing is in                                 the same

`lose-any` removes the oldest element, though it may really have removed another. This accepts exactly the
same histories as a free choice, because all other steps except `empty` only need elements to be present.
Take an order with free choices. A `lose-any` with no later `empty` may be left out. Any other may be moved
directly before the next `empty`; its outcome was unknown, so real time allows that. Then all of them are at
points where the queue is emptied, whatever the choice.

1.0 counts as larger than 1, and 0.0 as larger than -0.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    DataType,
    Rule,
    Transition,
    always,
    cannot_begin,
    identity,
    malformed,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping

    from .steps import After, ModelRequest

PRESENT = identity(True)
WORDS: Mapping[str, tuple[str, str, str]] = {
    "fifo-queue": ("enqueue", "dequeue", "oldest"),
    "queue": ("enqueue", "dequeue", "any"),
    "stack": ("push", "pop", "youngest"),
    "priority-queue": ("insert", "poll", "largest"),
}
"""For each model: its insert function, its remove function, and which element is removed."""


def _set(request: ModelRequest) -> tuple[Transition, ...]:
    element = identity(request.value)
    left = PRESENT if request.f == "add" else None
    if not request.known:
        return () if request.f == "contains" else (Transition("write", left=left, register=element),)
    result = request.result
    if not isinstance(result, (list, tuple)) or len(result) != 2 or not isinstance(result[1], bool):
        raise malformed(request, "must return its element and true or false")
    if identity(result[0]) != element or not request.applied:
        raise malformed(request, "must return its own element")
    if request.f == "contains":
        return (Transition("read", found=PRESENT if result[1] else None, register=element),)
    if not result[1]:
        return (Transition("read", found=left, register=element),)
    return (Transition("equal", found=None if left == PRESENT else PRESENT, left=left, register=element),)


def _buffer(request: ModelRequest) -> tuple[Transition, ...]:
    put, take, which = WORDS[request.model]
    if request.f == put:
        # Null is the answer of an empty container, so as an element it would make takes ambiguous.
        if request.value is None or (which == "largest" and not _is_number(request.value)):
            raise malformed(request, "must have a value that the container accepts")
        return (Transition("put", left=identity(request.value)),)
    if not request.known:
        return (Transition(f"lose-{which}"),) if request.f == take else ()
    if request.result is None:
        return (Transition("empty"),)
    return (Transition(f"{'take' if request.f == take else 'look'}-{which}", found=identity(request.result)),)


def _items(held: Any) -> tuple[Hashable, ...]:
    return tuple(held[1:])


def _list(items: Iterable[Hashable]) -> Hashable:
    return ("list", *items)


def _oldest(items: tuple[Hashable, ...], value: Hashable | None) -> int | None:
    return 0 if value in (None, items[0]) else None


def _youngest(items: tuple[Hashable, ...], value: Hashable | None) -> int | None:
    return len(items) - 1 if value in (None, items[-1]) else None


def _largest(items: tuple[Hashable, ...], value: Hashable | None) -> int | None:
    largest = max(range(len(items)), key=lambda place: rank(items[place]))
    return largest if value in (None, items[largest]) else None


def _any(items: tuple[Hashable, ...], value: Hashable | None) -> int | None:
    if value is None:
        return 0
    return items.index(value) if value in items else None


def rank(number: Any) -> tuple[float, int]:
    """Return a sort key for the identity of a number. That of a float is its tag and its digits."""
    if not isinstance(number, tuple):
        return number, 0
    return float(number[1]), 1 if number[1] == "-0.0" else 2


def _is_number(value: Any) -> bool:
    return type(value) is int or (isinstance(value, float) and value - value == 0)


def _taken(pick: Callable[[tuple[Hashable, ...], Hashable | None], int | None]) -> After:
    def after(step: Transition, held: Any) -> Hashable:
        items = _items(held)
        place = pick(items, step.found) if items else None
        return ILLEGAL if place is None else _list(items[:place] + items[place + 1 :])

    return after


def _lost(pick: Callable[[tuple[Hashable, ...], Hashable | None], int | None]) -> After:
    return lambda step, held: _taken(pick)(step, held) if _items(held) else held


def _looked(pick: Callable[[tuple[Hashable, ...], Hashable | None], int | None]) -> After:
    return lambda step, held: ILLEGAL if _taken(pick)(step, held) is ILLEGAL else held


_PICKS = {"oldest": _oldest, "youngest": _youngest, "largest": _largest, "any": _any}

RULES: Mapping[str, Rule] = {
    "put": Rule(lambda step, held: _list((*_items(held), step.left))),
    "empty": Rule(lambda _, held: ILLEGAL if _items(held) else held, always),
    **{f"take-{which}": Rule(_taken(pick)) for which, pick in _PICKS.items()},
    **{f"lose-{which}": Rule(_lost(pick)) for which, pick in _PICKS.items()},
    **{f"look-{which}": Rule(_looked(pick), always) for which, pick in _PICKS.items()},
}


def _contents(model: str, initial: Any) -> list[Any]:
    fits = initial is None or isinstance(initial, (list, tuple))
    if not fits or (model == "priority-queue" and not all(map(_is_number, initial or ()))):
        raise cannot_begin(model, initial)
    return list(initial or ())


def _listed(model: str, initial: Any) -> Hashable:
    return _list(map(identity, _contents(model, initial)))


def _elements(model: str, initial: Any) -> Hashable:
    return frozenset(map(identity, _contents(model, initial)))


MODELS: Mapping[str, DataType] = {
    "set": DataType(
        ("add", "remove", "contains"),
        _set,
        _elements,
        lambda whole, element: PRESENT if element in whole else None,
    ),
    **{model: DataType((put, take, "peek"), _buffer, _listed) for model, (put, take, _) in WORDS.items()},
}
