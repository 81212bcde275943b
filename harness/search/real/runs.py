"""The plan file of a real run, and the decision of how many may run in parallel."""

from __future__ import annotations

import json
import os
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING

from ...errors import writing
from ...support.typed_json import to_json
from ...support.workers import cores

if TYPE_CHECKING:
    from ...faults.plan import Plan

SAMPLE_SECONDS = 3.0
SPARE_CORES = 0.6
"""One more cluster is started only if this much CPU was idle over the last `SAMPLE_SECONDS`."""


def write_plan(path: Path, plan: Plan) -> str:
    """Write a plan for `--plan`, and return its path."""
    with writing(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(to_json(plan), indent=2) + "\n", encoding="utf-8")
    return str(path)


class Capacity:
    """Decides whether one more cluster may start: up to `jobs`, or else while there is CPU to spare."""

    def __init__(self, jobs: int | None) -> None:
        self._jobs = jobs
        self._since, self._idle = monotonic(), _idle_seconds()

    def has_room(self, running: int) -> bool:
        """Return whether another cluster may start beside the running ones."""
        if self._jobs is not None:
            return running < self._jobs
        now = monotonic()
        if running and now - self._since < SAMPLE_SECONDS:
            return False
        idle = _idle_seconds()
        spare = (idle - self._idle) / max(now - self._since, SAMPLE_SECONDS)
        self._since, self._idle = now, idle
        return not running or (running < 2 * cores() and spare >= SPARE_CORES)


def _idle_seconds() -> float:
    """Return the total idle time of this process's cores, or 0 if the OS does not report it."""
    try:
        lines = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    except OSError:
        return 0.0
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    return sum(int(each[4]) for each in lines if each and each[0] in ours) / os.sysconf("SC_CLK_TCK")
