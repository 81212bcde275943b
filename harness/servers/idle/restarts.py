"""Decides whether idle time may be skipped while a node is starting.

The agent that starts a node, and polls its port, goes by the real clock. So skipping time would turn an
ordinary restart into a long outage. But a node may also wait for a timer before it comes up, or exit again
and again until the lock of its last process has expired. Time may be skipped then, since the node is out
anyway.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from ...backends.incarnations import NodeRecord

TRUE_SHARE_OF_STARTUP = 2 / 3
"""The share of a node's time limit for starting during which no idle time is skipped.

An ordinary start is over by then. The rest of the limit lets open operations end before the node is overdue.
"""
EXITS_OF_A_LOOP, SHORT_LIFE = 3, 10 * SECOND
"""A node is in a crash loop once `EXITS_OF_A_LOOP` processes in a row have each exited within `SHORT_LIFE`.

Docker has the same threshold: it delays a container's restart ever longer, unless the container ran for 10 s.
"""


def late_from(node: NodeRecord) -> int | None:
    """Return the time from which a starting node counts as unusually slow, or None if it is not starting."""
    if not node.lives or node.lives[-1].up is not None or node.lives[-1].ended is not None:
        return None
    return node.lives[-1].started + round(TRUE_SHARE_OF_STARTUP * node.startup * SECOND)


def needs_true_time(node: NodeRecord, now: int) -> bool:
    """Return whether idle time must not be skipped now, because the node is starting or about to restart.

    That no longer holds once the start takes unusually long, or the node keeps exiting right after its start.
    """
    if node.lives and node.lives[-1].restarts:
        last = node.lives[-EXITS_OF_A_LOOP:]
        failed = [incarnation for incarnation in last if incarnation.restarts and not incarnation.obeyed]
        return (
            sum(incarnation.end - incarnation.started < SHORT_LIFE for incarnation in failed)
            < EXITS_OF_A_LOOP
        )
    late = late_from(node)
    return late is not None and now < late
