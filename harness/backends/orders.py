"""Tracks actions that run on one or more hosts. An action is done when every host has reported."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .events import ActionDone, BackendEvent

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping


@dataclass
class _Order:
    hosts: set[str]
    """The hosts that have not reported yet."""
    outcome: dict[str, Any]
    errors: list[str] = field(default_factory=list)


class Orders:
    """Pending actions, by ticket."""

    def __init__(self, emit: Callable[[BackendEvent], None]) -> None:
        self._emit = emit
        self._open: dict[int, _Order] = {}

    def begin(self, ticket: int, hosts: Iterable[str], outcome: Mapping[str, Any]) -> None:
        """Register an action under `ticket`. It is done once all `hosts` have reported.

        Their reports are merged into `outcome`.
        """
        self._open[ticket] = _Order(set(hosts), dict(outcome))
        self._settle(ticket)

    def reported(self, host: str, ticket: int, outcome: Mapping[str, Any], error: str | None) -> None:
        """Record a host's report. Numbers from several hosts are summed, and lists joined."""
        if (order := self._open.get(ticket)) is None:
            return  # its host was lost while the report waited
        order.hosts.discard(host)
        for name, value in outcome.items():
            counted = name in order.outcome and isinstance(value, int | list)
            order.outcome[name] = order.outcome[name] + value if counted else value
        if error is not None:
            order.errors.append(error)
        self._settle(ticket)

    def lost(self, host: str) -> None:
        """Report failure on behalf of a lost host."""
        for ticket in [ticket for ticket, order in self._open.items() if host in order.hosts]:
            self.reported(host, ticket, {}, f"The host {host} was lost.")

    def _settle(self, ticket: int) -> None:
        order = self._open[ticket]
        if not order.hosts:
            del self._open[ticket]
            self._emit(ActionDone(ticket, order.outcome, " ".join(order.errors) or None))
