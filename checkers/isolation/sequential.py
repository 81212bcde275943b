"""Decides sequential consistency of registers where dependencies can't: repeated values, or an uncertain cas.

A linearizable history is sequentially consistent, so that is tried first. Then searches for an interleaving
take turns with a doubling amount of work: in windows around real time, without a window, and on each register
alone, which can only refute. A refutation is shrunk to few operations.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any, Literal

from ..budget import Budget, BudgetExceeded
from ..linearizability.check import check_linearizable
from ..result import CheckResult, Violation
from ..values import freeze
from .evidence import described
from .interleavings import NO_VALUE, Access, find_interleaving
from .levels import SEQUENTIAL

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import History

    from ..models import Model

METHOD = "interleavings"
WINDOW_POSITIONS = (0, 8, 32, 128)
FIRST_TURN_STATES = 2_000
LINEARIZABLE_STATES_PER_OPERATION = 1_000
SHRINKING_STATES = 50_000
"""How many search states may be visited to shrink a violation. One attempt gets a tenth of them."""


def check_sequential(
    history: History,
    model: Model,
    budget: Budget,
    initial: Any,
    initials: Sequence[tuple[Any, Any]],
    failed_cas: Literal["ignored", "observed"],
) -> CheckResult:
    """Decide whether reads, writes and cas have one legal order that keeps the order of each session."""
    share = budget.part(LINEARIZABLE_STATES_PER_OPERATION * len(history))
    share.witnesses = 0
    linear = check_linearizable(
        history, model, initial=initial, initials=initials, failed_cas=failed_cas, budget=share
    )
    if linear.valid is True:
        return replace(
            linear, reason=f"The history satisfies {SEQUENTIAL}: it is linearizable, which is stronger."
        )
    accesses = _accesses(history, initial, initials, failed_cas)
    try:
        order, refuted = _search(accesses, budget)
    except BudgetExceeded as exceeded:
        return CheckResult(
            SEQUENTIAL, "unknown", METHOD, f"The history was not decided: {exceeded} was reached."
        )
    semantics = {
        "model": model.name,
        "initial": initial,
        **({"initials": [list(pair) for pair in initials]} if initials else {}),
        "nil_reads": "exact",
        "failed_cas": failed_cas,
        "keyed": history.keyed,
        "consistency": SEQUENTIAL,
    }
    if order is not None:
        proof = {"kind": "commit-order", **semantics, "order": order}
        return CheckResult(SEQUENTIAL, True, METHOD, f"The history satisfies {SEQUENTIAL}.", (), proof)
    positions = {each.invoke for each in _shrunk(refuted, budget)}
    summary = (
        f"No order of these {len(positions):,} operations is both legal and consistent with each process's "
        "order."
    )
    operations = [described(each) for each in history if each.invoke in positions]
    explanation = ["They include every write of the values that they observe."]
    evidence = {"operations": operations, "edges": [], "circle": [], "explanation": explanation}
    proof = {"kind": "no-interleaving", **semantics, "operations": sorted(positions)}
    reason = f"{summary} That rules out {SEQUENTIAL}."
    return CheckResult(SEQUENTIAL, False, METHOD, reason, (Violation("ISO", summary, evidence),), proof)


def _accesses(
    history: History, initial: Any, initials: Sequence[tuple[Any, Any]], failed_cas: str
) -> list[Access]:
    of_keys = {freeze(key): value for key, value in initials}
    numbers: list[dict[Hashable, int]] = [
        {freeze(of_keys.get(freeze(key), initial)): 0} for key in history.keys
    ]

    def number(register: int, value: Any) -> int:
        return numbers[register].setdefault(freeze(value), len(numbers[register]))

    accesses = []
    for each in history:
        register = history.key[each.index]
        compares = NO_VALUE
        writes = NO_VALUE
        is_refused = each.f == "cas" and each.status == "fail" and failed_cas == "observed"
        if each.status == "fail" and not is_refused:
            continue
        equal = each.applied and not is_refused
        if each.f == "cas":
            compares = number(register, each.value[0])
            writes = number(register, each.value[1]) if equal else NO_VALUE
        elif each.f in ("read", "get"):
            compares = number(register, each.result)
        else:
            writes = number(register, None if each.f == "delete" else each.value)
        returned = inf if each.status == "info" or each.complete is None else each.complete
        if returned != inf or writes != NO_VALUE:
            accesses.append(Access(each.invoke, returned, each.process, register, compares, equal, writes))
    return accesses


def _search(accesses: list[Access], budget: Budget) -> tuple[list[int] | None, list[Access]]:
    """Return a legal order, or None and the operations that have none."""
    registers: dict[int, list[Access]] = {}
    for each in accesses:
        registers.setdefault(each.register, []).append(each)
    searches = [(accesses, window) for window in (*WINDOW_POSITIONS, inf)]
    searches += [(some, inf) for some in registers.values() if len(registers) > 1]
    work = FIRST_TURN_STATES
    while True:
        unfinished = []
        for some, window in searches:
            share = budget.part(work + 4 * len(some))
            try:
                order = find_interleaving(some, share, window)
            except BudgetExceeded:
                unfinished.append((some, window))
            else:
                # A window can only find an order, and one register alone can only refute.
                if (order is None and window == inf) or (order is not None and some is accesses):
                    return order, some
            budget.charge(share.spent)
        searches = unfinished
        work = 2 * work


def _shrunk(refuted: list[Access], budget: Budget) -> list[Access]:
    """Shrink a list of operations that has no legal interleaving, by removing ever smaller slices of it.

    A slice stays removed if the rest still has no legal interleaving.
    """
    work = budget.part(SHRINKING_STATES)
    size = len(refuted)
    while size > 1:
        size = (size + 1) // 2
        for end in range(len(refuted), 0, -size):
            if work.ended:
                return refuted
            rest = _with_writers([*refuted[: max(0, end - size)], *refuted[end:]], refuted)
            attempt = work.part(SHRINKING_STATES // 10)
            with suppress(BudgetExceeded):
                if len(rest) < len(refuted) and find_interleaving(rest, attempt) is None:
                    refuted = rest
            attempt.spent += len(refuted) // 20
            work.absorb(attempt)
    return refuted


def _with_writers(some: list[Access], every: list[Access]) -> list[Access]:
    """Return `some` operations together with all writes in `every` whose values they could have seen.

    The other writes can be left out safely: an order that is legal with them is legal without them.
    """
    while True:
        kept = set(some)
        values = {(each.register, each.compares) for each in some if each.compares != NO_VALUE}
        whole = {each.register for each in some if not each.equal}
        some = [
            each
            for each in every
            if each in kept
            or (not each.is_observer and (each.register in whole or (each.register, each.writes) in values))
        ]
        if len(some) == len(kept):
            return some
