"""The model of a log with offsets, such as a Kafka partition: sends append, and polls return a range.

Offsets increase, with gaps for the log's internal entries. A poll may begin anywhere and lag behind, but it
returns consecutive entries of the log. A send without a reported offset was appended at some offset, which
polls may reveal. So the model is nondeterministic (`next_states`).

An entry is a pair of its offset (null if not yet known) and its value.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, same, show
from .base import Call, Model, cannot_begin, is_integer, unapplied_complaint

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class Log(Model):
    """`send v` -> offset, and `poll` -> [[offset, value], ...]."""

    name: ClassVar[str] = "log"
    summary: ClassVar[str] = "a Kafka partition: send v -> offset, poll -> [[offset, value], ...]"
    functions: ClassVar[tuple[str, ...]] = ("send", "poll")
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.logs:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.logs:Logs"
    initial: Any = None

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        if problem or not call.known or call.result is None or call.result is ANYTHING:
            return problem
        if call.f == "send":
            return (
                None if is_offset(call.result) else f"needs an offset as its result, not {show(call.result)}"
            )
        return None if are_entries(call.result) else f"needs [[offset, value], ...], not {show(call.result)}"

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is not None and not are_entries(initial):
            raise cannot_begin(self.name, initial, "give [[offset, value], ...]")
        return super().starting(tuple(map(tuple, initial or ())))

    def is_observer(self, call: Call) -> bool:
        return call.f == "poll"

    def next_states(self, state: Any, call: Call) -> Iterable[Any]:
        """Return the log with one more entry, or with the offsets that a poll reveals."""
        reported = call.result if call.known and call.result is not ANYTHING else None
        if call.f == "send":
            longer = (*state, (reported, call.value))
            return [longer] if _has_room(longer) else []
        if not reported:
            return [state]
        starts = range(len(state) - len(reported) + 1)
        found = (_with_offsets(state, start, reported) for start in starts)
        return [each for each in found if each is not None and _has_room(each)]


def _with_offsets(state: Any, start: int, reported: Sequence[Any]) -> Any:
    """Return the log with the offsets from a poll's result filled in, beginning at the index `start`.

    Returns None if the polled entries, `reported`, don't match the log's entries there.
    """
    segment = state[start : start + len(reported)]
    for (offset, value), (other, read) in zip(segment, reported, strict=True):
        if offset not in (None, other) or not same(value, read):
            return None
    return (*state[:start], *((offset, value) for offset, value in reported), *state[start + len(reported) :])


def _has_room(state: Any) -> bool:
    """Return whether a log's known offsets increase, and leave room for the entries between them."""
    least = 0
    for offset, _ in state:
        if offset is not None and offset < least:
            return False
        least = (least if offset is None else offset) + 1
    return True


def is_offset(value: Any) -> bool:
    return is_integer(value) and value >= 0


def are_entries(value: Any) -> bool:
    """Return whether a value is a list of pairs of offset and value."""
    return isinstance(value, (list, tuple)) and all(
        isinstance(each, (list, tuple)) and len(each) == 2 and is_offset(each[0]) for each in value
    )
