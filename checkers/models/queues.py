"""Models of queues, stacks and priority queues.

Taking or peeking returns null exactly if the container is empty, so null itself can't be inserted. A take
that never returned removed the next element, or found nothing. It has a choice only in the unordered queue.

*A crashed dequeue of the unordered queue* may have taken any element, but the model lets it take the first in
a canonical order. The same histories are linearizable either way. Take a linearization in which crashed
dequeues choose freely, and one of them, which took v. An extra element can only invalidate a dequeue or peek
that found nothing. If no such call comes later, leave the crashed dequeue out, and v harmlessly stays to the
end. Otherwise move it directly before the next such call, and v stays until then. After this, crashed
dequeues form runs that empty the queue, so it doesn't matter which of them takes which element.

*The priority queue* returns the largest number first. To make the order total, 1.0 counts as larger than 1
(they are different JSON values), and 0.0 as larger than -0.0.
"""

from __future__ import annotations

from math import copysign, isfinite
from typing import Any, ClassVar

from ..values import same, show
from .base import ILLEGAL, Call, Model, ModelMismatch, changed_complaint, items_of, unapplied_complaint
from .sets import in_order


class Buffer(Model):
    """The base of queues and stacks: put, take and look operations on a tuple of items."""

    put: ClassVar[str]
    take: ClassVar[str]
    look: ClassVar[str] = "peek"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.queues:Containers"
    initial: Any = ()
    observers: frozenset[str] = frozenset({"peek"})

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call) or changed_complaint(call, (self.put,))
        if problem is None and call.f == self.put and call.value is None:
            return f"can't insert null, because {self.take} returns null for empty"
        return problem

    def is_observer(self, call: Call) -> bool:
        return call.f == self.look or (call.f == self.take and call.known and call.result is None)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        """Accept a list of the initial elements, the oldest first."""
        items: tuple[Any, ...] = ()
        for item in items_of(self.name, initial):
            items = self.with_item(items, item)
        return self, items

    def loosen(self, call: Call) -> Call:
        """Return the call unchanged. A null result means an empty container, so it is no wildcard."""
        return call

    def step(self, state: Any, call: Call) -> Any:
        if call.f == self.put:
            return self.with_item(state, call.value)
        if not state:
            return state if not call.known or call.result is None else ILLEGAL
        place = self.place(state, call.result) if call.known else self.next(state)
        if place is None:
            return ILLEGAL
        return state if call.f == self.look else state[:place] + state[place + 1 :]

    def with_item(self, items: tuple[Any, ...], value: Any) -> tuple[Any, ...]:
        """Return the container's `items` with `value` added at the end."""
        return (*items, value)

    def next(self, items: tuple[Any, ...]) -> int:
        """Return the index in `items` of the element that the next removal takes."""
        raise NotImplementedError

    def place(self, items: tuple[Any, ...], value: Any) -> int | None:
        """Return the index in `items` from which `value` can be removed now, or None if it can't."""
        place = self.next(items)
        return place if same(items[place], value) else None


class FifoQueue(Buffer):
    """First in, first out."""

    name: ClassVar[str] = "fifo-queue"
    summary: ClassVar[str] = "first in, first out: enqueue v, dequeue, peek; null when empty"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("enqueue", "dequeue", "peek")
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.queues:decide"
    put: ClassVar[str] = "enqueue"
    take: ClassVar[str] = "dequeue"
    alike: ClassVar[tuple[str, ...]] = ("queue",)

    def next(self, items: tuple[Any, ...]) -> int:
        """Return 0, the index of the oldest element, which is dequeued next."""
        del items
        return 0


class Queue(FifoQueue):
    """A queue that gives its elements in any order."""

    name: ClassVar[str] = "queue"
    summary: ClassVar[str] = "a queue without order: enqueue v, dequeue any, peek at any; null when empty"
    symmetric: ClassVar[bool] = True
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.unordered_queues:decide"

    def with_item(self, items: tuple[Any, ...], value: Any) -> tuple[Any, ...]:
        """Return `items` with `value` added, sorted so that equal contents give equal states."""
        return in_order((*items, value))

    def place(self, items: tuple[Any, ...], value: Any) -> int | None:
        """Return the index of an element that equals `value`, or None. Any element may be dequeued next."""
        return next((place for place, item in enumerate(items) if same(item, value)), None)


class Stack(Buffer):
    """Last in, first out."""

    name: ClassVar[str] = "stack"
    summary: ClassVar[str] = "last in, first out: push v, pop, peek; null when empty"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("push", "pop", "peek")
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.stacks:decide"
    alike: ClassVar[tuple[str, ...]] = ("fifo-queue",)
    put: ClassVar[str] = "push"
    take: ClassVar[str] = "pop"

    def next(self, items: tuple[Any, ...]) -> int:
        """Return the index of the element that was pushed last, which is popped next."""
        return len(items) - 1


class PriorityQueue(Buffer):
    """The largest number first."""

    name: ClassVar[str] = "priority-queue"
    summary: ClassVar[str] = "the largest first: insert n, poll, peek; null when empty"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("insert", "poll", "peek")
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.priority_queues:decide"
    put: ClassVar[str] = "insert"
    take: ClassVar[str] = "poll"

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call)
        if problem is None and call.f == self.put and not _is_number(call.value):
            return f"needs a number, not {show(call.value)}"
        return problem

    def starting(self, initial: Any) -> tuple[Model, Any]:
        strange = [item for item in items_of(self.name, initial) if not _is_number(item)]
        if strange:
            raise ModelMismatch(
                f"The model {self.name} holds numbers, and can't begin with {show(strange[0])}."
            )
        return super().starting(initial)

    def with_item(self, items: tuple[Any, ...], value: Any) -> tuple[Any, ...]:
        """Return `items` with `value` added, sorted so that the largest number is last."""
        return tuple(sorted((*items, value), key=priority))

    def next(self, items: tuple[Any, ...]) -> int:
        """Return the index of the largest number, which is removed next. It is always the last."""
        return len(items) - 1


def priority(value: float) -> tuple[float, bool, bool]:
    """Return a priority queue's sort key for a number. Distinct JSON numbers have distinct keys."""
    return value, isinstance(value, float), not (value == 0 and copysign(1, value) < 0)


def _is_number(value: Any) -> bool:
    return type(value) is int or (isinstance(value, float) and isfinite(value))
