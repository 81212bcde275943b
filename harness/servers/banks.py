"""Fits the two bank workloads to the methods that an adapter has.

`bank` needs a `read` of all accounts at one moment. `plain-bank` reads one account at a time, with
`balance(db, key, account)` if the adapter has that, and else with the same `read`.
"""

from __future__ import annotations

import inspect
from typing import Any

BANK = "bank"
PLAIN_BANK = "plain-bank"
BALANCE = "balance"
READS = ("read", "final-read")


def fitted_workloads(system: type, listed: Any) -> Any:
    """Return an adapter's list of workloads, with `plain-bank` for `bank` if it reads single accounts only.

    A malformed list is returned unchanged, and is reported later.
    """
    is_plain = callable(getattr(system, BALANCE, None)) and not _reads_several_accounts(system)
    if not (is_plain and isinstance(listed, list | tuple)):
        return listed
    return tuple(dict.fromkeys(PLAIN_BANK if name == BANK else name for name in listed))


def _reads_several_accounts(system: type) -> bool:
    read: Any = getattr(system, "bank_read", None) or getattr(system, "read", None)
    if not inspect.isfunction(read):
        return read is not None
    try:
        inspect.signature(read).bind("self", "db", "key", "accounts")
    except TypeError:
        return False  # it is the `read` of a register
    return True


def bank_method(system: type, f: str) -> str:
    """Return the name of the adapter's method for the operation `f` of the workload `plain-bank`.

    It is used if the adapter has no method for it with the prefix `plain_bank_`.
    """
    if f in READS and callable(getattr(system, BALANCE, None)):
        return BALANCE
    name = "read" if f in READS else f.replace("-", "_")
    return f"bank_{name}" if hasattr(system, f"bank_{name}") else name
