"""Names the node that may have forgotten its vote, if a failure follows a contested election."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...store.stored_verdict import StoredFault

REACH_SECONDS = 5.0
"""A failure is put down to a contest's restart only if it shows this soon after the restart has ended."""


def remarks_on_contest(faults: Sequence[StoredFault], moment: float, *, is_outage: bool) -> Iterator[str]:
    """Yield a remark on the last restart between two rivals (`faults/contest.py`) before `moment`."""
    restarts = [fault for fault in faults if fault.between and fault.began <= moment]
    if is_outage or not restarts:
        return
    restart = max(restarts, key=lambda fault: fault.began)
    if moment <= (restart.ended or moment) + REACH_SECONDS:
        first, second = restart.between
        was, it_has = ("was", "It has") if len(restart.nodes) == 1 else ("were", "They have")
        yield (
            f"At {restart.began:.3f} s, {listed(restart.nodes)} {was} restarted after answering {first}, and "
            f"then asked by {second}. {it_has} probably forgotten a vote for {first}."
        )
