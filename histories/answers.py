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
APPLIED = frozenset({"applied", "swapped"})
SUCCEEDED = frozenset({"succeeded", "success", "ok"})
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


def _drop_defaults(draft: Draft, functions: Container[str], names: Container[str]) -> None:
    """Drop a field that these functions leave at zero. Go writes all of a struct, also what others use."""
    having = [
        fields for index, fields in draft.unread.items() if draft.functions[draft.f[index]] in functions
    ]
    found = [(fields, field) for fields in having if (field := find(fields, names, OF_ANSWERS))]
    if not any(fields[field] for fields, field in found):
        for fields, field in found:
            del fields[field]


def read_found(draft: Draft) -> None:
    """A read that says `"found": false` returned null, whatever stands in for its value."""
    _, absent = _take_flags(draft, GETS, FOUND)
    _drop_defaults(draft, PUTS | COMPARE_AND_SET | {"append"}, FOUND)
    for index in absent:
        draft.results[index] = None


def read_applied(draft: Draft) -> str:
    """A cas that says `"swapped": false` compared unequal."""
    names = APPLIED | SUCCEEDED
    for index, fields in draft.unread.items():
        field = find(fields, SUCCEEDED, OF_ANSWERS)
        if field and fields[field] and draft.functions[draft.f[index]] not in COMPARE_AND_SET:
            names = APPLIED  # all functions say whether they succeeded, so false may be a timeout
    name, unequal = _take_flags(draft, COMPARE_AND_SET, names)
    _drop_defaults(draft, set(draft.functions) - COMPARE_AND_SET, {name.lower(), "swapped"})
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
    _drop_defaults(draft, PUTS, VERSION)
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


def read_returned_strings(draft: Draft) -> str:
    """Read an append that returns the string before it, or after it, as a cas from the one to the other."""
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
    """A counter that was never added to may read as null. A set has the same functions, but returns lists."""
    reads = [index for index in _operations(draft, GETS) if draft.status[index] == OK]
    returned = {type(draft.results[index]) for index in reads}
    if returned != {int, type(None)}:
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
