"""Turns writes that answer with what they found into operations that the built-in models check.

    a write of v that found o       cas [o, v]
    a delete that found o           cas [o, null]
    a delete that found no value    cas [null, null]
    a cas that found o, unequal     cas [o, o], which observes o and changes nothing
    an addition with its total      add-and-get, or get-and-add if it is the total before

A write without an answer found nothing that we know of, so it stays as it is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..answers import ADD_AND_GET, GET_AND_ADD
from ..coded import Coded
from ..errors import Doubt
from ..function_names import DECREMENTS
from ..keys import UnequalCas, identity
from . import vocabulary
from .vocabulary import COUNT, FLAGS

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..history import Draft
    from .drafting import Drafted, Entries
    from .layouts import Layout


class _Answered(NamedTuple):
    """A successful operation whose result is a previous value or a total, with the log's function."""

    position: int
    operation: int
    function: str


def make_checkable(
    drafted: Drafted, completions: Sequence[Entries], layouts: Mapping[str, Layout]
) -> list[str]:
    """Rewrite the writes that return a previous value or a total, and return remarks on that.

    For example, a write of v that returned the old value o becomes the cas [o, v].
    """
    draft = drafted.builder.draft
    answered = sorted(
        _Answered(position, drafted.indices[position], each.found_by)
        for each in completions
        if each.found_by is not None and each.type == "ok"
        for position in drafted.of_clients(each.positions)
    )
    said = dict[str, None]()
    comparisons = [each for each in answered if vocabulary.kind_of(each.function) == "cas"]
    for _, index, function in answered:
        roles = layouts[function].fields
        if vocabulary.kind_of(function) == "add":
            said[_count(draft, index, function, ADD_AND_GET if roles["total"] else GET_AND_ADD)] = None
        elif vocabulary.kind_of(function) != "cas":
            said[_exchange(draft, index, function, has_previous=bool(roles["previous"]))] = None
    outcomes = {path for each in comparisons for path in layouts[each.function].fields["outcome"]}
    has_flag = any(hint.fits(path) for path in outcomes for hint in (FLAGS["applied"], COUNT))
    if line := _compare(draft, [each.operation for each in comparisons], has_flag=has_flag):
        said[Doubt(f"the outcome of the cas at line {line} contradicts the value that it found")] = None
    if answered:  # functions are numbered in the order of their first use, and some are no longer used
        functions = Coded(draft.f, draft.functions).compact()
        draft.functions = []
        draft.function_numbers = {}
        draft.f = functions.map(draft.function_number).integers()
    return list(filter(None, said))


def _count(draft: Draft, index: int, function: str, name: str) -> str:
    if draft.results[index] is None:
        return ""
    amount = 1 if draft.values[index] is None else draft.values[index]
    is_negative = vocabulary.plain(function) in DECREMENTS and type(amount) in (int, float)
    draft.f[index] = draft.function_number(name)
    draft.values[index] = -amount if is_negative else amount
    return f"{vocabulary.with_article(function)} that returned a total was checked as {name}"


def _exchange(draft: Draft, index: int, function: str, *, has_previous: bool) -> str:
    found = draft.results[index]
    draft.results[index] = None
    if draft.functions[draft.f[index]] == "cas":  # a put that succeeds only on a key without a value
        return ""
    draft.f[index] = draft.function_number("cas")
    draft.values[index] = [found, None if vocabulary.kind_of(function) == "delete" else draft.values[index]]
    name = vocabulary.with_article(function)
    if not has_previous:
        return f"{name} that found no value was checked as a cas from null to null"
    return f"{name} with its previous value was checked as a cas from that value"


def _compare(draft: Draft, comparisons: Sequence[int], *, has_flag: bool) -> int | None:
    """Rewrite each cas that found another value than it expected as a cas from that value to itself.

    The model then checks the value that it found. If no field tells whether a cas matched, that value does.
    Return the first line at which the outcome of a cas contradicts the value that it found, or None.
    """
    pairs = [
        index for index in comparisons if isinstance(pair := draft.values[index], list) and len(pair) == 2
    ]
    equal = [identity(draft.results[index]) == identity(draft.values[index][0]) for index in pairs]
    is_told = has_flag or not draft.unapplied.isdisjoint(pairs)
    never_equal = not any(equal)
    contradictions = []
    for index, is_equal in zip(pairs, equal, strict=True):
        found = draft.results[index]
        draft.results[index] = None
        is_applied = index not in draft.unapplied
        # Many stores return the value only if it differs.
        has_matched = is_equal or (found in (None, "") and (is_applied if is_told else never_equal))
        if is_told and has_matched != is_applied:
            contradictions.append(draft.lines[draft.complete[index]])
        elif not has_matched:
            draft.values[index] = UnequalCas.of(draft.values[index], found)
            draft.unapplied.discard(index)
    return min(contradictions, default=None)
