"""Decides which extra fields matter in a history in splitbrain's, Jepsen's or Maelstrom's format.

Such a history states how each operation ended, so its extra fields are mere annotations. Only the fields of
`NAMES`, which docs/reference/formats.md lists too, are interpreted as in any other log. The user is also
asked about a boolean field of a cas, whatever its name (`leftovers.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..unread import NATIVE_FIELDS
from .vocabulary import kind_of, plain

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..history import History

NAMES = (
    *("swapped", "matched", "exchanged", "won", "acquired", "granted", "found", "exists"),
    *("ok", "success", "succeeded", "status", "rowcount", "rows_affected"),
    *("k", "object", "register", "account", "lock", "queue", "table", "bucket", "namespace", "tenant"),
    *("if_absent", "if_not_exists", "if_missing", "token", "fence", "fencing_token"),
)
_PLAIN_NAMES = frozenset(map(plain, NAMES))


def is_note(path: str) -> bool:
    """Return whether an extra field in the native format is ignored unless the user gives it a meaning."""
    return path.partition(".")[0] not in (*NATIVE_FIELDS, "error") and plain(path) not in _PLAIN_NAMES


def may_mean_something(history: History) -> bool:
    """Return whether a native history has an extra field that may affect the verdict.

    That is a field whose name is in `NAMES`, a boolean field of a cas, or a boolean within a result.
    """
    if "range" in history.functions or ("txn" in history.functions and isinstance(history.values[0], dict)):
        return False  # `etcd_json.py` has read the answers
    return _has_flag_of_cas(history) or any(
        plain(field.name) in _PLAIN_NAMES or (field.part == "answer" and type(value) is bool)
        for fields in history.unread.values()
        for field, value in fields.items()
    )


def _has_flag_of_cas(history: History) -> bool:
    """Return whether a further field that no other function has is true for one cas and false for another."""
    is_cas = [kind_of(function) == "cas" for function in history.functions]
    of_cas = set[tuple[str, bool]]()
    of_others = set[str]()
    if any(is_cas):
        for index, fields in history.unread.items():
            for field, value in fields.items():
                if is_cas[history.f[index]]:
                    of_cas.update(_flags(field.name, value))
                else:
                    of_others.update(path for path, _ in _flags(field.name, value))
    return any((path, not flag) in of_cas and path not in of_others for path, flag in of_cas)


def _flags(path: str, value: Any) -> Iterator[tuple[str, bool]]:
    if type(value) is bool:
        yield path, value
    elif isinstance(value, dict):
        for name, member in value.items():
            yield from _flags(f"{path}.{name}", member)
