"""Amounts of money and the balances of accounts, as the bank models read them.

An amount is an integer or a decimal. Decimals arrive as floats, and are added as the digits that they print
as, so that 0.1 + 0.2 is 0.3. A whole amount is always an integer: 10.0 and 10 are the same balance.
"""

from __future__ import annotations

from collections.abc import Mapping
from math import isfinite
from typing import Any


def is_amount(value: Any) -> bool:
    """Return whether a value is a finite number. True and false are not."""
    return type(value) is int or (type(value) is float and isfinite(value))


def plus(one: float, other: float) -> float:
    """Add two amounts as decimals."""
    if type(one) is int and type(other) is int:
        return one + other
    from fractions import Fraction

    exact = Fraction(repr(one)) + Fraction(repr(other))
    return int(exact) if exact.denominator == 1 else float(exact)


def are_balances(value: Any) -> bool:
    """Return whether a value is an object or a list of amounts and nulls. Null itself has no accounts."""
    if isinstance(value, Mapping):
        value = list(value.values())
    if not isinstance(value, (list, tuple)):
        return value is None
    are_whole = set(map(type, value)) == {int}  # the usual case, and several times faster
    return are_whole or all(each is None or is_amount(each) for each in value)


def by_account(balances: Any) -> dict[str, Any]:
    """Return the balances that are not 0, by the account's name as text."""
    named = balances.items() if isinstance(balances, Mapping) else enumerate(balances or ())
    return {
        str(account): plus(balance, 0) if type(balance) is float else balance
        for account, balance in named
        if balance != 0
    }
