"""Triggers, which suspend a node after a matching effect until its supervisor resumes it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..outbox import fields_of, is_named, label

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..contract import Effect, Json


class _Armed:
    __slots__ = ("effect", "left", "where")

    def __init__(self, effect: str, where: Mapping[str, Json], skip: int) -> None:
        self.effect = effect
        self.where = where
        self.left = skip


class Triggers:
    """The triggers of one node by name; arming one again replaces it."""

    def __init__(self) -> None:
        self._armed: dict[str, _Armed] = {}

    @property
    def armed(self) -> bool:
        """Whether any effect may fire one."""
        return bool(self._armed)

    def arm(self, trigger: str, effect: str, where: Mapping[str, Json], skip: int) -> None:
        """Fire at the `skip + 1`-th effect with that label (`send vote`) whose fields match `where`."""
        self._armed[trigger] = _Armed(effect, where, skip)

    def disarm(self, trigger: str) -> None:
        """Remove a trigger, if it is armed."""
        self._armed.pop(trigger, None)

    def performed(self, effect: Effect) -> str | None:
        """Count an effect. Disarm and return the trigger that it fires, if any.

        If several match, the one armed first fires and the others stay armed.
        """
        if not self._armed:
            return None
        name = label(effect)
        fired: str | None = None
        for trigger, armed in self._armed.items():
            if is_named(name, armed.effect) and _matches(armed.where, effect):
                if armed.left > 0:
                    armed.left -= 1
                elif fired is None:
                    fired = trigger
        if fired is not None:
            del self._armed[fired]
        return fired


def _matches(where: Mapping[str, Json], effect: Effect) -> bool:
    if not where:
        return True
    fields = fields_of(effect)
    return all(name in fields and fields[name] == value for name, value in where.items())
