"""Decides whether nodes that refuse after a scenario, while others serve, may be standbys.

A scenario sends too little before its first fault to show which nodes serve. So its clients don't wait for
nodes that may be standbys, and a control run then shows whether the system has any (`repeats/`).

They may be standbys if as many nodes serve as have ever served at the same time. Besides, only one node must
serve, as after a failover, or else one of the refusing nodes has never served, and was hit by no fault.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .roles import serving_at_once

if TYPE_CHECKING:
    from .facts import Facts
    from .service import FailingNodes


def may_be_standbys(facts: Facts, outage: FailingNodes, since: int) -> bool:
    """Return whether the nodes that have refused since some time may be standbys, by the rule above."""
    if facts.control is not None and outage.kind in facts.control.standbys:
        return False  # `service.py` has let off the standbys that the control had
    tracks = facts.tracks[outage.kind]
    serving = {node for node, track in tracks.items() if track.first_served(since)}.difference(outage.by_node)
    if outage.is_total or outage.is_proved or len(serving) < serving_at_once(facts, outage.kind):
        return False
    left_alone = outage.by_node.keys() - nodes_hit(facts)
    return len(serving) == 1 or any(tracks[node].last_served() is None for node in left_alone)


def nodes_hit(facts: Facts) -> set[str]:
    """Return the nodes that any fault has hit."""
    return {node for fault in facts.faults for node in fault.nodes}
