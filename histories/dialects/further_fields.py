"""Tells quickly whether the further fields of a native history are worth a reading.

Jepsen's tests add time stamps, versions and notes to millions of entries. Those can't be outcomes or keys.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..history import OK
from . import vocabulary

if TYPE_CHECKING:
    from ..history import History
    from ..unread import Field

MAX_WORDS = 6
"""An outcome has no more different values."""


def may_mean_something(history: History) -> bool:
    """Return whether some unread field could be an outcome, a key or a fencing token."""
    if "range" in history.functions or ("txn" in history.functions and isinstance(history.values[0], dict)):
        return False  # `etcd_json.py` has read the answers
    values: dict[Field, set[Any]] = {}
    harmless: dict[Field, set[Any]] = {}  # those that came with a read that found something
    counts: dict[Field, int] = {}
    reads = {number for number, name in enumerate(history.functions) if vocabulary.kind_of(name) == "read"}
    for index, fields in history.unread.items():
        for field, value in fields.items():
            counts[field] = counts.get(field, 0) + 1
            own = values.setdefault(field, set())
            if len(own) <= MAX_WORDS:
                word = value if type(value) in (bool, int, str) else None
                own.add(word)
                if history.f[index] in reads and history.results[index]:
                    harmless.setdefault(field, set()).add(word)
    answered = history.status.count(OK)
    return any(
        _may_mean_something(
            history, field.name, own, harmless.get(field, set()), is_omitted=counts[field] < answered
        )
        for field, own in values.items()
    )


def _may_mean_something(
    history: History, name: str, values: set[Any], harmless: set[Any], *, is_omitted: bool
) -> bool:
    if vocabulary.BOOKKEEPING.fits(name):
        return False
    if any(vocabulary.kind_of(function) == "lock" for function in history.functions):
        return True
    is_flag = all(type(value) is bool for value in values)
    if "txn" not in history.functions and len(values) > 1 and not is_flag and None not in values:
        is_named = vocabulary.KEY_SPACE.fits(name) or (not history.keyed and vocabulary.LIKE_KEY.fits(name))
        if is_named or (not history.keyed and len(values) <= MAX_WORDS):
            return True
    if len(values) > MAX_WORDS or None in values:
        return False
    if any(hint.fits(name) for hint in (vocabulary.COUNT, vocabulary.STATUS, *vocabulary.FLAGS.values())):
        return True
    varies = is_omitted or (len(values) > 1 and values != harmless)
    return varies and (is_flag or "txn" not in history.functions)
