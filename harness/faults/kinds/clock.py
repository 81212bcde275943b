"""Clock faults: drift, skew and jumps.

A node has a monotonic clock for timeouts, and a wall clock. Both drift with the rate; a step moves only the
wall clock. Members with the setting `true_clock` follow their own reference, such as a GPS receiver, so clock
faults never target them.

Clock faults change the time that a node sees, and leave the machine's clock alone. They work on dynamically
linked programs and on programs written in Go. For other statically linked programs they are refused.

A program's deadlines follow the changed clock, but a jump forwards does not cut short a wait that has already
begun. Periodic timers and Go's sleeps keep their true rate. Very small changes don't count as a test of a
server: the run is UNKNOWN if all its jumps or offsets are below 0.125 s and no clock drifts.

Go needs x86-64, and ptrace if the program is static.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Annotated

from msgspec import Meta

from ...backends.base import SetClock
from ...errors import UsageError
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, settings_applied
from ..targets import TRIGGERED, Cluster, ClusterView, check_target, choose, draw_target, resolve

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from random import Random

    from ..occurrence import FaultRecord
    from ..plan import PlannedFault, Target

MIN_DRIFT = -0.9
Drift = Annotated[float, Meta(ge=MIN_DRIFT, le=9)]
"""A fraction, from ten times slower to ten times faster."""

Offset = Annotated[float, Meta(ge=-1e9, le=1e9)]
"""How far off a wall clock is, in seconds: some thirty years at most."""

JUMP_MAGNITUDES = ((1, 4.3), (-3, 1))
SKEW_MAGNITUDES = ((0, 1), (-3, 1))
"""Ranges of drawn offsets, as powers of ten of seconds. They alternate, so each run has a large offset."""

MIN_STEP_SECONDS = 0.125
"""NTP never steps a clock by less (RFC 5905, STEPT), so smaller steps prove nothing about a real server."""


class _ClockFault(Fault):
    """The base of clock faults: sets clocks, and resets them at the end."""

    asks = ("clocks",)

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Check that the fault's target includes a node whose clock may be changed (no `true_clock`)."""
        check_target(entry, _without_true_clocks(cluster))

    def _target(self, random: Random, room: Room) -> Target:
        """Choose at random the nodes whose clocks a fault changes, and return them as a plan's target.

        Nodes with the setting `true_clock` are never hit. If the targeted role has such a node, one node is
        chosen among all the others in the cluster.
        """
        free = _without_true_clocks(room.cluster).nodes
        if set(room.nodes).issubset(free):
            return draw_target(random, room)
        return (random.choice(free),)

    def _hit(self, entry: PlannedFault, view: ClusterView, random: Random) -> tuple[str, ...]:
        """Return the nodes whose clocks to change: the target's, by default a random node."""
        free = replace(view, cluster=_without_true_clocks(view.cluster))
        if entry.target == TRIGGERED and view.triggered not in free.nodes:
            return choose(free, random, 1)
        return resolve(entry, free, random, default=1)

    def _injection(
        self, nodes: Sequence[str], settings: Mapping[str, tuple[float, float]], lost: Sequence[str]
    ) -> Injection:
        """Set each node's clock to (rate, offset)."""
        return Injection(
            nodes=tuple(nodes),
            lost=tuple(lost),
            begin=tuple(SetClock(node, rate, offset) for node, (rate, offset) in settings.items()),
            end=tuple(SetClock(node) for node in nodes),
            took_effect=Evidence(settings_applied("begin")),
            has_ended=Evidence(settings_applied("end")),
        )


@dataclass(frozen=True)
class ClockSkew(_ClockFault):
    """Clocks run too fast or too slowly by the share `drift`, and wall clocks are wrong by `offset` seconds.

    A `drift` of 0.01 is one per cent. If several nodes are hit, half of their clocks are wrong in the
    opposite direction. The system has to go on serving if the drift is no larger than its attribute
    `clock_bound`.
    """

    name = "clock-skew"
    summary = "make clocks drift (drift, a fraction) and shift wall clocks (offset, seconds)"
    acts_like = ("clock-skew",)
    adds_up = True  # two drifts would exceed the system's clock bound
    by_hand = ("let the clock of {nodes} run at another rate", "correct it")
    drift: Drift | None = None
    offset: Offset | None = None
    """Seconds by which wall clocks are wrong. If a plan gives neither this nor `drift`, it is 1 s."""

    @property
    def _skew(self) -> tuple[float, float]:
        usual = 1.0 if self.drift is None else 0.0
        return self.drift or 0.0, usual if self.offset is None else self.offset

    def draw(self, random: Random, room: Room) -> Draw:
        """Draw a drift within the system's bound, none where it tolerates none, and an offset."""
        target = self._target(random, room)
        parameters = {"offset": _drawn_offset(random, room, SKEW_MAGNITUDES)}
        if room.clock_bound > 0:
            drift = min(room.clock_bound, round(room.clock_bound * random.uniform(0.5, 1.0), 6))
            parameters["drift"] = random.choice([-1, 1]) * drift
        return Draw(target, parameters)

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Raise `UsageError` if `drift` and `offset` are both 0, since the fault would do nothing."""
        super().check(entry, cluster)
        if self._skew == (0, 0):
            raise UsageError(f"{entry.id}: `drift` and `offset` can't both be 0.")

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Skew the clocks of the target, a random node by default."""
        nodes = self._hit(entry, view, random)
        drift, offset = self._skew
        signs = {node: -1 if number % 2 else 1 for number, node in enumerate(nodes)}
        settings = {
            node: (max(1 + sign * drift, 1 + MIN_DRIFT), sign * offset) for node, sign in signs.items()
        }
        return self._injection(nodes, settings, nodes if abs(drift) > view.clock_bound else ())


@dataclass(frozen=True)
class ClockJump(_ClockFault):
    """Wall clocks jump by `by` seconds, or backwards if that is negative. They jump back when the fault ends.

    When splitbrain plans the faults itself, it chooses jumps of 1 ms to 5.5 hours.
    """

    name = "clock-jump"
    summary = "make wall clocks jump until the fault ends (by, seconds)"
    acts_like = ("clock-skew",)
    by_hand = ("change the wall clock of {nodes}", "set it back")
    by: Offset = 60.0

    def draw(self, random: Random, room: Room) -> Draw:
        """Draw a target, and how far its clock jumps forwards or backwards: from 1 ms to 5.5 hours."""
        return Draw(self._target(random, room), {"by": _drawn_offset(random, room, JUMP_MAGNITUDES)})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        super().check(entry, cluster)
        if self.by == 0:
            raise UsageError(f"{entry.id}: `by` can't be 0.")

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Move the wall clocks of the target, a random node by default."""
        nodes = self._hit(entry, view, random)
        return self._injection(nodes, dict.fromkeys(nodes, (1.0, self.by)), ())


def too_small(records: Sequence[FaultRecord]) -> dict[str, str]:
    """Return the clock faults that moved clocks too little to count, each as its id and the reason.

    They are returned only if no fault of their kind, jump or skew, moved a clock enough.
    """
    found: dict[str, str] = {}
    for kind in (ClockJump.name, ClockSkew.name):
        effective = [each for each in records if each.fault == kind and each.took_effect]
        settings = [line for each in effective for line in each.evidence if "rate" in line]
        if all(line["rate"] == 1 and abs(line.get("offset", 0)) < MIN_STEP_SECONDS for line in settings):
            found |= {
                each.id: f"no {kind} moved a clock by {MIN_STEP_SECONDS:g} s or more" for each in effective
            }
    return found


def _without_true_clocks(cluster: Cluster) -> Cluster:
    members = tuple(each for each in cluster.members if not each.settings.get("true_clock"))
    return Cluster(members, cluster.leaders)


def _drawn_offset(random: Random, room: Room, magnitudes: Sequence[tuple[float, float]]) -> float:
    return random.choice([-1, 1]) * round(10 ** random.uniform(*magnitudes[room.turn % len(magnitudes)]), 3)
