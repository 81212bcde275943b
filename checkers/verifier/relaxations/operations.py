"""Relaxations that drop single operations from a history that is to be refuted.

Dropping is sound if it turns a linearizable history into a linearizable one. Let L be a legal order of all
operations before, and R' the same without the dropped ones, and without operations of unknown outcome
that did nothing in L. R' is legal too:

*An observer goes*: a completed operation that changes no state in which its recorded result is legal: a
read, an unequal cas, an applied cas from v to v. L has the same state before and after it, so L without
it is legal. A write that finds its own value is none: `write 1, write 2, write 1, read 1`, one after
the other, needs its third write, and so it may where the third might find 1.

*A value goes*: a mutator, of any status, may go if no unequal cas remains on its register and no remaining
operation observes a value in which the mutator may have a part. To observe v is to read it, or to be a cas
from v (applied or of unknown outcome). A dropped mutator has a part in what the register can hold after
it, before another mutator is dropped and before a remaining write, delete or cas takes effect:

- a write (cas, delete) of v: in v; if appends remain, also in every string that begins with v, where null
  counts as the empty one;
- an append of s: in every string that ends in s, or, if appends remain, contains s, behind its base. What
  is appended to was first either in the register from the start or written by an operation, remaining or
  dropped; the base is the shortest such string with which the whole begins. If there is none, appends
  can't lead to it.

Call the register *tainted* in L from a dropped mutator to the next remaining write, delete or cas that
wrote. What it holds then is something in which the last dropped mutator has a part. No remaining read finds
that, nor does a cas that applies, for they find what they observe. So they stand where the register is not
tainted, and there R' has the same value as L: by induction, as every taint ends with an overwrite. Writes and
deletes are legal anywhere. Appends that stand in a taint are legal if R' holds a string or null there,
as it does if it begins with one and no remaining operation writes anything else. With several registers
this holds for each. Where a condition is missing, it fails:

- v is observed: `write 1, read 1` without its write is illegal. A crashed write is no different: that
  it never returned does not mean that it never happened.
- an unequal cas remains: in `write 1, write 2, cas [1, 5] not applied` no operation reads 2, but without
  `write 2` the cas finds 1 and had to apply.
- an append remains: in `put "a", append "b", get "ab"` no read returns "a", but the append carries it
  on: "ab" begins with it. In `append "a", append "b", get "ab"` the first append's string is in it.
- a non-string remains: `put 1, put "a", append "b"` needs its second put, though there
  is no read, since nothing can be appended to 1.
- a base is forgotten: after `put "a"` only an append of "b" leads to "ab"; after a delete, dropped or
  not, one of "a" as well.

**Grow-only sets.** Let L be a legal order of all operations of such a set, without those of unknown outcome
that did nothing.

*Look at some elements only* (`elements`: a list). Adds of all others go, of any status; every read, and what
was there at first, keeps only the names of these. The rest of L is legal in the same order: an add of another
element changes nothing that is looked at, and a read that found the set as it was finds what is looked at as
it is. An element that a read names twice, it still names twice. The certificate names the elements; what the
reads say of them is taken from the history.

*An add goes* (an operation of any status that adds e), if one of these holds:

1. e was there at first. The add changes nothing.
2. No remaining read has e. In L all adds of e that go stand behind every remaining read (a completed one; of
   the others nothing is known), or there is none. Without them each read finds what it found.
3. An add of e remains that was invoked before it. Let a' be the first invoked of those that remain, and a the
   first add of e in L. If a stays, those that go change nothing. Otherwise put a' directly in front of a, if
   it was not in L or stood behind it. No operation from a on had returned when a' was invoked: it would have
   returned before a was invoked, too, as that came later, and have stood in front of a. So real time lets a'
   stand there. Now a changes nothing, nor do the others that go.

Each element is treated by itself, so all that may go, may go together. Beside `future` all this is said of
the prefix that remains. What goes wrong without the conditions:

- a read has e: `add 1, read [1]` without its add is illegal;
- the add that stays was invoked later: `add 1 (no answer), read [1], add 1`: without the first one the read
  finds what comes only later;
- another type: after `enqueue 1, enqueue 2`, looked at for 2 only, `dequeue 1` finds nothing in a queue.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..models import observes_only
from ..models.registers import OVERWRITES
from ..semantics import Semantics, describe
from .droppable_values import moves_values

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget
    from ..models.steps import Transition

MUTATES = (*OVERWRITES, "append")
OBSERVES = ("read", "equal", "attempt")


class Remaining(NamedTuple):
    """An operation that a certificate keeps, and its steps. If it is `crashed`, its result is ignored."""

    operation: Operation
    crashed: bool
    steps: tuple[Transition, ...]


class Register(NamedTuple):
    """What a certificate's remaining operations do to one register.

    `steps` are their steps on it, and `grows` says whether any of those is an append. `bases` are the strings
    that the register may hold before something is appended, the shortest first.
    """

    steps: Sequence[tuple[Operation, Transition]]
    grows: bool
    bases: Sequence[str]


def check_dropped(
    semantics: Semantics,
    dropped: Iterable[Operation],
    remaining: Sequence[Remaining],
    held: Mapping[Hashable, Hashable],
    budget: Budget,
) -> None:
    """Check that all these operations may be dropped together, and only the remaining ones kept.

    `held` is what the registers hold at first.

    Raises:
        RejectedError: no rule allows that one of them is dropped.
        BudgetExceeded: there are too many to compare each with each.
    """
    mutators = [
        (operation, step)
        for operation in dropped
        for step in semantics.steps(operation)
        if not observes_only(step) and not moves_values(step)
    ]
    kept = [(each.operation, step) for each in remaining for step in each.steps]
    check_adds_dropped([each for each in mutators if gathers(each[1])], kept, held)
    kept_on = _by_register(kept)
    dropped_on = _by_register(each for each in mutators if not gathers(each[1]))
    for name, steps in dropped_on.items():
        register = _register(kept_on.get(name, ()), steps, held.get(name))
        for operation, step in steps:
            _check_mutator(operation, step, register, budget)


def _by_register(
    steps: Iterable[tuple[Operation, Transition]],
) -> dict[Hashable, list[tuple[Operation, Transition]]]:
    registers: dict[Hashable, list[tuple[Operation, Transition]]] = {}
    for operation, step in steps:
        registers.setdefault(step.register, []).append((operation, step))
    return registers


def _register(
    kept: Sequence[tuple[Operation, Transition]],
    dropped: Iterable[tuple[Operation, Transition]],
    held: Hashable,
) -> Register:
    """Build a `Register` from the steps on it and its initial value.

    Raises:
        RejectedError: appends remain that may meet a value that is neither a string nor null.
    """
    written = [step.left for _, step in kept if step.kind in OVERWRITES]
    grower = next((operation for operation, step in kept if step.kind == "append"), None)
    if grower is not None and not all(map(_is_text, [held, *written])):
        raise RejectedError(
            f"The certificate leaves out operations, but keeps {describe(grower)} and a value to which "
            "nothing can"
            " be appended."
        )
    written += [step.left for _, step in dropped if step.kind in OVERWRITES]
    bases = {"" if value is None else str(value) for value in (held, *written) if _is_text(value)}
    return Register(kept, grower is not None, sorted(bases, key=len))


def _check_mutator(operation: Operation, mutator: Transition, register: Register, budget: Budget) -> None:
    if mutator.kind not in MUTATES:
        raise RejectedError(
            f"The certificate leaves out {describe(operation)}, but only reads and plain writes can be left "
            "out of a proof."
        )
    for other, step in register.steps:
        budget.spend()
        if step.kind == "unequal":
            raise RejectedError(
                f"The certificate leaves out {describe(operation)}, but keeps {describe(other)}, whose result"
                " may depend on it."
            )
        if step.kind in OBSERVES and _has_part_in(mutator, step.found, register):
            raise RejectedError(
                f"The certificate leaves out {describe(operation)}, but keeps {describe(other)}, which may "
                "have"
                " observed it."
            )


def _has_part_in(dropped: Transition, value: Hashable, register: Register) -> bool:
    """Return whether the write or append `dropped` may have contributed to the register's holding `value`."""
    own = dropped.left
    if dropped.kind == "append":
        base = next(
            (each for each in register.bases if isinstance(value, str) and value.startswith(each)), None
        )
        grown = "" if base is None else str(value)[len(base) :]
        piece = str(own)
        return base is not None and (piece in grown if register.grows else grown.endswith(piece))
    if register.grows and _is_text(own):
        return (value is None and own is None) or (
            isinstance(value, str) and value.startswith("" if own is None else str(own))
        )
    return value == own


def _is_text(value: Hashable) -> bool:
    """Whether something can be appended to the value."""
    return value is None or isinstance(value, str)


def gathers(step: Transition) -> bool:
    """Whether the step adds an element to a growing set."""
    return step.kind == "gather"


def check_adds_dropped(
    dropped: Iterable[tuple[Operation, Transition]],
    kept: Iterable[tuple[Operation, Transition]],
    held: Mapping[Hashable, Any],
) -> None:
    """Check that adds to growing sets may be dropped together.

    `held` is what is in at first.

    Raises:
        RejectedError: a read that is kept has the element of one, and no add of it that is kept came first.
    """
    readers: dict[Hashable, Operation] = {}
    earliest: dict[Hashable, int] = {}
    for operation, step in kept:
        if step.kind == "gathered":
            readers.update(dict.fromkeys(_names(step), operation))
        elif gathers(step):
            earliest[step.left] = min(operation.invoke, earliest.get(step.left, operation.invoke))
    for operation, step in dropped:
        if not gathers(step) or step.left in held.get(step.register, ()):
            continue
        if step.left in earliest and earliest[step.left] < operation.invoke:
            continue
        reader = readers.get(step.left)
        if reader is not None:
            raise RejectedError(
                f"The certificate leaves out {describe(operation)}, but keeps {describe(reader)}, which has "
                "that"
                " element, and no earlier add of it."
            )


def _names(step: Transition) -> Any:
    return step.found
