"""The verifier's counter and banks, each one register.

    step               legal                                       afterwards
    plus n             always                                      the number is n greater
    transfer a b n     a holds at least n                          a has n less, b has n more
    transfer? a b n    always: of unknown outcome                  the same where a holds n, else nothing
    overdraw a b n     always                                      a has n less, b has n more
    balances B         the balances are B; names without one       the same
                       hold 0
    total n            the total is n, or not known yet            it is n

Amounts are exact fractions of the decimals as written. A read with a null balance is never legal, and a null
counts as 0 in a total.

The model `bank-total` holds only the total. A read of it may be left out of any legal order.

A bank's register holds its non-zero balances. The opening balances may be unknown: then any non-negative
ones are accepted, and they may differ between histories. Until the first read the register holds each
account's net change and the minimum of that change so far. The read determines the opening balances, and is
legal if no opening balance plus its minimum is negative (with `overdraw`, always).
"""

from __future__ import annotations

from fractions import Fraction
from math import isfinite
from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    UNKNOWN,
    DataType,
    Rule,
    Transition,
    above_ceiling,
    always,
    cannot_begin,
    malformed,
    or_nothing,
    read_steps,
    says_nothing,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from .steps import ModelRequest

UNOPENED = "unopened"


def _counter(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f == "read":
        return read_steps(request)
    if type(request.value) is not int:
        raise malformed(request, "must have a whole number as its value")
    plus = Transition("plus", left=request.value)
    if request.f == "add-and-get":
        return (plus, *read_steps(request))
    if request.f == "get-and-add":
        return (*read_steps(request), plus)
    return (plus,)


def _bank(request: ModelRequest) -> tuple[Transition, ...]:
    overdraft = request.model == "overdraft-bank"
    if request.f == "transfer":
        kind = "overdraw" if overdraft else "transfer" if request.known else "transfer?"
        return (Transition(kind, left=_movement(request)),)
    if says_nothing(request):
        return ()
    if not _are_balances(request.result):
        raise malformed(request, "must return balances")
    return (Transition("balances", found=_held(request.result), left=overdraft),)


def _bank_total(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f == "transfer" or says_nothing(request):
        return ()
    if not _are_balances(request.result):
        raise malformed(request, "must return balances")
    return (Transition("total", found=_total(request.result)),)


def _movement(request: ModelRequest) -> Hashable:
    value = request.value
    if not isinstance(value, dict) or set(value) != {"from", "to", "amount"}:
        raise malformed(request, "must name the accounts `from` and `to`, and an `amount`")
    source = value["from"]
    target = value["to"]
    amount = value["amount"]
    named = all(type(account) in (int, str) for account in (source, target))
    if not named or not _is_amount(amount) or amount < 0 or (request.known and not request.applied):
        raise malformed(request, "must name two accounts and an amount")
    return (str(source), str(target), _exact(amount))


def _is_amount(value: Any) -> bool:
    return type(value) is int or (type(value) is float and isfinite(value))


def _exact(amount: float | None) -> Any:
    # By its digits, not its bits: otherwise 0.1 + 0.2 would differ from 0.3.
    return Fraction(repr(amount)) if type(amount) is float else amount


def _accounts(balances: Any) -> Mapping[Any, Any]:
    return balances if isinstance(balances, dict) else dict(enumerate(balances or ()))


def _are_balances(value: Any) -> bool:
    return (value is None or isinstance(value, (dict, list, tuple))) and all(
        each is None or _is_amount(each) for each in _accounts(value).values()
    )


def _total(balances: Any) -> Any:
    return sum(_exact(each or 0) for each in _accounts(balances).values())


def _held(balances: Any) -> Hashable:
    named = _accounts(balances).items()
    return ("object", frozenset((str(name), _exact(balance)) for name, balance in named if balance != 0))


def _transfer(step: Transition, held: Any) -> Hashable:
    source, target, amount = _parts(step)
    if held[0] == UNOPENED:
        return _unopened(held, source, target, amount)
    balances = dict(held[1])
    return ILLEGAL if balances.get(source, 0) < amount else _moved(balances, source, target, amount)


def _overdraw(step: Transition, held: Any) -> Hashable:
    source, target, amount = _parts(step)
    if held[0] == UNOPENED:
        return _unopened(held, source, target, amount)
    return _moved(dict(held[1]), source, target, amount)


def _parts(step: Transition) -> tuple[str, str, int]:
    movement: Any = step.left
    source, target, amount = movement
    return source, target, amount


def _moves_nothing(step: Transition) -> bool:
    source, target, amount = _parts(step)
    return amount == 0 or source == target


def _moved(balances: dict[str, int], source: str, target: str, amount: int) -> Hashable:
    balances[source] = balances.get(source, 0) - amount
    balances[target] = balances.get(target, 0) + amount
    return _held(balances)


def _unopened(held: Any, source: str, target: str, amount: int) -> Hashable:
    _, moved, least = held
    deep = dict(least)
    deep[source] = min(deep.get(source, 0), dict(moved).get(source, 0) - amount)
    after: Any = _moved(dict(moved), source, target, amount)
    return (UNOPENED, after[1], frozenset(deep.items()))


def _balances(step: Transition, held: Any) -> Hashable:
    if held[0] != UNOPENED:
        return held if held == step.found else ILLEGAL
    found: Any = step.found
    now = dict(found[1])
    moved = dict(held[1])
    least = dict(held[2])
    if None in now.values():
        return ILLEGAL
    if step.left is True:
        return step.found
    for account in {*now, *moved, *least}:
        opening = now.get(account, 0) - moved.get(account, 0)
        if min(opening, opening + least.get(account, 0)) < 0:
            return ILLEGAL
    return step.found


def _found(step: Transition) -> Hashable:
    found: Any = step.found
    return UNKNOWN if None in dict(found[1]).values() else step.found


RULES: Mapping[str, Rule] = {
    "plus": Rule(lambda step, held: held + step.left, lambda step: step.left == 0),
    "transfer": Rule(_transfer, _moves_nothing),
    "transfer?": Rule(or_nothing(_transfer), _moves_nothing),
    "overdraw": Rule(_overdraw, _moves_nothing),
    "balances": Rule(_balances, always, _found),
    "total": Rule(lambda step, held: step.found if held in (None, step.found) else ILLEGAL, always),
}


def _number(model: str, initial: Any) -> Hashable:
    if initial is not None and type(initial) is not int:
        raise cannot_begin(model, initial)
    return initial or 0


def _known_total(model: str, initial: Any) -> Any:
    if not _is_amount(initial) and not _are_balances(initial):
        raise cannot_begin(model, initial)
    return _exact(initial) if initial is None or _is_amount(initial) else _total(initial)


def _opening(model: str, initial: Any) -> Hashable:
    if initial is None:
        return (UNOPENED, frozenset(), frozenset())
    if not _are_balances(initial) or any(
        each is None or (each < 0 and model == "bank") for each in _accounts(initial).values()
    ):
        raise cannot_begin(model, initial)
    return _held(initial)


MODELS: Mapping[str, DataType] = {
    "counter": DataType(
        ("add", "read", "add-and-get", "get-and-add"), _counter, _number, merged=above_ceiling
    ),
    "bank": DataType(("transfer", "read"), _bank, _opening),
    "bank-total": DataType(("transfer", "read"), _bank_total, _known_total),
    "overdraft-bank": DataType(("transfer", "read"), _bank, _opening),
}
