"""The further fields of a native history, which is one in our format, Jepsen's or Maelstrom's.

Such a history states how each operation ended, so its further fields are notes. Only the fields of `NAMES`,
which docs/reference/formats.md lists too, are read as in any other log.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..unread import NATIVE_FIELDS
from .vocabulary import plain

if TYPE_CHECKING:
    from ..history import History

NAMES = (
    *("swapped", "matched", "exchanged", "won", "acquired", "granted", "found", "exists"),
    *("ok", "success", "succeeded", "status", "rowcount", "rows_affected"),
    *("k", "object", "register", "account", "lock", "queue", "table", "bucket", "namespace", "tenant"),
    *("if_absent", "if_not_exists", "if_missing", "token", "fence", "fencing_token"),
)
_PLAIN_NAMES = frozenset(map(plain, NAMES))


def is_note(path: str) -> bool:
    """Return whether a field of a native entry means nothing, unless the user gives it a meaning."""
    return path.partition(".")[0] not in (*NATIVE_FIELDS, "error") and plain(path) not in _PLAIN_NAMES


def may_mean_something(history: History) -> bool:
    """Return whether an unread field is listed, or is a flag in the value that a write returned."""
    if "range" in history.functions or ("txn" in history.functions and isinstance(history.values[0], dict)):
        return False  # `etcd_json.py` has read the answers
    return any(
        plain(field.name) in _PLAIN_NAMES or (field.part == "answer" and type(value) is bool)
        for fields in history.unread.values()
        for field, value in fields.items()
    )
