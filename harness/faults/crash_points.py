"""Aims a plan's kills, power cuts and disk errors at a server's crash points, and repeats their strikes.

A plan entry whose trigger has `until` is a `Series`. Its strikes are separate occurrences, named
`power-cut-1.1`, `power-cut-1.2` and so on. The next strike is armed as soon as clients are served again, so
their number depends on how fast the server restarts. Some strikes hit the recovery from the previous one, and
some are blind: they wait for no crash point. The disk picks the points (`agent/disk/crash_points.py`).

When the server reaches the point, its disk freezes. The server runs on for 50 ms, in which it may acknowledge
something that is not on disk, and then the fault strikes. About one strike in three comes while the server is
still recovering.

Kills are aimed in the same way in `explore`, and in a run that also has a disk fault or maintenance. In a run
without a disk fault, aiming kills needs FUSE, and does not apply to compose projects, Maelstrom programs or
SSH hosts. The maintenance is repeated during the strikes, because it makes a server's rarest calls. In a
cluster, only every second kill or power cut becomes a series. The others remain long outages, which test
whether the other nodes go on serving and whether the node catches up.

A trigger on the disk, as `shrink` writes it, and the fields of its `when`:

    {"id": "cut", "fault": "power-cut", "for": 0.1, "target": "triggered",
     "when": {"effect": "fsync wal/*.log", "where": {"follows": "write"}, "after": 1, "until": 9}}

    effect          `write`, `truncate`, `fsync`, `fsyncdir`, `create`, `mkdir`, `rename`, `unlink` or
                    `rmdir`, and a pattern; or `crash-point` for any
    until           strike repeatedly until this second, each time for at most `for`
    where.phase     `before` (default) or `after` the call
    where.follows   the previous call on the file, or the folder's oldest unsynced change
    where.recovery  count only calls after the node's next restart
    where.failing   only calls that `disk-error` can fail
    where.prefer    pairs of `effect` and `follows` that strike as soon as they come
    where.besides   patterns of files whose calls don't count, although `effect` matches them
    where.watch     with `crash-point`: seconds for which the calls are only counted, before any may strike
    where.stall     seconds from the freeze to the strike
"""

from __future__ import annotations

from enum import Enum, auto
from random import Random
from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..agent.disk.crash_points import ANY_POINT, IDLE_SECONDS
from .kinds.disk import DiskError
from .kinds.process import Blackout, Kill, PowerCut
from .occurrence import Occurrence, Phase
from .plan import PlannedFault, Trigger
from .targets import TRIGGERED, Cluster, read_aim, watched

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from .base import Fault

POLL_INTERVAL = SECOND // 50
"""How often a fault that crashes a server repeatedly checks whether clients are served again."""
RECOVERY_PERIOD = 3
"""One in this many crashes hits the server while it still recovers from the previous crash."""
BLIND_SHARE, AFTER_SHARE = 0.1, 0.25
"""The fraction of crashes that wait for no disk call, and of those that come after their call, not before."""
MIN_STRIKE_FRACTION = 0.04
"""Each single crash lasts between this fraction of the plan entry's duration (`for`) and all of it."""
DOWN_SECONDS, FAILING_SECONDS = 0.1, 4.0
"""The longest duration (`for`) of each repetition of a generated fault at disk calls.

The first is how long a crashed node stays down. The second is how long a node runs on after a disk error.
"""
MIN_RUN_ON_FRACTION, RUN_ON_PERIOD, QUICK_RESTART_SECONDS = 0.6, 4, 0.5
"""After the first disk error of every four, a node runs on for at least this share of `for`, since what it
has ignored may do harm only once it has written more. After the others it is restarted soon, to try more
calls."""


def faults_at_crash_points(faults: Mapping[str, Fault], *, may_mount: bool) -> list[str]:
    """Return the kills, power cuts and disk errors among a run's faults, if they can wait for disk calls.

    That needs the faulty disk, which is not a server's usual file system. So the run must need that disk
    anyway, or have maintenance and be able to get the disk (`may_mount`).
    """
    kinds = faults.values()
    needs_disk = any(isinstance(fault, PowerCut) or {"disks", "full-disk"} & {*fault.asks} for fault in kinds)
    if not (needs_disk or (may_mount and any(fault.is_maintenance for fault in kinds))):
        return []
    # A power cut does all that a kill does, so it has the first turn.
    order = (Blackout, PowerCut, DiskError, Kill)
    return list(dict.fromkeys(name for kind in order for name in faults if isinstance(faults[name], kind)))


def as_series(
    entry: PlannedFault, fault: Fault, cluster: Cluster, until: float, prefer: Sequence[list[str]] = ()
) -> PlannedFault:
    """Return a planned fault changed to hit again and again at disk calls, such as writes and syncs.

    It repeats from its planned time up to the second `until` of the run.
    """
    drawn = entry.target if isinstance(entry.target, str) else ""
    quantity, _, role = drawn.partition(" of ")
    failing = isinstance(fault, DiskError)
    node = drawn if quantity in cluster.leaders else role or "any"
    where: dict[str, Any] = ({"failing": True} if failing else {}) | (
        {"prefer": list(prefer)} if prefer else {}
    )
    when = Trigger(ANY_POINT, where, node, after=entry.instant, until=until)
    target = drawn if quantity == "all" and not failing else TRIGGERED
    lasts = FAILING_SECONDS if failing else DOWN_SECONDS
    return replace(entry, at=None, when=when, target=target, lasts=lasts)


def at_one_point(entry: PlannedFault, triggered_by: Mapping[str, Any]) -> PlannedFault:
    """Return a repeating fault narrowed to the one kind of disk call at which it has hit before.

    `triggered_by` describes that call.
    """
    assert entry.when is not None
    where = {name: value for name, value in entry.when.where.items() if name != "prefer"}
    where |= triggered_by["where"]
    return replace(entry, when=replace(entry.when, effect=triggered_by["effect"], where=where))


class _State(Enum):
    """The states of a fault that crashes nodes repeatedly at disk calls, such as writes and syncs.

    The state follows from the phase of the latest crash.
    """

    NOT_BEGUN = auto()
    STRIKING = auto()
    """A crash waits for its disk call, is on, or is ending."""
    RECOVERY_AHEAD = auto()
    """A node is down, and the next crash is to hit its recovery, so its trigger must be set now."""
    RECOVERY_MISSED = auto()
    """The crash that was to hit a recovery still waits, but the node came up without that disk call."""
    BETWEEN_STRIKES = auto()


class Series:
    """Schedules the crashes of one planned fault that hits again and again at a node's disk calls.

    Each single crash or disk error is called a strike. `last` is the occurrence of the latest strike, which
    the nemesis sets. Times are nanoseconds.
    """

    def __init__(self, entry: PlannedFault, cluster: Cluster, seed: int) -> None:
        assert entry.when is not None
        assert entry.when.until is not UNSET
        self.entry = entry
        self.last: Occurrence | None = None
        self._when = replace(entry.when, until=UNSET)
        self._until = round(entry.when.until * SECOND)
        self._halfway = round((entry.when.after + entry.when.until) / 2 * SECOND)
        self._cluster = cluster
        self._random = Random(f"{seed}/{entry.id}")
        self._strikes = 0
        self._wake: int | None = round(entry.when.after * SECOND)
        self._hit_recovery = False
        self._served_goal: int | None = None

    def next_wake(self) -> int | None:
        """Return when to check again whether the next crash is due, or None if no more will come."""
        return 0 if self._wake is not None and self._state(()) is _State.RECOVERY_AHEAD else self._wake

    def close(self) -> None:
        self._wake = None

    @property
    def withdrawn(self) -> bool:
        """Whether the latest crash still waits for its disk call, but is no longer wanted.

        This is never true of the first crash, so that the run records that it never happened.
        """
        return self._wake is None and self._strikes > 1 and self._is_armed()

    def _state(self, down: Collection[str]) -> _State:
        last = self.last
        if last is None:
            return _State.NOT_BEGUN
        if last.phase is Phase.OVER:
            return _State.BETWEEN_STRIKES
        if last.phase is Phase.ON and last.nodes and self._hit_recovery:
            return _State.RECOVERY_AHEAD
        when = last.entry.when if last.phase is Phase.ARMED else None
        if when is not None and "recovery" in when.where and when.node not in down:
            return _State.RECOVERY_MISSED
        return _State.STRIKING

    def next_strike(self, now: int, served: int, down: Collection[str]) -> PlannedFault | None:
        """Return the plan entry for the next crash if one is due, and otherwise None.

        `served` counts the operations that have succeeded. If the previous crash (`last`) still waits for its
        disk call, the new one replaces it.
        """
        self._wake = now + POLL_INTERVAL
        match self._state(down):
            case _State.NOT_BEGUN:
                # The previous fault may still have the server recovering. But a series must strike once.
                if self._when.effect != ANY_POINT or now >= self._halfway or self._is_served(served):
                    return self._strike(now, down)
            case _ if now >= self._until:
                self.close()
            case _State.RECOVERY_AHEAD if self.last is not None:
                return self._strike(now, down, recovering=self.last.triggered or self.last.nodes[0])
            case _State.BETWEEN_STRIKES | _State.RECOVERY_MISSED if self._is_served(served):
                return self._strike(now, down)
        return None

    def _is_served(self, served: int) -> bool:
        """Return whether the system has served a few operations since the last crash.

        They are counted from the first time that this method is called after that crash.
        """
        if self._served_goal is None:
            self._served_goal = served + self._random.randint(2, 8)
        return served >= self._served_goal

    def _is_armed(self) -> bool:
        return self.last is not None and self.last.phase is Phase.ARMED

    def _strike(self, now: int, down: Collection[str], recovering: str | None = None) -> PlannedFault:
        self._strikes += not self._is_armed()
        self._served_goal = None
        entry = replace(self.entry, id=f"{self.entry.id}.{self._strikes}", lasts=self._strike_seconds())
        node = recovering or self._node(down)
        where = self._conditions(now, recovering=bool(recovering))
        if where is None and node in self._cluster.nodes:
            target = (node,) if entry.target == TRIGGERED else entry.target
            return replace(entry, when=None, at=now / SECOND, target=target)
        where = {**(where or {}), **self._when.where}
        return replace(entry, when=replace(self._when, node=node, where=where, after=now / SECOND))

    def _strike_seconds(self) -> float:
        longest = self.entry.lasts
        fraction = MIN_STRIKE_FRACTION
        if self._when.where.get("failing") and self._strikes % RUN_ON_PERIOD == 1:
            fraction = MIN_RUN_ON_FRACTION
        elif self._when.where.get("failing"):
            longest = min(longest, QUICK_RESTART_SECONDS)
        return round(longest * float(fraction ** self._random.random()), 3)

    def _conditions(self, now: int, *, recovering: bool) -> dict[str, Any] | None:
        """Draw the conditions on the disk call at which the next crash happens.

        Return None for a crash that waits for no call. Also decide whether the crash after it hits the node's
        recovery.
        """
        random = self._random
        given = self._when.where
        if given.get("recovery"):
            # Only a restart reaches such a point, so a blind strike comes before each.
            self._hit_recovery = not recovering
            return {} if recovering else None
        if self._when.effect != ANY_POINT:
            return {}
        seconds_left = round(max(0.0, (self._until - now) / SECOND - 2 * IDLE_SECONDS), 3)
        where = {"recovery": True} if recovering else {"within": seconds_left}
        if given.get("failing"):
            return where
        self._hit_recovery = self._strikes % RECOVERY_PERIOD == 1
        if not recovering and random.random() < BLIND_SHARE:
            return None
        return {**where, "phase": "after"} if random.random() < AFTER_SHARE else where

    def _node(self, down: Collection[str]) -> str:
        """Choose the one node whose disk calls the next crash waits for.

        If it waited on all nodes, the node that makes the most common call would always be hit.
        """
        aim = read_aim(self._when.node, self._cluster)
        if aim is not None and aim.kind:
            return self._when.node
        nodes = watched(self._when, self._cluster)
        return self._random.choice([node for node in nodes if node not in down] or nodes)
