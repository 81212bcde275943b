"""Witnesses and explanations for logs with offsets: lost, repeated and misplaced entries."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .data_type import DataType, Explained

if TYPE_CHECKING:
    from ..outcome import Refutation
    from .minimize import Reduction
    from .naming import Names
    from .witness import Witness

_RULES = {
    "never-sent": ("{0} reports a value that was never sent", "The log holds only what was sent."),
    "offset-twice": (
        "{0} and {1} have different values at the same offset",
        "The value at an offset never changes, and is the same for all clients.",
    ),
    "value-twice": (
        "{0} and {1} have the same value at different offsets, though it was sent once",
        "A value that is sent once is appended once.",
    ),
    "poll-back": ("the offsets of {0} don't increase", "A poll returns entries in the order of the log."),
    "skipped": (
        "{0} skipped {1}, whose offset lies between those that it returned",
        "Entries stay in the log, and no poll may skip one: the write was lost.",
    ),
    "sent-later": (
        "{1} was invoked after {0} had returned, yet got a lower offset",
        "Each entry gets a higher offset than all earlier entries.",
    ),
}


class Logs(DataType):
    """Partitions of Kafka, and other logs."""

    state_noun: ClassVar[str] = "the log"
    unexplained_first: ClassVar[frozenset[str]] = frozenset({"never-sent", "poll-back", "skipped"})

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return all sends up to the contradiction, and the polls that take part in it."""
        end = reduction.end_of(refutation)
        calls, kinds = reduction.calls, reduction.kinds
        sends = {call for call, kind in enumerate(calls.kinds) if kinds.calls[kind].f == "send"}
        window = reduction.everything._replace(end=end)
        if refutation.cut is not None:
            return reduction.attempt(set(range(len(calls.kinds))), window)
        return reduction.attempt(sends | set(refutation.core), window) or reduction.cut_short(
            refutation, algorithm
        )

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Return sentences that name the conflicting sends and polls, and the rule that they break."""
        del origin
        if refutation.rule not in _RULES:
            return None
        clause, rule = _RULES[refutation.rule]
        return Explained(clause.format(*map(names.name, refutation.core)), [rule])
