"""Steps that come only on some calls, as when a program fetches numbers in blocks.

A trial that misses its step shows that the step does not follow from its scenario. If the operation's first
call has that step too, it is tried there, each time on a new cluster. Only there is the rival sure to take
the step as well.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .message_faults import script_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .grid import Experiment


class OccasionalSteps:
    """`on_new_clusters` are the experiments at the steps of a first call that later calls may lack."""

    def __init__(self, on_new_clusters: Sequence[Experiment] = ()) -> None:
        self._on_new_clusters = on_new_clusters

    def instead_of(self, missed: Experiment) -> list[Experiment]:
        """Return the experiments at its node's first call, if one of them has its step, fault and rival."""
        script = script_of(missed)
        if script.is_first or len(script.faults) > 1:
            return []
        own = [other for other in self._on_new_clusters if _place_of(other) == _place_of(missed)]
        wanted = missed.step, missed.fault, missed.rival
        return own if any((other.step, other.fault, other.rival) == wanted for other in own) else []


def _place_of(experiment: Experiment) -> tuple[str, int]:
    """Return the operation and its node. Another node may run other code."""
    script = script_of(experiment)
    return script.operation, script.nodes[0]


def remark_on_occasional_steps(missed: Experiment) -> str:
    return (
        f"Some steps of {script_of(missed).operation} come only now and then, so they are tried on a new "
        "cluster. Their other rows have only the trials in which they came."
    )
