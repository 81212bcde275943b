"""Notices when a network fault ends early because another program removed its rules from the kernel.

Such a fault has ended early. A reload of the host's firewall does that, for example.

Whatever installs rules in the kernel checks, before each change, that its former rules are still there. The
end of a fault is such a change, so no loss goes unseen.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

ENDED_EARLY = "lapsed"
"""In the outcome of the action that ends a fault: a list of the reasons why it had ended already."""


class RemovedRules:
    """Tracks, for each active network fault on a host, whether another program has removed its rules."""

    def __init__(self, nodes: Iterable[str]) -> None:
        self._nodes = ", ".join(nodes)
        self._lost: dict[str, set[str]] = {}

    def laid(self, fault: str) -> None:
        self._lost.setdefault(fault, set())

    def lost(self, rules: str) -> None:
        """Record that some rules were missing, such as the "firewall rules"."""
        for lost in self._lost.values():
            lost.add(rules)

    def lifted(self, fault: str) -> dict[str, list[str]]:
        """Forget a fault that is ending. If its rules went missing, return an outcome that says so."""
        lost = self._lost.pop(fault, None)
        if not lost:
            return {}
        rules = " and ".join(sorted(lost))
        return {ENDED_EARLY: [f"something else removed splitbrain's {rules} on the host of {self._nodes}"]}
