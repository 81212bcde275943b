"""Decides whether nodes that refuse while others serve are standbys, where the run's start doesn't show it.

An ordinary run learns its standbys before the first fault (`roles.py`). A scenario sends too little for that,
and a short case of a search begins its faults too early. Both use the rule of this module.

Refusing nodes can be standbys only if as many nodes serve as have ever served at the same time. They are
taken for standbys if, besides, there is a sign that the system has some:

- a node has refused before any fault, in this run or in a repeat of it that begins without faults; or
- one of the refusing nodes has never served, and was hit by no fault.

A scenario may have neither sign. Then one serving node is enough, since a test of a failover between two
nodes has to pass. But faults that have broken all other nodes look the same, so the scenario gets a warning.
It gets one too if it has only the second sign while several nodes serve, which is unusual for standbys.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .roles import serving_at_once, standbys_of

if TYPE_CHECKING:
    from .facts import Facts
    from .service import FailingNodes


def are_standbys(facts: Facts, outage: FailingNodes, since: int, calm: Facts | None = None) -> bool:
    """Return whether the nodes that have refused since some time are standbys, by the rule above.

    `calm` is a repeat of the run that begins without faults. Only a scenario has none.
    """
    serving = _serving(facts, outage, since)
    if outage.is_total or outage.is_proved or len(serving) < serving_at_once(facts, outage.kind):
        return False
    if calm is not None:
        return _has_one_active_node(calm)
    return len(serving) == 1 or _refuses_unhurt(facts, outage)


def doubtful_standbys(facts: Facts, outage: FailingNodes, since: int) -> set[str]:
    """Return the nodes that a scenario takes for standbys without a clear sign that the system has any."""
    has_refused_early = any(standbys_of(facts, kind) for kind in facts.tracks)
    if not are_standbys(facts, outage, since) or has_refused_early or facts.system.leaders:
        return set()
    if len(_serving(facts, outage, since)) > 1:
        return set(outage.by_node)
    return set() if _refuses_unhurt(facts, outage) else outage.by_node.keys() & nodes_hit(facts)


def nodes_hit(facts: Facts) -> set[str]:
    """Return the nodes that any fault has hit."""
    return {node for fault in facts.faults for node in fault.nodes}


def _serving(facts: Facts, outage: FailingNodes, since: int) -> set[str]:
    tracks = facts.tracks[outage.kind]
    return {node for node, track in tracks.items() if track.first_served(since)}.difference(outage.by_node)


def _has_one_active_node(facts: Facts) -> bool:
    return any(standbys_of(facts, kind) and serving_at_once(facts, kind) <= 1 for kind in facts.tracks)


def _refuses_unhurt(facts: Facts, outage: FailingNodes) -> bool:
    left_alone = outage.by_node.keys() - nodes_hit(facts)
    return any(facts.tracks[outage.kind][node].last_served() is None for node in left_alone)
