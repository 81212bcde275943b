"""Conventions that give a meaning to further fields of an answer, and to the answers of counters.

Each takes the fields that it understands out of `Draft.unread`, and returns a remark or "".
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .history import OK
from .keys import COMPARE_AND_SET
from .unread import UNKNOWN_ERROR, find

if TYPE_CHECKING:
    from collections.abc import Container

    from .history import Draft

GETS = frozenset({"get", "read"})
PUTS = frozenset({"put", "write"})
FOUND = frozenset({"found", "exists"})
APPLIED = frozenset({"applied", "swapped", "succeeded", "success", "ok"})
VERSION = frozenset({"version"})
OF_ANSWERS = ("answer", "entry")
VERSIONED_PUT = "put-if-version"
ADD_AND_GET = "add-and-get"
GET_AND_ADD = "get-and-add"


def _operations(draft: Draft, functions: Container[str]) -> list[int]:
    return [index for index, f in enumerate(draft.f) if draft.functions[f] in functions]


def _take_flags(draft: Draft, functions: Container[str], names: Container[str]) -> tuple[str, list[int]]:
    """Take a true-or-false field out of the answers. Return its name, and where it is false."""
    answered = [index for index in _operations(draft, functions) if draft.status[index] == OK]
    fields = {find(draft.unread.get(index, {}), names, OF_ANSWERS) for index in answered} - {None}
    if len(fields) != 1:
        return "", []
    (field,) = fields
    assert field is not None
    flags = {index: draft.unread.get(index, {}).get(field) for index in answered}
    if not all(flag in (None, True, False) for flag in flags.values()):
        return "", []
    for index in answered:
        draft.unread.get(index, {}).pop(field, None)
    if False not in flags.values():  # the writer omits it, as Go's `omitempty` and protobuf do
        return field.name, [index for index in answered if flags[index] is None]
    return field.name, [index for index in answered if flags[index] == 0]


def read_found(draft: Draft) -> None:
    """A read that says `"found": false` returned null, whatever stands in for its value."""
    _, absent = _take_flags(draft, GETS, FOUND)
    for index in absent:
        draft.results[index] = None


def read_applied(draft: Draft) -> str:
    """A cas that says `"swapped": false` compared unequal."""
    name, unequal = _take_flags(draft, COMPARE_AND_SET, APPLIED)
    if not name:
        return ""
    draft.unapplied.update(unequal)
    for index in _operations(draft, COMPARE_AND_SET):
        if not draft.results[index]:  # Go's zero value
            draft.results[index] = None
    return f"the field {name} of a cas was read as whether the comparison matched"


def read_versioned_puts(draft: Draft) -> str:
    """Read puts that name the version which they expect, as in the labs of MIT 6.5840, for `versioned-kv`."""
    if len(draft.functions) > 2 or not (GETS | PUTS).issuperset(draft.functions):
        return ""
    puts = _operations(draft, PUTS)
    field = next(filter(None, (find(draft.unread.get(put, {}), VERSION, ["request"]) for put in puts)), None)
    if field is None:
        return ""
    for put in puts:
        draft.values[put] = [draft.unread.get(put, {}).pop(field, 0), draft.values[put]]
        draft.results[put] = None
        if _take_error(draft, put, "ErrVersion"):
            draft.unapplied.add(put)
        elif _take_error(draft, put, "ErrNoKey"):
            draft.unapplied.add(put)
            draft.results[put] = 0
    for get in _operations(draft, GETS):
        fields = draft.unread.get(get, {})
        reported = find(fields, VERSION, OF_ANSWERS)
        version = fields.pop(reported) if reported else None
        is_blank = not version and draft.results[get] in ("", None)
        if _take_error(draft, get, "ErrNoKey") or (draft.status[get] == OK and is_blank):
            draft.results[get] = [0, None]
        elif draft.status[get] == OK:
            draft.results[get] = [version, draft.results[get]]
    draft.functions[:] = [VERSIONED_PUT if name in PUTS else "get" for name in draft.functions]
    return f"the field {field.name} of a put was read as the version that the key must have"


def _take_error(draft: Draft, index: int, error: str) -> bool:
    """Make an operation with this error one that was answered."""
    if draft.unread.get(index, {}).get(UNKNOWN_ERROR) != error:
        return False
    del draft.unread[index][UNKNOWN_ERROR]
    draft.status[index] = OK
    return True


def read_null_counts(draft: Draft) -> str:
    """A counter that was never added to may read as null. A set has the same functions, but returns lists."""
    reads = [index for index in _operations(draft, GETS) if draft.status[index] == OK]
    if {type(draft.results[index]) for index in reads} != {int, type(None)}:
        return ""
    for index in reads:
        if draft.results[index] is None:
            draft.results[index] = 0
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
        name, when = GET_AND_ADD, "before"
    else:
        name, when = ADD_AND_GET, "after"
    draft.functions[draft.functions.index("add")] = name
    return f"the result of an add was read as the counter's value {when} it ({name})"
