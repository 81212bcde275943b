"""Turns writes that answer with what they found into operations that the built-in models check.

    a write of v that found o       cas [o, v]
    a delete that found o           cas [o, null]
    a delete that found no value    cas [null, null]
    a cas that found o, unequal     cas [o, o], which observes o and changes nothing
    an addition with its total      add-and-get, or get-and-add if it is the total before

A write without an answer found nothing that we know of, so it stays as it is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..answers import ADD_AND_GET, GET_AND_ADD
from ..errors import Doubt
from ..function_names import DECREMENTS
from ..keys import UnequalCas, identity
from . import vocabulary
from .vocabulary import COUNT, FLAGS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ..readers.source import Entry

ANSWERS_OF = "answers of"
"""Marks a completion whose value is a previous value or a total, with the log's function."""


def make_checkable(entries: Sequence[Entry], roles: Mapping[str, Mapping[str, Sequence[str]]]) -> list[str]:
    """Rewrite the entries of the writes that return a previous value or a total, and return remarks on that.

    For example, a write of v that returned the old value o becomes the cas [o, v]. `roles` has the log's
    fields by operation name and role.
    """
    said = dict[str, None]()
    answered = list(_answered(entries))
    comparisons = [each for each in answered if vocabulary.kind_of(each.function) == "cas"]
    for function, invocation, completion, _ in answered:
        if vocabulary.kind_of(function) == "add":
            name = ADD_AND_GET if roles[function]["total"] else GET_AND_ADD
            said[_count(invocation, completion, function, name)] = None
        elif vocabulary.kind_of(function) != "cas":
            has_previous = bool(roles[function]["previous"])
            said[_exchange(invocation, completion, function, has_previous=has_previous)] = None
    outcomes = {path for each in comparisons for path in roles[each.function]["outcome"]}
    has_flag = any(hint.fits(path) for path in outcomes for hint in (FLAGS["applied"], COUNT))
    if line := _compare(comparisons, has_flag=has_flag):
        said[Doubt(f"the outcome of the cas at line {line} contradicts the value that it found")] = None
    return list(filter(None, said))


class _Answered(NamedTuple):
    """A successful operation whose completion has a previous value or a total as its value."""

    function: str
    invocation: dict[str, Any]
    completion: dict[str, Any]
    line: int


def _answered(entries: Iterable[Entry]) -> Iterator[_Answered]:
    invocations: dict[Any, dict[str, Any]] = {}
    for line, entry in entries:
        function = entry.pop(ANSWERS_OF, None)
        if entry.get("type") == "invoke":
            invocations[entry["process"]] = entry
        elif function is not None and entry["type"] == "ok" and entry["process"] in invocations:
            yield _Answered(function, invocations[entry["process"]], entry, line)


def _count(invocation: dict[str, Any], completion: dict[str, Any], function: str, name: str) -> str:
    if completion["value"] is None:
        return ""
    amount = 1 if invocation["value"] is None else invocation["value"]
    is_negative = vocabulary.plain(function) in DECREMENTS and type(amount) in (int, float)
    invocation.update(f=name, value=-amount if is_negative else amount)
    completion["f"] = name
    return f"{vocabulary.with_article(function)} that returned a total was checked as {name}"


def _exchange(
    invocation: dict[str, Any], completion: dict[str, Any], function: str, *, has_previous: bool
) -> str:
    found = completion["value"]
    if invocation["f"] == "cas":  # a put that succeeds only on a key without a value
        completion["value"] = None
        return ""
    new = None if vocabulary.kind_of(function) == "delete" else invocation["value"]
    invocation.update(f="cas", value=[found, new])
    completion.update(f="cas", value=None)
    name = vocabulary.with_article(function)
    if not has_previous:
        return f"{name} that found no value was checked as a cas from null to null"
    return f"{name} with its previous value was checked as a cas from that value"


def _compare(comparisons: Sequence[_Answered], *, has_flag: bool) -> int | None:
    """Rewrite each cas that found another value than it expected as a cas from that value to itself.

    The model then checks the value that it found. If no field tells whether a cas matched, that value does.
    Return the first line at which the outcome of a cas contradicts the value that it found, or None.
    """
    pairs = [
        each for each in comparisons if isinstance(pair := each.invocation["value"], list) and len(pair) == 2
    ]
    equal = [identity(each.completion["value"]) == identity(each.invocation["value"][0]) for each in pairs]
    is_told = has_flag or not all(each.completion["applied"] for each in pairs)
    contradictions = []
    for (_, invocation, completion, line), is_equal in zip(pairs, equal, strict=True):
        found, completion["value"] = completion["value"], None
        # Many stores return the value only if it differs.
        has_matched = is_equal or (
            found in (None, "") and (completion["applied"] if is_told else not any(equal))
        )
        if is_told and has_matched != completion["applied"]:
            contradictions.append(line)
        elif not has_matched:
            invocation["value"] = UnequalCas.of(invocation["value"], found)
            completion["applied"] = True
    return min(contradictions, default=None)
