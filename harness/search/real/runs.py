"""The plan file of a real run, and the decision of how many may run in parallel."""

from __future__ import annotations

import json
import os
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ...errors import writing
from ...support.typed_json import to_json
from ...support.workers import cores

if TYPE_CHECKING:
    from ...faults.plan import Plan


class Pace(NamedTuple):
    """One more cluster starts if `spare` cores were idle for some `seconds`, up to so many `per_core`."""

    seconds: float
    spare: float
    per_core: int


OF_SERVERS = Pace(2.0, 0.6, 3)
"""A server may take seconds to start, and only then shows what it needs."""
OF_DENSE_CASES = Pace(0.2, 0.35, 10)
"""These are at work at once, and mostly wait."""


def write_plan(path: Path, plan: Plan) -> str:
    """Write a plan for `--plan`, and return its path."""
    with writing(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(to_json(plan), indent=2) + "\n", encoding="utf-8")
    return str(path)


class Capacity:
    """Decides whether one more cluster may start: up to `jobs`, or else while there is CPU to spare."""

    def __init__(self, jobs: int | None, pace: Pace = OF_SERVERS) -> None:
        self._jobs, self._pace = jobs, pace
        self._since, self._idle = monotonic(), _idle_seconds()

    def has_room(self, running: int) -> bool:
        """Return whether another cluster may start beside the running ones."""
        if self._jobs is not None:
            return running < self._jobs
        now, pace = monotonic(), self._pace
        if running and now - self._since < pace.seconds:
            return False
        idle = _idle_seconds()
        spare = (idle - self._idle) / max(now - self._since, pace.seconds)
        self._since, self._idle = now, idle
        return not running or (running < pace.per_core * cores() and spare >= pace.spare)


def _idle_seconds() -> float:
    """Return the total idle time of this process's cores, or 0 if the OS does not report it."""
    try:
        lines = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    except OSError:
        return 0.0
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    return sum(int(each[4]) for each in lines if each and each[0] in ours) / os.sysconf("SC_CLK_TCK")
