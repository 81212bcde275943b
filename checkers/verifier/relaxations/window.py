"""Relaxations that drop a suffix (the future) or a prefix (the past) of a history.

Both are sound: they turn a linearizable history into a linearizable one. Let L be a legal order of all
operations of the key, without the indeterminate ones that had no effect.

*Forget the future* (`future`: a position c). Operations invoked behind c go. Those that had not returned by
c lose their result and their return: they become optional. Let L' be L up to the last operation that had
returned by c. L' is legal, as every prefix of a legal order is. It holds every operation that had
returned by c, and none invoked behind c: such a one would stand before an operation that had returned
when it was invoked, against real time. The others in it are optional.

*Forget the past* (`past`: the position of a completed operation P). P must fix the state of every register
in play: a write, a delete, an applied cas or a read, after which the register holds what it wrote or found.
So do a proposal, a read of balances, and an acquire that returned its token (`Rule.leaves`).
The sub-history begins with that state. P goes, and so do the operations that had returned when P was
invoked; those that ran beside P become optional; those invoked after P returned stay as they are. Let L'
be what stands behind P in L. In the state that P left L' is legal. Real time puts what had returned before P
in front of it and what was invoked after P behind it, so L' holds all of the latter and none of the former,
and of the operations beside P those that took effect behind it. The conditions, and what goes wrong without:

- *P completed*. A write of unknown outcome may take effect later: `write 1, write 2 (no answer), read 1`
  is legal, and from 2 on it is not.
- *P fixes the state*. An unequal cas and an append don't, nor does a null read where `nil_reads` is any.
- *What ran beside P is optional.* Of `write 1` and `write 2` side by side, and then `read 2`: from 2 on,
  `write 1` had to come between. It could have come first.
- *The past is gone as a whole.* `write 1, read 1, write 2`: from 2 on, `read 1` is illegal.

An optional operation behind the cut that only reads has nothing left to say, and one that writes has its
effect where L' has it (`refutation`, on crashed operations). Both ends may be forgotten of one history. (If
P had not returned by c, nothing but optional operations is left, and those are no refutation.)
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..models import RULES
from ..models.steps import ILLEGAL, UNKNOWN, Transition, show
from ..semantics import Semantics, Task, describe, task

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from splitbrain.histories.history import Operation


class OperationSpan(NamedTuple):
    """The positions at which a completed operation began and ended."""

    invoke: int
    complete: int


class Window(NamedTuple):
    """The part of a history from the operation `past` up to the position `future` (None: unbounded).

    `held` has the values of the registers just after `past`.
    """

    past: OperationSpan | None
    future: int | None
    held: Mapping[Hashable, Hashable] | None

    def forgets(self, one: Task) -> bool:
        """Whether an operation is dropped: it is `past`, ended before it, or begins after `future`."""
        if self.future is not None and one.invoke > self.future:
            return True
        if self.past is None or one.complete is None:
            return False
        return one.invoke == self.past.invoke or one.complete < self.past.invoke

    def makes_optional(self, one: Task) -> bool:
        """Return whether a completed operation overlaps an edge of the window, so its result is unusable."""
        if one.complete is None:
            return False
        if self.future is not None and one.complete > self.future:
            return True
        return self.past is not None and one.invoke < self.past.complete

    def require(self, steps: Sequence[Transition], name: str) -> None:
        """Check that the state at the start of the window is known for each register that `steps` touch.

        `name` describes their operation in the error message.

        Raises:
            RejectedError: `past` does not fix a register that a step touches.
        """
        if self.held is not None and any(step.register not in self.held for step in steps):
            raise RejectedError(
                f"The certificate keeps {name}, but the state that it finds is not known from the"
                " operation in `past`."
            )


def read_window(
    semantics: Semantics, certificate: Mapping[str, Any], known: Mapping[int, Operation]
) -> Window:
    """Read `past` and `future` off a certificate; both may be null or absent.

    `known` are the operations of the refuted key by position.

    Raises:
        RejectedError: one of them is malformed, or `past` is no completed operation of the key.
    """
    past = certificate.get("past")
    future = certificate.get("future")
    if future is not None and type(future) is not int:
        raise RejectedError(f"The certificate's `future` must be a position or null, not {show(future)}.")
    if past is None:
        return Window(None, future, None)
    if type(past) is not int or past not in known:
        raise RejectedError(f"The certificate's `past` must name an operation of the key, not {show(past)}.")
    start = known[past]
    span = task(semantics, start)
    if span.complete is None:
        raise RejectedError(
            f"The certificate's `past` is {describe(start)}, which is not known to have completed."
        )
    return Window(OperationSpan(span.invoke, span.complete), future, _held_after(semantics, start))


def _held_after(semantics: Semantics, operation: Operation) -> dict[Hashable, Hashable]:
    """Return what registers are known to hold just after a completed operation."""
    held: dict[Hashable, Hashable] = {}
    for step in semantics.steps(operation):
        before = held.pop(step.register, UNKNOWN)
        if step.kind in ("write", "equal"):
            after = step.left
        elif step.kind == "read":
            after = step.found
        elif before is UNKNOWN:
            after = RULES[step.kind].leaves(step)
        else:  # the addition of a `get-and-add` tells nothing by itself, but changes what its read found
            after = RULES[step.kind].after(step, before)
        if after is not UNKNOWN and after is not ILLEGAL:
            held[step.register] = after
    return held
