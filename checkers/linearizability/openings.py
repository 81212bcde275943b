"""Per-key initial states, for stores that were filled before the history began.

`initial` is the default for all keys. `initials` overrides it for single keys, and is recorded in the
certificate.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..values import freeze

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..models import Model
    from .calls import Calls, Kinds


class Openings:
    """The initial state of each key, and its number among the values of the history."""

    def __init__(self, model: Model, kinds: Kinds, initial: Any, initials: Iterable[tuple[Any, Any]]) -> None:
        """Take the default state, and (key, value) pairs that override it.

        Raises:
            ModelMismatch: one of the values is not a valid initial state.
        """
        self._initial = initial
        self._initials = list(initials)
        self._values = list(kinds.values)
        numbers = {
            freeze(value): number for number, value in enumerate(self._values if self._initials else ())
        }
        self._numbers = {}
        for key, value in self._initials:
            state = model.starting(value)[1]
            number = numbers.setdefault(freeze(state), len(self._values))
            if number == len(self._values):
                self._values.append(state)
            self._numbers[freeze(key)] = number

    def of(self, calls: Calls, kinds: Kinds) -> tuple[Kinds, Any]:
        """Return the table `kinds` with its initial value set for the key of `calls`, and that value."""
        number = self._numbers.get(freeze(calls.key)) if self._numbers else None
        if number is None:
            return kinds, self._initial
        return kinds._replace(values=self._values, initial=number), self._values[number]

    def stated(self) -> dict[str, Any]:
        """Return the certificate's `initials` field, if any key has its own initial state."""
        return {"initials": [list(each) for each in self._initials]} if self._initials else {}
