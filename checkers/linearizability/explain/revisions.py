"""Explanations for stores with a revision counter: contradictory revisions in responses."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ...values import show
from .data_type import DataType, Explained

if TYPE_CHECKING:
    from splitbrain.histories.history import Operation

    from ...models import Call
    from ..outcome import Refutation
    from .naming import Names

_CELLS_SHOWN = 4
_RULES = {
    "revision-twice": (
        "{0} and {1} both took revision {got[0]}",
        "No two changes may have the same revision number.",
    ),
    "revision-backwards": (
        (
            "{0} had returned with revision {got[0]} before {1} was invoked, yet the latter got revision"
            " {got[1]}"
        ),
        "Revisions only increase, and none exists before its change is invoked.",
    ),
    "revision-before-first": (
        "{0} got revision {got[0]}, but the store began at {first}",
        "Revisions only increase.",
    ),
    "revision-missing": (
        "{0} got revision {got[0]}, but too few changes can have happened by then to reach it",
        "Only a change raises the revision, and there were too few, even with those that timed out.",
    ),
}


class Revisions(DataType):
    """etcd, and other stores that number their changes."""

    state_noun: ClassVar[str] = "the store"
    knows_every_state: ClassVar[bool] = True
    unexplained_first: ClassVar[frozenset[str]] = frozenset({"revision-before-first", "revision-missing"})

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Return sentences that name the conflicting calls, their revisions, and the rule that they break."""
        del origin
        if refutation.rule not in _RULES:
            return None
        clause, rule = _RULES[refutation.rule]
        got = [names.call(call).result["revision"] for call in refutation.core]
        first = names.kinds.values[names.kinds.initial][0]
        return Explained(clause.format(*map(names.name, refutation.core), got=got, first=first), [rule])

    def result(self, operation: Operation, call: Call) -> list[str]:
        """Return the request, and the informative part of the response."""
        asked = operation.value
        if operation.f == "put":
            return [f"{asked['key']} = {show(asked['value'])}"]
        words = [asked["key"] if "key" in asked else show(asked)]
        if operation.f != "txn" and "range_end" in asked:
            words.append(f"to {show(asked['range_end'])}")
        described: dict[str, Any] = dict(call.result or {}) if call.known else {}
        described.pop("revision", None)
        if "kvs" in described:
            found = [f"{each['key']} = {show(each.get('value'))}" for each in described["kvs"] or ()]
            return [*words, f"-> {_few(found)}"]
        return [*words, f"-> {show(described)}"] if described else words

    def unsought_state(self, names: Names, state: Any) -> str:
        """Return a state of the store in words, such as "at revision 7 with a = 1"."""
        del names
        return (
            f"at revision {state[0]} with {_few([f'{key} = {show(value)}' for key, value, *_ in state[1]])}"
        )


def _few(found: list[str]) -> str:
    more = len(found) - _CELLS_SHOWN
    shown = ", ".join(found[:_CELLS_SHOWN]) or "nothing"
    return f"{shown} and {more} more" if more > 0 else shown
