"""Supplies what the judge needs, and older runs did not record: the lives of their nodes, and their phases.

Real runs have both since 0.5.0, and simulated ones since 0.11.0. A run whose controller died has neither.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..backends.capabilities import OWN_CLIENT, can
from ..backends.lives import OWN_PROTOCOL, STEPS_PROTOCOL, Life, NodeRecord
from ..judging.rules.facts import Timing
from ..judging.rules.thresholds import real_patience
from ..spec.ending import Ending

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from ..faults.occurrence import FaultRecord
    from ..spec.record import Outcome
    from ..spec.run_spec import RunSpec

ASKED_SHARE = 0.8
"""Real runs before 0.5.0 stopped asking by the clock, so they asked for only this share of their wait."""
ASKED_BY_THE_CLOCK = Timing(
    is_exact=False, patience=lambda recovery: round(ASKED_SHARE * real_patience(recovery))
)


def asked_by_the_clock(outcome: Outcome) -> bool:
    """Return whether a run was real, and from before 0.5.0."""
    return not outcome.nodes and outcome.reach is None


def with_nodes_and_ending(outcome: Outcome, spec: RunSpec, system: type[System]) -> Outcome:
    """Return an outcome that has both."""
    if not outcome.nodes:
        is_server = outcome.reach is None and can(system, OWN_CLIENT)
        protocol = OWN_PROTOCOL if is_server else STEPS_PROTOCOL
        nodes = (
            NodeRecord(name=name, protocol=protocol, startup=0.0, lives=_lives(name, outcome))
            for name in spec.names
        )
        faults = (_with_effect(fault, outcome) for fault in outcome.faults)
        outcome = replace(outcome, nodes=tuple(nodes), faults=tuple(faults))
    if outcome.ending is None:
        return replace(outcome, ending=Ending(warm=0, healed=_time_of_healing(outcome)))
    return outcome


def _with_effect(fault: FaultRecord, outcome: Outcome) -> FaultRecord:
    """The first release did not record what a fault disturbs. A simulation's reachability tells it."""
    if fault.began is None or fault.silent or fault.impaired:
        return fault
    earlier = [reach for reach in outcome.reach or () if reach.time <= fault.began]
    if not earlier:
        return fault
    _, silent, impaired, strained = earlier[-1]
    return replace(fault, silent=tuple(silent), impaired=tuple(impaired), strained=tuple(strained))


def _lives(node: str, outcome: Outcome) -> list[Life]:
    """Return a life for each crash of a node. Kills need none, since no rule objects to one."""
    crashes = [
        Life(started=0, up=0, ended=exited.time or outcome.ended, status=exited.status, log=exited.log)
        for exited in outcome.exits
        if exited.node == node
    ]
    return crashes or [Life(started=0, up=0)]


def _time_of_healing(outcome: Outcome) -> int | None:
    ends = [fault.cleared for fault in outcome.faults if fault.began is not None]
    return None if None in ends else max(filter(None, ends), default=0)
