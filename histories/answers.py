"""Normalises the results of appends, counters and banks in other tools' logs, for the built-in models.

Each function changes the history that is being built. It returns a remark for the user on what it did, or ""
if it did not apply.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from .history import OK

if TYPE_CHECKING:
    from collections.abc import Container

    from .history import Draft

GETS = frozenset({"get", "read"})
ADD_AND_GET = "add-and-get"
GET_AND_ADD = "get-and-add"
TRANSFER = ("from", "to", "amount")
BALANCES = frozenset({"balance", "amount", "value"})


def _operations(draft: Draft, functions: Container[str]) -> list[int]:
    return [index for index, f in enumerate(draft.f) if draft.functions[f] in functions]


def read_returned_strings(draft: Draft) -> str:
    """Turn each append that returned the whole string, old or new, into a cas from the old to the new one.

    Returns a remark for the user, or "" if the history's appends are not like that.
    """
    appends = [index for index in _operations(draft, ["append"]) if draft.status[index] == OK]
    pairs = [(draft.values[index], draft.results[index]) for index in appends]
    if not all(type(piece) is str and type(returned) is str for piece, returned in pairs):
        return ""
    answers = {returned for piece, returned in pairs if returned != piece}
    written = tuple(value for value in draft.values if type(value) is str)
    # Acknowledgements and echoes are not built from what others wrote. An empty piece would hide a null.
    shows_others = any(answer.startswith(written) for answer in answers)
    if not shows_others or "" in written or "cas" in draft.functions:
        return ""
    returns_new = all(returned.endswith(piece) for piece, returned in pairs)
    if not returns_new and 2 * sum(piece == returned for piece, returned in pairs) >= len(pairs):
        return ""  # a damaged log of echoes, which the model refuses
    draft.functions.append("cas")
    for index, (piece, returned) in zip(appends, pairs, strict=True):
        old = returned.removesuffix(piece) if returns_new else returned
        draft.f[index] = len(draft.functions) - 1
        draft.values[index] = [old or None, old + piece]
        draft.results[index] = None
    for index in _operations(draft, GETS):
        if draft.results[index] == "":
            draft.results[index] = None
    return "each append returned the whole string, so it was read as a cas from the old string to the new one"


def read_null_counts(draft: Draft) -> str:
    """Replace null by 0 in the reads of a counter, since one that was never added to may read as null.

    Sets have operations of the same names, but their reads return lists, and are left alone. Returns a remark
    for the user, or "" if nothing was changed.
    """
    reads = [index for index in _operations(draft, GETS) if draft.status[index] == OK]
    returned = {type(draft.results[index]) for index in reads}
    are_digits = all(
        re.fullmatch(r"-?\d+", each) for index in reads if type(each := draft.results[index]) is str
    )
    if returned not in ({int, type(None)}, {str, type(None)}) or not are_digits:
        return ""
    for index in reads:
        if draft.results[index] is None:
            draft.results[index] = 0 if int in returned else "0"
    return "reads of the counter that returned null were read as 0"


def read_returned_counts(draft: Draft) -> str:
    """Read additions that return the counter's value, like Redis' INCR. Without an argument they add 1."""
    additions = _operations(draft, ["add"])
    answered = [index for index in additions if draft.status[index] == OK]
    returns_lists = any(type(result) is list for result in draft.results)
    if returns_lists or {type(draft.results[index]) for index in answered} != {int}:
        return ""
    # A few odd results among echoes of the argument are a damaged log, which the model refuses.
    if 2 * sum(draft.results[index] != draft.values[index] for index in answered) < len(answered):
        return ""
    for index in additions:
        if draft.values[index] is None:
            draft.values[index] = 1
    amounts: list[Any] = [draft.values[index] for index in additions]
    only_grows = all(type(amount) is int and amount > 0 for amount in amounts)
    if only_grows and any(draft.results[index] == 0 for index in answered):
        name = GET_AND_ADD
        when = "before"
    else:
        name = ADD_AND_GET
        when = "after"
    draft.functions[draft.functions.index("add")] = name
    return f"the result of an add was read as the counter's value {when} it ({name})"


def read_listed_accounts(draft: Draft) -> str:
    """Convert lists in a bank's history to objects, and return a remark for the user if there were any.

    A read's rows of account and balance become a mapping, and a transfer gets "from", "to" and "amount".
    """
    changed = False
    for index, f in enumerate(draft.f):
        value = draft.values[index]
        result = draft.results[index]
        if draft.functions[f] == "transfer" and (transfer := _named_transfer(value)):
            draft.values[index] = transfer
            draft.results[index] = transfer if result == value else result
            changed = True
        elif draft.functions[f] == "read" and (balances := _named_balances(result)):
            draft.results[index] = balances
            changed = True
    return "lists were read as accounts with their balances, or as from, to and amount" if changed else ""


def _named_transfer(value: Any) -> dict[str, Any] | None:
    if (
        isinstance(value, dict)
        and value.keys() == {"accounts", "amount"}
        and isinstance(value["accounts"], list)
    ):
        value = [*value["accounts"], value["amount"]]
    is_plain = isinstance(value, list) and all(type(each) in (str, int, float) for each in value)
    return dict(zip(TRANSFER, value, strict=True)) if is_plain and len(value) == len(TRANSFER) else None


def _named_balances(rows: Any) -> dict[str, Any] | None:
    """Return the balances of rows such as [0, 5] or {"id": 0, "balance": 5}, unless an account has two."""
    balances = {}
    if isinstance(rows, list):
        for row in rows:
            if isinstance(row, dict):
                cells = [row[name] for name in sorted(row, key=lambda name: str(name).lower() in BALANCES)]
                is_row = sum(str(name).lower() in BALANCES for name in row) == 1
            else:
                cells = row
                is_row = isinstance(row, list)
            if not is_row or len(cells) != 2 or type(cells[0]) not in (str, int) or str(cells[0]) in balances:
                return None
            balances[str(cells[0])] = cells[1]
    return balances or None
