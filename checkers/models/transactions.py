"""Transactions on many keys at once, each of them one step: linearizable here is strictly serializable.

Actions are ["append", k, v], ["r", k, null] and ["w", k, v]; a completed transaction repeats them with its
reads filled in, and sees what it did itself. Keys are strings or whole numbers. The graph of dependencies,
which names weaker levels and scales better, is no part of these models.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, freeze, show
from .base import ILLEGAL, Call, Model, cannot_begin, unapplied_complaint
from .register import MultiRegister, actions_complaint, actions_on

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Hashable, Mapping, Sequence

_READ = "r"
_APPEND = "append"


class RwRegister(MultiRegister):
    """Several cells by the names that Elle gives their actions: `r` and `w`."""

    name: ClassVar[str] = "rw-register"
    summary: ClassVar[str] = 'cells, strictly serializable: txn [["r", k, null], ["w", k, v]]'
    dependencies: ClassVar[str] = "splitbrain.checkers.isolation.rw_register:infer"
    preference: ClassVar[int] = 1

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether all actions in the history are named `r` or `w`, which suggests this model."""
        return all(action[0] in ("r", "w") for call in calls for action in call.value)


class ListAppend(Model):
    """Several lists. A list to which nothing was appended reads as null or []."""

    name: ClassVar[str] = "list-append"
    summary: ClassVar[str] = 'lists, strictly serializable: txn [["r", k, null], ["append", k, v]]'
    functions: ClassVar[tuple[str, ...]] = ("txn",)
    dependencies: ClassVar[str] = "splitbrain.checkers.isolation.list_append:infer"
    preference: ClassVar[int] = 2

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether some transaction appends, or reads a list, which suggests this model."""
        asked = (action for call in calls for action in call.value)
        results = (action for call in calls if call.known for action in call.result)
        return any(f == "append" for f, _, _ in asked) or any(
            isinstance(value, list) for _, _, value in results
        )

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        problem = problem or actions_complaint(call, reads=(_READ,), writes=(_APPEND,))
        if problem or not call.known:
            return problem
        for f, _, value in call.result:
            if f == _READ and not (value is None or value is ANYTHING or isinstance(value, (list, tuple))):
                return f"needs a list for each of its reads, not {show(value)}"
        return None

    def is_observer(self, call: Call) -> bool:
        return all(action[0] == _READ for action in call.value)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is not None and not (
            isinstance(initial, dict) and all(isinstance(each, list) for each in initial.values())
        ):
            raise cannot_begin(self.name, initial, 'give a list for each key, such as {"x": []}')
        return self, initial or {}

    def places(self, call: Call) -> Collection[Any]:
        return [action[1] for action in call.value]

    def seen_by(self, call: Call, key: Any) -> Call:
        return actions_on(call, key)

    def elements(self, call: Call) -> Collection[Any]:
        """Return the elements that were appended or read."""
        results = [action[2] for action in (call.result if call.known else call.value)]
        return [
            each for value in results for each in (value if isinstance(value, (list, tuple)) else (value,))
        ]

    def keeping(self, call: Call, chosen: Container[Hashable]) -> Call:
        def kept(actions: Any) -> Any:
            return [
                [f, key, _few(value, chosen) if f == _READ else value]
                for f, key, value in actions
                if f == _READ or freeze(value) in chosen
            ]

        return call._replace(value=kept(call.value), result=kept(call.result) if call.known else None)

    def loosen(self, call: Call) -> Call:
        """Return the call unchanged. A read of null means an empty list here, so it is no wildcard."""
        return call

    def step(self, state: Mapping[Any, Any], call: Call) -> Any:
        lists = dict(state)
        for f, key, value in call.result if call.known else call.value:
            held = lists.get(key, ())
            if f == _APPEND:
                lists[key] = (*held, value)
            elif call.known and freeze(list(value or ())) != freeze(list(held)):
                return ILLEGAL
        return lists


def _few(held: Any, chosen: Container[Hashable]) -> Any:
    """Return a read's list with only the chosen elements."""
    return [each for each in held if freeze(each) in chosen] if isinstance(held, (list, tuple)) else held
