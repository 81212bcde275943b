"""The verifier's log with offsets: one register.

    step             legal                                       afterwards
    sent o v         o is higher than all offsets before         v is at o
    polled P         P is a contiguous part of the log           the same

An unreported offset is None. It lies between its neighbours, and a later poll may reveal it. If a poll
matches several entries, several logs are possible, so the register holds the set of all possible logs. A
poll changes no entry, so it can be left out of any legal order.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    DataType,
    Rule,
    Transition,
    always,
    cannot_begin,
    identity,
    malformed,
    says_nothing,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from .steps import ModelRequest

Entries = tuple[tuple[int | None, Any], ...]


def _translate(request: ModelRequest) -> tuple[Transition, ...]:
    if request.known and not request.applied:
        raise malformed(request, "must not be marked as not applied")
    reported = request.result if request.known else None
    if request.f == "send":
        if reported is not None and not _is_offset(reported):
            raise malformed(request, "must return an offset")
        return (Transition("sent", found=reported, left=identity(request.value)),)
    if says_nothing(request) or reported is None:
        return ()
    entries = _entries(reported)
    if entries is None:
        raise malformed(request, "must return a list of offsets and values")
    return (Transition("polled", found=entries),)


def _is_offset(value: Any) -> bool:
    return type(value) is int and value >= 0


def _entries(value: Any) -> Entries | None:
    fits = isinstance(value, (list, tuple)) and all(
        isinstance(each, (list, tuple)) and len(each) == 2 and _is_offset(each[0]) for each in value
    )
    return tuple((offset, identity(each)) for offset, each in value) if fits else None


def _rises(log: Entries) -> bool:
    """Whether all known offsets leave room for the entries between them."""
    known = [(-1, -1), *((place, offset) for place, (offset, _) in enumerate(log) if offset is not None)]
    return all(two[1] - one[1] >= two[0] - one[0] for one, two in pairwise(known))


def _sent(step: Transition, held: Any) -> Hashable:
    offset: Any = step.found
    after = ((*log, (offset, step.left)) for log in held)
    return frozenset(log for log in after if _rises(log)) or ILLEGAL


def _polled(step: Transition, held: Any) -> Hashable:
    segment: Any = step.found
    after = set()
    for log in held:
        for start in range(len(log) - len(segment) + 1):
            end = start + len(segment)
            pairs = zip(log[start:end], segment, strict=True)
            if all(one[1] == other[1] and one[0] in (None, other[0]) for one, other in pairs):
                after.add((*log[:start], *segment, *log[end:]))
    return frozenset(filter(_rises, after)) or ILLEGAL


def _start(model: str, initial: Any) -> Hashable:
    logs = (
        [_entries(log) for log in ([[]] if initial is None else initial)]
        if isinstance(initial, (list, tuple, type(None)))
        else [None]
    )
    if None in logs or not logs:
        raise cannot_begin(model, initial)
    return frozenset(logs)


RULES: Mapping[str, Rule] = {"sent": Rule(_sent), "polled": Rule(_polled, always)}
MODELS: Mapping[str, DataType] = {"log": DataType(("send", "poll"), _translate, _start)}
