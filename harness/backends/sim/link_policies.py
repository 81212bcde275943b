"""The policies that faults apply to simulated links, and counters of their effects.

Policies are stored per fault, and combined as for real processes (`agent/network/link_policy.py`). A cut also
drops messages in flight.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...agent.network.link_policy import combine
from ...agent.network.strikes import Strikers

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..base import LinkPolicy


Link = tuple[str, str]


class Links:
    """All links. `policies` has the combined policy of each link that has any."""

    def __init__(self) -> None:
        self.policies: dict[Link, LinkPolicy] = {}
        self.cuts: frozenset[Link] = frozenset()
        """The links that are cut."""
        self.busy: dict[Link, int] = {}
        """The time until which each rate-limited link is busy."""
        self.strikers = Strikers()
        self._by_fault: dict[str, Mapping[Link, LinkPolicy]] = {}
        self.counters = dict.fromkeys(("dropped", "lost", "duplicated", "delayed", "held", "reordered"), 0)

    def lay(self, fault: str, links: Mapping[Link, LinkPolicy]) -> None:
        """Apply a fault's policies, replacing its earlier ones."""
        self._by_fault[fault] = dict(links)
        for link, policy in links.items():
            self.strikers.lay(fault, link, policy.strikes)
        self._combine()

    def lift(self, fault: str) -> int:
        """Remove a fault's policies and clear all backlogs; return the number of links it affected."""
        self.busy.clear()
        lifted = len(self._by_fault.pop(fault, {}))
        self._combine()
        return lifted

    @property
    def impaired(self) -> frozenset[Link]:
        """The links that lose, hold or slow messages."""
        return frozenset(link for link, policy in self.policies.items() if policy.impairs)

    @property
    def strained(self) -> frozenset[Link]:
        """The links that lose or slow messages, and deliver the others."""
        policies = self.policies
        return frozenset(link for link in self.impaired if not (policies[link].cut or policies[link].hold))

    def _combine(self) -> None:
        laid: dict[Link, list[LinkPolicy]] = {}
        for policies in self._by_fault.values():
            for link, policy in policies.items():
                laid.setdefault(link, []).append(policy)
        # Don't combine a single policy: in floats 1 - (1 - p) may differ from p, and a draw may lie between.
        self.policies = {link: on[0] if len(on) == 1 else combine(on) for link, on in laid.items()}
        self.cuts = frozenset(link for link, policy in self.policies.items() if policy.cut)
