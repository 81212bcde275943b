"""Transactions that read by predicate, insert and delete, as in Elle's closed-predicate test.

`init {key: value}` gives the first rows. A `txn` is a list of actions, and its completion repeats them with
their results in place of null. A `final-read` is a transaction that must see all that had completed.

    ["r", key, value]                     null if there is no such row
    ["w", key, value]                     whether the row exists or not
    ["insert", key, value]                only if it doesn't
    ["delete", key]
    ["rp", predicate, rows]               {key: value}, or a list of [key, value], which can repeat a key
    ["lock", predicate, rows]             SELECT FOR UPDATE
    ["count", predicate, number]
    ["update", predicate, value, number]  the number of rows may stay null
    ["delete-where", predicate, number]   as above
    ["undone", action]                    a write that was rolled back to a savepoint

A predicate is `true`, `["=", value]`, `["mod", modulus, remainder]`, `["between", low, high]` or
`["keys", [key, ...]]`. Keys and values are whole numbers or strings.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import show
from .base import WorkloadModel, is_integer

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .base import Call

OWN_ACTIONS = ("insert", "delete", "rp", "lock", "count", "update", "delete-where", "undone")
"""The actions that transactions on registers don't have."""
_WITH_RESULT = ("r", "rp", "lock", "count", "update", "delete-where")


class ClosedPredicate(WorkloadModel):
    """Rows that come and go. It has isolation levels, which `isolation/predicates` decides."""

    name: ClassVar[str] = "closed-predicate"
    summary: ClassVar[str] = 'rows, strictly serializable: txn [["rp", ["=", v], null], ["insert", k, v]]'
    functions: ClassVar[tuple[str, ...]] = ("init", "await-init", "txn", "final-read")

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether the history's transactions seem to be meant for this model.

        They do if there is also an `init` operation, or if one has an action that registers lack, such as a
        read by predicate.
        """
        transactions = [call.value for call in calls if call.f == "txn" and isinstance(call.value, list)]
        actions = (action for each in transactions for action in each if isinstance(action, list) and action)
        has_init = any(call.f == "init" for call in calls)
        return any(has_init or action[0] in OWN_ACTIONS for action in actions)

    def complaint(self, call: Call) -> str | None:
        if problem := super().complaint(call):
            return problem
        if call.f == "init":
            fits = isinstance(call.value, dict) and all(map(_is_plain, call.value.values()))
            return None if fits else f"needs an object of whole numbers or strings, not {show(call.value)}"
        if not isinstance(call.value, list):
            return f"needs a list of actions, not {show(call.value)}"
        for action in call.value:
            if not _is_action(action):
                return (
                    f'needs actions such as ["rp", ["=", 1], null] and ["insert", 3, 1], not {show(action)}'
                )
        if call.known and not (
            isinstance(call.result, list)
            and len(call.result) == len(call.value)
            and all(map(_answers, call.value, call.result))
        ):
            return f"needs its actions with their results as its result, not {show(call.result)}"
        return None


def _is_plain(value: Any) -> bool:
    return type(value) in (int, str)


def _is_action(action: Any) -> bool:
    match action:
        case ["r", key, _] | ["delete", key] | ["delete", key, None]:
            return _is_plain(key)
        case ["w" | "insert", key, value]:
            return _is_plain(key) and _is_plain(value)
        case ["rp" | "lock" | "count" | "delete-where", predicate, _]:
            return _is_predicate(predicate)
        case ["update", predicate, value, _]:
            return _is_predicate(predicate) and _is_plain(value)
        case ["undone", ["w" | "insert" | "delete" | "update" | "delete-where", *_] as inner]:
            return _is_action(inner)
    return False


def _is_predicate(predicate: Any) -> bool:
    match predicate:
        case ["=", value]:
            return _is_plain(value)
        case ["mod" | "between" as kind, first, second]:
            return is_integer(first) and is_integer(second) and (kind == "between" or first > 0)
        case ["keys", list(keys)]:
            return all(map(_is_plain, keys))
    return predicate is True or predicate == "true"


def _answers(asked: list[Any], answer: Any) -> bool:
    """Return whether an action of a completion is the one that was invoked, with a result of its type."""
    if not _is_action(answer):
        return False
    if asked[0] not in _WITH_RESULT:
        return bool(asked[:2] == answer[:2] if asked[0] == "delete" else asked == answer)
    result = answer[-1]
    if asked[0] in ("rp", "lock"):
        pairs = list(map(list, result.items())) if isinstance(result, dict) else result
        fits = isinstance(pairs, list) and all(
            isinstance(pair, list) and len(pair) == 2 and all(map(_is_plain, pair)) for pair in pairs
        )
    elif result is None:
        fits = asked[0] != "count"
    else:
        fits = _is_plain(result) if asked[0] == "r" else is_integer(result) and result >= 0
    return fits and asked[:-1] == answer[:-1]
