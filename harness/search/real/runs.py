"""The plan file of a real run, and the decision of how many may run in parallel."""

from __future__ import annotations

import json
import math
import os
from collections import deque
from dataclasses import replace
from pathlib import Path
from statistics import fmean
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ...errors import writing
from ...support.typed_json import to_json
from ...support.workers import cores

if TYPE_CHECKING:
    from ...faults.plan import Plan
    from ...runner.prepare import RunOptions
    from ...spec.run_spec import RunSpec


class Pace(NamedTuple):
    """When a search may start one more cluster: once `spare` cores were idle for `seconds`.

    There are never more than `per_core` clusters for each core.
    """

    seconds: float
    spare: float
    per_core: int
    starts_slowly: bool = False


OF_SERVERS = Pace(2.0, 0.6, 3, starts_slowly=True)
"""How fast clusters of servers are added.

A server may take seconds to start, and only then shows its load.
"""
OF_DENSE_CASES = Pace(0.2, 0.35, 10)
"""How fast clusters are added for the simulator's cases, whose nodes start at once and mostly wait."""
DEMANDS_KEPT = 30
NEEDED_SHARE = 0.5
"""Another cluster may start if this share of its usual CPU demand is free.

That is enough, because its clients send less on a fuller machine.
"""
LEAST_LOAD_FACTOR, LEAST_HEAVY_FACTOR = 0.5, 3.0


def write_plan(path: Path, plan: Plan) -> str:
    """Write a plan for `--plan`, and return its path."""
    with writing(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(to_json(plan), indent=2) + "\n", encoding="utf-8")
    return str(path)


class Capacity:
    """Fits a search to its machine: how many clusters run at once, unless `jobs` says, and under what load.

    A cluster that is starting, or whose clients wait out a fault, leaves the machine idle for a while. So one
    more starts only if there is also room on average, by what clusters have needed while they were at work.
    Only a whole run shows that, so a search of servers begins with at most one cluster for each core, and may
    have one more for each run that has ended.
    """

    def __init__(self, jobs: int | None, pace: Pace = OF_SERVERS) -> None:
        self._jobs = jobs
        self._pace = pace
        self._since = monotonic()
        self._idle = _idle_seconds()
        self._most = pace.per_core * cores()
        self._setbacks = self._calm_runs = 0
        """How often the clusters were reduced, and how many runs in a row since had no busy machine."""
        self._demands: deque[float] = deque(maxlen=DEMANDS_KEPT)
        """The number of busy cores per running cluster, at each of the last measurements."""
        self._load_factor = math.inf
        """How many times the usual load a run may have."""

    def has_room(self, running: int, *, are_at_work: bool = True, ended: float = math.inf) -> bool:
        """Return whether another cluster may start beside the running ones, after some runs have `ended`."""
        if self._jobs is not None:
            return running < self._jobs
        now = monotonic()
        pace = self._pace
        if not running or (pace.starts_slowly and not are_at_work):
            self._since = now
            self._idle = _idle_seconds()
            return not running
        if now - self._since < pace.seconds:
            return False
        idle = _idle_seconds()
        spare = (idle - self._idle) / (now - self._since)
        self._since = now
        self._idle = idle
        self._demands.append((cores() - spare) / running)
        fits = not pace.starts_slowly or (
            running < cores() + ended and (running + NEEDED_SHARE) * fmean(self._demands) <= cores()
        )
        return running < self._most and spare >= pace.spare and fits

    def back_off(self, clusters: int, options: RunOptions, usual: RunSpec, *, has_served: bool) -> None:
        """Reduce the load or the number of clusters, because the machine was busy during a run.

        A heavy load is halved anyway. The usual load and the clusters are reduced only after an outage.
        """
        factor = options.rate / usual.rate if options.rate and usual.rate else 1.0
        least = LEAST_HEAVY_FACTOR if has_served else LEAST_LOAD_FACTOR if clusters == 1 else 1.0
        if factor > least:
            self._load_factor = min(self._load_factor, max(least, factor / 2))
        self._calm_runs = 0
        if not has_served:
            self._most = max(1, min(self._most, clusters - 1))
            self._setbacks += 1

    def recover(self) -> None:
        """Record that a run has served on a machine that was not busy, and maybe allow one more cluster.

        One expensive case must not slow down the whole search. So after the number of clusters was reduced,
        two such runs in a row raise it by one. Each further reduction doubles the runs that are needed, since
        each outage on a busy machine costs a repeated run.
        """
        self._calm_runs += 1
        if self._calm_runs >= 2**self._setbacks:
            self._most = min(self._most + 1, self._pace.per_core * cores())
            self._calm_runs = 0

    def give_up_heavy_loads(self) -> None:
        """Let no later run have more than the usual load."""
        self._load_factor = min(self._load_factor, 1.0)

    def fitted(self, options: RunOptions, usual: RunSpec) -> RunOptions:
        """Return the options of a run, with no more load than the machine has served."""
        rate = options.rate or usual.rate
        clients = options.concurrency or usual.concurrency
        if not usual.rate or rate <= self._load_factor * usual.rate:
            return options
        share = self._load_factor * usual.rate / rate
        fewer = max(usual.concurrency, round(share * clients))  # each node keeps its clients
        return replace(options, rate=share * rate, concurrency=options.concurrency and min(clients, fewer))


def _idle_seconds() -> float:
    """Return the total idle time of this process's cores, or 0 if the OS does not report it."""
    try:
        lines = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    except OSError:
        return 0.0
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    return sum(int(columns[4]) for columns in lines if columns and columns[0] in ours) / os.sysconf(
        "SC_CLK_TCK"
    )
