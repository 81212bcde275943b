"""Transactions: the semantics of their actions, a state machine, and the client requests.

A transaction is a list of actions [f, cell, argument] on the cells of one key, in the usual notation:

    ["r", cell, null]          read; the result replaces null
    ["w", cell, value]         write
    ["append", cell, value]    append to a list; a missing cell is an empty list
    ["add", cell, number]      add to a number; a missing cell is 0
"""

from __future__ import annotations

from .client import Requests
from .contract import Body, Complete, Json
from .errors import MALFORMED_REQUEST, PRECONDITION_FAILED, error_body
from .key_value import KeyValueMachine, KeyValueRequests, canonical

ACTIONS = ("r", "w", "append", "add")
MAX_TERM = 1e307
"""The sum of larger numbers may be infinite, which JSON can't hold."""


def act(f: str, value: Json, argument: Json) -> tuple[Json, Json]:
    """Apply one step of a transaction, such as "append", to a value. Return the new value and the result."""
    if f == "append":
        return [*(value or []), argument], argument
    if f == "add":
        return (value or 0) + argument, argument
    return (argument, argument) if f == "w" else (value, value)


class Transactions(Requests):
    """Sends transactions unchanged, and bank transfers and balance reads as transactions."""

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        """Return a transaction of actions on the cells of `key`."""
        if f == "transfer":
            value = [["add", value["from"], -value["amount"]], ["add", value["to"], value["amount"]]]
        elif f in ("read", "final-read"):
            value = [["r", account, None] for account in value]
        return {"type": "txn", "key": key, "value": value}

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        """Return the operation's completion, or None for an error."""
        if answer["type"] == "error":
            return None
        if f in ("read", "final-read"):
            return Complete("ok", {cell: balance or 0 for _, cell, balance in answer["value"]})
        return Complete("ok", answer["value"] if f == "txn" else value)


class TransactionalMachine(KeyValueMachine):
    """A key-value store that also runs transactions. Each is replicated as one command, so it is atomic."""

    def is_read(self, command: Body) -> bool:
        """Return whether an operation changes nothing."""
        if command.get("type") != "txn":
            return super().is_read(command)
        return all(f == "r" for f, _, _ in _actions(command))

    def apply(self, operation: Body, at: int = 0) -> dict[str, Json]:
        """Apply one operation and return the body of its answer. Never raises for a bad operation."""
        if operation.get("type") != "txn":
            return super().apply(operation, at)
        actions = _actions(operation)
        if not actions:
            return error_body(MALFORMED_REQUEST, "txn needs a key, and actions like [f, cell, argument]")
        changed: dict[str, Json] = {}
        results = []
        for f, cell, argument in actions:
            name = canonical([operation["key"], cell])
            found = changed.get(name, self._values.get(name))
            if not fits(f, found, argument):
                return error_body(PRECONDITION_FAILED, f"{f} does not fit what {cell} holds")
            changed[name], result = act(f, found, argument)
            results.append([f, cell, result])
        for name, value in changed.items():
            self._set(name, value)
        return {"type": "txn_ok", "value": results}


def _actions(command: Body) -> list[tuple[str, Json, Json]]:
    """Return the actions of a transaction, none if it is malformed."""
    actions = command.get("value")
    if "key" not in command or not isinstance(actions, list):
        return []
    fit = (isinstance(action, list) and len(action) == 3 and action[0] in ACTIONS for action in actions)
    return actions if all(fit) else []


def fits(f: str, found: Json, argument: Json) -> bool:
    """Return whether one step of a transaction, such as "append", can be applied to the value `found`."""
    if f == "append":
        return found is None or isinstance(found, list)
    terms = (found or 0, argument)
    return f != "add" or all(isinstance(term, (int, float)) and abs(term) <= MAX_TERM for term in terms)


class TransactionalRequests(KeyValueRequests):
    """The operations of key-value stores, and those of `Transactions`."""

    def __init__(self) -> None:
        super().__init__()
        self._transactions = Transactions()

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        if _is_transaction(f, value):
            return self._transactions.request(f, key, value)
        return super().request(f, key, value)

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        """Return the operation's completion, or None if the answer is not a result."""
        if _is_transaction(f, value):
            return self._transactions.result(f, value, answer)
        return super().result(f, value, answer)


def _is_transaction(f: str, value: Json) -> bool:
    """Return whether an operation is a transaction. A balance read has a list of accounts as its value."""
    return f in ("txn", "transfer") or (f == "read" and isinstance(value, list))
