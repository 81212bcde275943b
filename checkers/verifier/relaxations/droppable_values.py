"""Relaxations that drop a value of a queue or stack, or a hold of a lock, with all its operations.

**Values.** Let L be a legal order of all operations of a queue, stack or priority queue, without those of
unknown outcome that did nothing. Choose some values, and leave out of L every operation that put one of
them in, took it out or looked at it. What remains is legal: the remaining values keep their order, so a
value that was first, youngest or largest among all is so among fewer, and an empty container stays
empty. (In a queue without order nothing needs to be first.)

So the chosen values may go if every operation that is known to be about one of them goes: no remaining
operation puts it in, takes it or looks at it. A take that was crashed may remain: it is optional, and left
out where it took a chosen value. If a chosen value was in from the start, the sub-history begins without
it.

A take of unknown outcome ("lose") may have taken a value that remains, which would stay for ever without
it. So it may go only if it can't have taken one: if of each value that isn't chosen at least as many takes
completed as there are ways in for it (puts of any outcome, and being in from the start). In L each of these
takes has a put in front of it, and no put is left over. A value of which every put is behind `future`
doesn't matter: its take is not in the prefix that remains.

Each condition is needed:

- a look remains: `push 1, peek 1` without its push is illegal; a take remains: the same;
- a put remains: `push 1, push 2, pop 2, pop 1` without `pop 2` is illegal, since 2 lies on 1;
- a take with an unknown result goes: `push 1, push 2, pop (no answer), pop 1`: the pop without an answer took
  2.

**Holds.** Let every process of a mutex (owned or not) alternate acquire and release, beginning with acquire,
and do nothing after an operation of unknown outcome; and let the lock be free at first. A hold is an
acquire and the release that its process does next, if it does. It is certain from the return of the acquire
to the invocation of the release, or to the end.

Such a history is linearizable exactly if no two holds are certain at one time. If two are, cut a legal order
at that time: of each process as many acquires as releases are in front of the cut, or one more, and of
these two one more: two acquires have no release between them. If none are, let each hold last from just
before the return of its acquire to just after the invocation of its release; acquires of unknown outcome
never happen, such releases happen at once.

So a history from which holds were dropped as a whole is linearizable if all of it is. Half a hold can't go:
`acquire, release, acquire` without its release is illegal. Nor can a hold where processes don't alternate: of
`acquire (1), release (2), acquire (3), release (1)` on a mutex, the operations of process 2 are needed.
"""

from __future__ import annotations

from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any, TypeGuard

from ..answer import RejectedError
from ..semantics import Semantics, describe

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterable, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ..models.steps import Transition

LOCKS = ("mutex", "owned-mutex")


def moves_values(step: Transition) -> bool:
    """Whether the step puts a value into a queue or stack, or takes one out."""
    return step.kind == "put" or step.kind.startswith(("take-", "lose-"))


def check_values_dropped(
    semantics: Semantics,
    dropped: Iterable[Operation],
    kept: Iterable[tuple[Operation, Transition]],
    everything: Sequence[Operation],
    lasting: Iterable[Operation],
    *,
    held: Mapping[Hashable, Hashable],
) -> dict[Hashable, Hashable]:
    """Check that a certificate may leave out the `dropped` operations of a queue or stack.

    Returns the initial contents `held` without the values of those operations. `everything` has all
    operations on the key, and `lasting` those within the certificate's part of the history that did not fail.

    Raises:
        RejectedError: a kept operation is about one of those values, or a dropped removal of unknown
            outcome may have taken a value that is kept.
    """
    moves = [(each, step) for each in dropped for step in semantics.steps(each) if moves_values(step)]
    chosen = {_about(step) for _, step in moves} - {None}
    for operation, step in kept:
        if _about(step) in chosen:
            raise RejectedError(
                f"The certificate leaves out operations on a value, but keeps {describe(operation)}, which is"
                " about the same value."
            )
    lost = next((operation for operation, step in moves if _about(step) is None), None)
    if lost is not None and _left_over(semantics, everything, lasting) - chosen:
        raise RejectedError(
            f"The certificate leaves out {describe(lost)}, whose outcome is unknown and which may have "
            "taken a"
            " value that it keeps."
        )
    return {
        register: ("list", *(item for item in items[1:] if item not in chosen)) if _is_list(items) else items
        for register, items in held.items()
    }


def _about(step: Transition) -> Hashable:
    """Return the value that a step puts in, takes out or sees, or None."""
    return step.left if step.kind == "put" else step.found


def _is_list(held: Any) -> TypeGuard[tuple[Hashable, ...]]:
    return isinstance(held, tuple) and held[:1] == ("list",)


def _left_over(
    semantics: Semantics, everything: Iterable[Operation], lasting: Iterable[Operation]
) -> set[Hashable]:
    """Return the values that a removal of unknown outcome may have taken from a queue or stack.

    They are there at first or are inserted by one of `lasting`, and were inserted more often than completed
    removals returned them.
    """
    (first,) = semantics.start([None])
    left: Counter[Hashable] = Counter(first[1:] if _is_list(first) else ())
    put = set(left)
    for operation in everything:
        if not semantics.void(operation):
            for step in semantics.steps(operation):
                if step.kind == "put":
                    left[step.left] += 1
                elif step.kind.startswith("take-"):
                    left[step.found] -= 1
    for operation in lasting:
        put.update(step.left for step in semantics.steps(operation) if step.kind == "put")
    return {value for value in put if left[value] > 0}


def whole_holds(
    semantics: Semantics, operations: Iterable[Operation], dropped: Container[int], future: int | None
) -> bool:
    """Return whether the operations at the positions `dropped` are whole pairs of an acquire and its release.

    A certificate may leave out such pairs if the lock is free at first, and each client alternates the two
    calls. `operations` are all those on the key, in the order of their invocations. Those after the position
    `future` are ignored.
    """
    if semantics.model not in LOCKS or semantics.start((None,)) != ("free",):
        return False
    end = inf if future is None else future
    rows: dict[int, list[Operation]] = {}
    for operation in operations:
        if not semantics.void(operation) and operation.invoke <= end:
            rows.setdefault(operation.process, []).append(operation)
    return all(_alternates(semantics, row, end) and _keeps_holds(row, dropped) for row in rows.values())


def _alternates(semantics: Semantics, row: Sequence[Operation], end: float) -> bool:
    return all(
        operation.f == ("release" if number % 2 else "acquire")
        and (number == len(row) - 1 or _completed(semantics, operation, end))
        for number, operation in enumerate(row)
    )


def _completed(semantics: Semantics, operation: Operation, end: float) -> bool:
    return semantics.completed(operation) and operation.complete is not None and operation.complete <= end


def _keeps_holds(row: Sequence[Operation], dropped: Container[int]) -> bool:
    return all(
        (acquire.invoke in dropped) == (release.invoke in dropped)
        for acquire, release in zip(row[::2], row[1::2], strict=False)
    )
