"""Conventions for appends and additions that return the state. Each returns a remark or ""."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .history import OK

if TYPE_CHECKING:
    from collections.abc import Container

    from .history import Draft

GETS = frozenset({"get", "read"})
ADD_AND_GET = "add-and-get"
GET_AND_ADD = "get-and-add"


def _operations(draft: Draft, functions: Container[str]) -> list[int]:
    return [index for index, f in enumerate(draft.f) if draft.functions[f] in functions]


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
