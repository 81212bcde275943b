"""The state of one planned fault during a run, and its final record."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Any

from msgspec import UNSET, Struct
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..agent.network.removed_rules import ENDED_EARLY
from ..backends.base import Kill, Pause, PowerCut, SetDisk, SetLinks
from .evidence import Link, Observation, observation_to_json

if TYPE_CHECKING:
    from .base import Fault, Injection
    from .observation import Watch
    from .plan import PlannedFault


class FaultRecord(Struct, frozen=True, forbid_unknown_fields=True):
    """One planned fault after the run. Times are nanoseconds since the run began; None means never.

    `began` and `ended` bound the time in which it was fully active; `cleared` is when all its changes were
    undone. While it was active, the nodes in `silent` didn't run normally, and the links in `impaired` lost,
    held or slowed messages; those in `strained` still delivered some, or late. `took_effect` and `has_ended`
    are the observed results, or None if unobservable. `evidence` holds the observations. `triggered_by` has
    the node and effect that fired its trigger, with `where` for a crash point. `series` is the id of the plan
    entry if this is one of its repeated strikes. The nodes in `dead` stayed down after it was cleared.
    The restart of a contested election has the two rivals in `between`, first the one that was answered.
    """

    id: str
    fault: str
    nodes: tuple[str, ...] = ()
    silent: tuple[str, ...] = ()
    impaired: tuple[Link, ...] = ()
    strained: tuple[Link, ...] = ()
    triggered: bool = False
    began: int | None = None
    ended: int | None = None
    cleared: int | None = None
    took_effect: bool | None = None
    has_ended: bool | None = None
    evidence: tuple[Mapping[str, Any], ...] = ()
    triggered_by: Mapping[str, Any] | None = None
    error: str | None = None
    series: str = ""
    dead: tuple[str, ...] = ()
    between: tuple[str, ...] = ()

    @property
    def ended_early(self) -> str:
        """Why the fault ended before `ended`, as a sentence, or "". Then `took_effect` is false.

        Nobody knows when such a fault was on, so its run can't be valid.
        """
        reasons = [
            reason for seen in self.evidence for reason in seen.get("outcome", {}).get(ENDED_EARLY, ())
        ]
        if not reasons:
            return ""
        return f"It did not hold until its end: {'; '.join(sorted(reasons))}."


class Phase(Enum):
    """The phase of a fault. In `ENDED` its changes are undone, but that is not yet confirmed."""

    WAITING = "waiting"
    ARMED = "armed"
    BEGINNING = "beginning"
    ON = "on"
    ENDING = "ending"
    ENDED = "ended"
    OVER = "over"


ACTIVE = (Phase.BEGINNING, Phase.ON, Phase.ENDING)
"""The phases in which a fault may have an effect on the cluster."""

IDLE = (Phase.WAITING, Phase.ARMED, Phase.OVER)
"""The phases in which nothing is under way."""


@dataclass
class Occurrence:
    """The state of one planned fault during a run.

    `wake` is when the nemesis next has to look at it, and `due` is when it has to end.
    """

    entry: PlannedFault
    fault: Fault
    wake: int
    phase: Phase = Phase.WAITING
    injection: Injection | None = None
    observations: list[Observation] = field(default_factory=list)
    pending: int = 0
    due: int | None = None
    injected: int = 0
    """When the actions that begin the fault were ordered."""
    watch: Watch | None = None
    triggered: str | None = None
    """The node at which the fault's trigger fired."""
    triggered_by: Mapping[str, Any] | None = None
    began: int | None = None
    ended: int | None = None
    cleared: int | None = None
    took_effect: bool | None = None
    has_ended: bool | None = None
    error: str | None = None
    series: str = ""
    between: tuple[str, ...] = ()
    divides_clients: bool = True
    """Whether clients of nodes that it cuts off become readers and writers (`runner/cut_off_reads.py`)."""

    @property
    def on_disk(self) -> bool:
        """Whether the fault waits for a call on a node's disk, such as a write or a sync."""
        return self.entry.when is not None and self.entry.when.on_disk

    @property
    def lasts(self) -> int:
        """How long the fault lasts, in nanoseconds."""
        return round(self.entry.lasts * SECOND)

    def ends(self, now: int) -> int:
        """Return the time at which the fault should end, in nanoseconds.

        Its duration usually counts from its planned start. It counts from `now` if the fault waits for a
        trigger, or is slow to begin.
        """
        is_slow = self.fault.is_slow_to_begin or (self.injection and self.injection.is_slow_to_begin)
        return (now if self.entry.at is None or is_slow else round(self.entry.at * SECOND)) + self.lasts

    def time_to_be_seen(self, now: int) -> int:
        """Return for how long a fault that has just come on stays on at least, in nanoseconds.

        A busy host may need all of a fault's time to inject it, and no test message could then show its
        effect. So such a fault gets that time back, up to half of its duration.
        """
        is_probed = self.injection is not None and bool(self.injection.took_effect.links)
        return min(now - self.injected, self.lasts // 2) if is_probed else 0

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes that the fault hits, once it has begun."""
        return self.injection.nodes if self.injection is not None else ()

    @property
    def links(self) -> frozenset[Link]:
        """The links whose messages the fault disturbs."""
        begin = self.injection.begin if self.injection is not None else ()
        return frozenset(link for action in begin if isinstance(action, SetLinks) for link in action.links)

    def next_wake(self) -> int | None:
        """Return when the nemesis next has to act on the fault; None if that awaits an event or is over."""
        times: list[int | None] = []
        if self.phase is Phase.WAITING:
            times = [self.wake]
        elif self.phase is Phase.ON:
            times = [self.due, self.watch.next_wake() if self.watch else None]
        elif self.phase is Phase.ENDED and self.watch is not None:
            times = [self.watch.next_wake() if not self.watch.decided else 0]
        return min((time for time in times if time is not None), default=None)

    def as_played(self) -> PlannedFault:
        """Return the plan's entry that would repeat this fault, although something else has ended it."""
        entry = replace(self.entry, until_served=UNSET, basic=UNSET)
        if self.entry.until_served is UNSET or self.ended is None:
            return entry
        return replace(entry, lasts=self.ended / SECOND - entry.instant)

    def record(self) -> FaultRecord:
        """Return the fault's record so far. Of repeated observations of one thing, the last one counts."""
        last = {repr((each.stage, each.action, each.time)): each for each in self.observations}
        return FaultRecord(
            id=self.entry.id,
            fault=self.entry.fault,
            nodes=self.nodes,
            **disturbance(self.injection),
            triggered=self.entry.when is not None,
            began=self.began,
            ended=self.ended,
            cleared=self.cleared,
            took_effect=self.took_effect,
            has_ended=self.has_ended,
            evidence=tuple(observation_to_json(each) for each in last.values()),
            triggered_by=self.triggered_by,
            error=self.error,
            series=self.series,
            between=self.between,
            dead=self.injection.dead if self.injection is not None else (),
        )


def disturbance(injection: Injection | None) -> dict[str, Any]:
    """Return what a fault's actions disturb, as three fields of its `FaultRecord`.

    `silent` has the nodes that don't run normally, and `impaired` the links that lose, hold or slow messages.
    `strained` has those of these links that still deliver some.
    """
    if injection is None:
        return {}
    silent = dict.fromkeys(injection.lost)
    impaired: set[Link] = set()
    strained: set[Link] = set()
    for action in injection.begin:
        if isinstance(action, Kill | PowerCut | Pause) or (isinstance(action, SetDisk) and action.delay):
            silent[action.node] = None
        elif isinstance(action, SetLinks):
            for link, policy in action.links.items():
                if policy.impairs:
                    impaired.add(link)
                    strained.update(() if policy.cut or policy.hold else (link,))
    return {
        "silent": tuple(silent),
        "impaired": tuple(sorted(impaired)),
        "strained": tuple(sorted(strained)),
    }
