"""Verifies `refutation` and `prices` certificates: a relaxed sub-history that has no legal order.

A whole history is too large to refute by trying everything. So a certificate relaxes it: it leaves
operations out, or forgets their results, until a few remain. This module checks that each such step is
allowed, and then that the rest has no order. An observer is an operation that changes nothing, as a read.

A relaxation is sound if it turns a linearizable history into a linearizable one: then a refuted
sub-history refutes the whole. Let L be a legal order of all operations of the key, and R the operations
that remain. Let R' be L restricted to those of R that completed, or that wrote something in L (a write,
or a cas that found its old value). We show that R' is a legal order of the sub-history. It respects
real time, since relaxing only takes operations and returns away. Its legality, by relaxation:

*Fails and indeterminate observers go.* A fail did nothing; an indeterminate observer left no result.

*A completed operation crashes* ("as": "crashed"): it loses its result and its return and becomes
optional. If it wrote in L, R' has it at its place, where it does the same (a cas of unknown outcome
that finds its old value applies). Otherwise R' omits it, as an optional operation may be.

Leaving out an observer, a write or an add, and looking at only some elements of a set that grows: see
`relaxations/operations`. Leaving out a value of a queue or stack, or an acquire of a lock with its release:
see `relaxations/droppable_values`. *Some keys are looked at* only, of transactions, or some elements of
lists: see `models/transactions`. *The past or the future goes*: see `relaxations/window`.

Nothing else is allowed. Then the sub-history is refuted anew: by trying everything (`brute_force`), or,
where the certificate puts prices on optional operations, by what an order would cost (`prices`).

A `refutation` names the operations that remain. `elements`, `keys`, `past` and `future` may be null or
absent, and `explored` is how many steps the checker needed:

    {..., "key": "x", "past": 31, "future": 58, "explored": 17,
     "operations": [{"position": 44, "as": "kept"}, {"position": 35, "as": "crashed"}]}

A `prices` certificate also has a whole number for operations of unknown outcome, zero if absent:

    {..., "prices": [{"position": 35, "price": 2}, {"position": 40, "price": 1}]}
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .answer import RejectedError, Verification, plural
from .brute_force import exhaust
from .fields import entries
from .models import MODELS
from .models.steps import show
from .prices import cheapest_order
from .relaxations.droppable_values import check_values_dropped, moves_values, whole_holds
from .relaxations.operations import Remaining, check_dropped
from .relaxations.window import Window, read_window
from .semantics import Semantics, Task, describe, read_semantics, refuted_key, registers_of, restrict, task

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ..budget import Budget

MAX_SHOWN_ORDER = 12
"""A rejection lists a legal order of up to this many operations."""


def verify_refutation(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that the named sub-history follows from the whole, and that it has no order.

    Raises:
        RejectedError: the certificate is malformed, a relaxation is unsound, or the sub-history has an order.
        BudgetExceeded: the sub-history is too large to refute anew.
    """
    semantics, operations = refuted_key(
        restrict(read_semantics(certificate), certificate), certificate, history
    )
    shown = show(certificate["key"])
    known = {operation.invoke: operation for operation in operations}
    window = read_window(semantics, certificate, known)
    remaining = _remaining(semantics, certificate, known, window)
    tasks = [task(semantics, entry.operation, crashed=entry.crashed) for entry in remaining]
    registers = registers_of(tasks)
    # What each register holds when the sub-history begins.
    held = (
        dict(zip(registers, semantics.start(registers), strict=True)) if window.held is None else window.held
    )
    # Leaving an operation out is a claim too, so it is derived here and not taken from the certificate.
    named = {entry.operation.invoke for entry in remaining}
    # An operation that failed is never translated, since a value that the model refuses may be why it failed.
    in_window = [
        operation
        for operation in operations
        if not (semantics.void(operation) or window.forgets(task(semantics, operation)))
    ]
    dropped = [operation for operation in in_window if operation.invoke not in named]
    # Whole holds of a lock may go only if nothing else was relaxed: the proof needs the others as they were.
    drops_whole_holds = _are_as_recorded(semantics, remaining, window) and whole_holds(
        semantics, operations, {operation.invoke for operation in dropped}, window.future
    )
    if not drops_whole_holds:
        check_dropped(semantics, dropped, remaining, held, budget)
        if any(moves_values(step) for operation in dropped for step in semantics.steps(operation)):
            kept = [(entry.operation, step) for entry in remaining for step in entry.steps]
            held = check_values_dropped(semantics, dropped, kept, operations, in_window, held=held)
    where = f" on key {shown}" if semantics.keyed else ""
    has = "has" if len(tasks) == 1 else "have"
    kept_ones = f"the {plural(len(tasks), 'operation')} kept{where}"
    why = ""
    if certificate["kind"] == "prices":
        why = _too_costly(kept_ones, *_cost_and_worth(semantics, certificate, tasks, held, budget))
    elif (order := exhaust(tasks, held, budget)) is not None:
        example = f", for instance {', '.join(map(str, order))}" if 0 < len(order) <= MAX_SHOWN_ORDER else ""
        raise RejectedError(f"The certificate proves no violation: {kept_ones} {has} a legal order{example}.")
    return Verification(
        holds=True,
        reason=f"The history is not linearizable: {len(tasks)} of its {len(operations)}"
        f" operations{where}{semantics.restriction} {has} no legal order{why}. {semantics}",
        checked=len(tasks),
    )


def _are_as_recorded(semantics: Semantics, remaining: Sequence[Remaining], window: Window) -> bool:
    """Return whether a certificate's operations start at the beginning of the history and keep their results.

    Operations that were still running at the end of the certificate's part of the history may lose theirs.
    """
    crashed = (task(semantics, entry.operation) for entry in remaining if entry.crashed)
    return window.past is None and all(
        window.makes_optional(recorded) or recorded.complete is None for recorded in crashed
    )


def _cost_and_worth(
    semantics: Semantics,
    certificate: Mapping[str, Any],
    tasks: Sequence[Task],
    held: Mapping[Hashable, Hashable],
    budget: Budget,
) -> tuple[int | None, int]:
    """Return the two numbers that a `prices` certificate compares.

    The first is the cost of the cheapest legal order if each timed-out operation may be used repeatedly at
    its price, or None if there is no order. The second is the sum of all prices.
    """
    prices = _prices(certificate, tasks)
    merged = MODELS[semantics.model].merged
    merge = None if merged is None else merged([step for one in tasks for step in one.steps])
    return cheapest_order(tasks, held, prices, budget, merge), sum(prices.values())


def _too_costly(named: str, cost: int | None, worth: int) -> str:
    """Return the end of a sentence that says why the certificate's prices rule out every order.

    They do if the cheapest order's `cost` exceeds `worth`, the sum of all prices. Otherwise `RejectedError`
    is raised.
    """
    if cost is None:
        return ", however often the indeterminate ones took effect"
    # A real order uses each optional operation at most once, so it can't cost more than all prices together.
    if cost <= worth:
        raise RejectedError(
            f"The certificate proves no violation: an order of {named} costs {show(cost)}, which is not "
            "more than all prices"
            f" together, {show(worth)}."
        )
    return f": any order would cost at least {show(cost)}, and all prices together are {show(worth)}"


def _prices(certificate: Mapping[str, Any], tasks: Sequence[Task]) -> dict[int, int]:
    """Read the prices of optional operations, by position.

    Raises:
        RejectedError: an entry is malformed, or names no optional operation of the sub-history, or one twice.
    """
    optional = {one.invoke for one in tasks if one.complete is None}
    prices: dict[int, int] = {}
    for entry in entries(certificate, "prices"):
        position = entry.get("position") if isinstance(entry, dict) else None
        price = entry.get("price") if isinstance(entry, dict) else None
        if type(position) is not int or type(price) is not int or price < 0:
            raise RejectedError(
                "Each entry of `prices` must have a `position` and as `price` a whole number that is not"
                f" negative. One is {show(entry)}."
            )
        # A price on any other operation would never be paid by the walk, and has no place in the proof.
        if position not in optional:
            raise RejectedError(
                f"Position {show(position)} is in the certificate's `prices`, which may list only its "
                "operations whose outcome is unknown."
            )
        if position in prices:
            raise RejectedError(
                f"Position {show(position)} has two prices. The certificate's `prices` may list"
                " each operation only once."
            )
        prices[position] = price
    return prices


def _remaining(
    semantics: Semantics, certificate: Mapping[str, Any], known: Mapping[int, Operation], window: Window
) -> list[Remaining]:
    """Read the certificate's list of the operations that are claimed to have no legal order.

    Raises:
        RejectedError: an entry is malformed, lies outside the certificate's part of the history, or keeps the
            result of an operation that overlaps an edge of that part.
    """
    remaining: dict[int, Remaining] = {}
    for entry in entries(certificate, "operations"):
        position = entry.get("position") if isinstance(entry, dict) else None
        if type(position) is not int or entry.get("as") not in ("kept", "crashed"):
            raise RejectedError(
                'Each entry of `operations` must have a `position` and an `as` of "kept" or "crashed",'
                f" and one is {show(entry)}."
            )
        if position not in known:
            on_key = f" on key {show(certificate['key'])}" if semantics.keyed else ""
            raise RejectedError(
                f"There is no operation{on_key} at position {show(position)}, which the certificate cites."
            )
        if position in remaining:
            raise RejectedError(f"The certificate lists {describe(known[position])} twice.")
        operation = known[position]
        if semantics.void(operation):
            raise RejectedError(f"The certificate keeps {describe(operation)}, which failed.")
        whole = task(semantics, operation)
        if window.forgets(whole):
            raise RejectedError(
                f"The certificate keeps {describe(operation)}, which lies outside the part of the history "
                "that it covers (from `past` to `future`)."
            )
        # It may lie on the far side of the cut, so its result proves nothing about this side.
        if window.makes_optional(whole) and entry["as"] == "kept":
            raise RejectedError(
                f"The certificate keeps {describe(operation)} unchanged, but it overlaps `past` or "
                '`future`, so it must be "crashed".'
            )
        crashed = entry["as"] == "crashed" or whole.complete is None
        remaining[position] = Remaining(operation, crashed, semantics.steps(operation, crashed=crashed))
        window.require(remaining[position].steps, describe(operation))
    return list(remaining.values())
