"""The budget of this machine, which decides the size of every pool of workers or clusters.

A container sees all cores and all memory of its host, but may use only what its cgroup allows. So the budget
is the least of what the affinity, the cgroups' quotas, the free memory and the kernel's table of neighbours
leave. Nothing else may ask for the number of cores, and no test case may depend on it.
"""

from __future__ import annotations

import math
import os
from contextlib import suppress
from functools import cache
from pathlib import Path
from time import monotonic

from ..cgroups import Quota, lowest_quota
from ..limits import available_megabytes

ROOT = Path("/")
"""The folder that has `proc` and `sys`."""
MEMORY_SHARE = 0.75
"""The share of the free memory that a pool may plan with. The rest is for the command, and for growth."""
WORKER_MEGABYTES = 100
"""What a worker needs: 40 MB to start, and the rest for a long run or a history."""
CLUSTER_MEGABYTES, NODE_MEGABYTES = 60, 20
"""What splitbrain itself needs for a cluster, and for each of its nodes. Servers need more."""
USUAL_NEIGHBOURS = 1024
"""Linux's default size of the ARP table. Only the first network namespace shows the true one."""
NEIGHBOURS_SHARE = 0.5
"""The share of that table that clusters may fill. It serves all namespaces, and so the whole machine."""


def cores() -> int:
    """Return how many cores this process and its children can keep busy."""
    quota = _lowest_quota(ROOT)
    return min(len(_visible_cores()), math.ceil(quota.cores)) if quota else len(_visible_cores())


def workers(jobs: int | None = None, megabytes: float = WORKER_MEGABYTES) -> int:
    """Return the size of a pool: `jobs`, or else one for each core, as far as the memory holds them."""
    wanted = jobs or cores()
    return max(1, int(min(wanted, MEMORY_SHARE * available_megabytes() / megabytes)))


def clusters(wanted: int, nodes: int, *, has_namespaces: bool) -> int:
    """Return how many of the `wanted` clusters of so many nodes this machine can hold."""
    most = workers(wanted, CLUSTER_MEGABYTES + nodes * NODE_MEGABYTES)
    if not has_namespaces:
        return most
    table = USUAL_NEIGHBOURS
    with suppress(OSError, ValueError):
        table = int((ROOT / "proc/sys/net/ipv4/neigh/default/gc_thresh3").read_bytes())
    # Each node and the controller have an entry for each of the others.
    return max(1, min(most, int(NEIGHBOURS_SHARE * table / (nodes * (nodes + 1)))))


def idle_seconds() -> float:
    """Return a counter of the processor time that was free for this process, or 0 if there is none."""
    quota = _lowest_quota(ROOT)
    if quota and quota.cores < len(_visible_cores()):
        # The machine's other cores may be idle, but not for us.
        used = quota.used_seconds()
        return 0.0 if used is None else quota.cores * monotonic() - used
    try:
        lines = [line.split() for line in (ROOT / "proc/stat").read_text(encoding="ascii").splitlines()]
    except OSError:
        return 0.0
    ours = {f"cpu{number}" for number in _visible_cores()}
    ticks = sum(int(columns[4]) for columns in lines if columns and columns[0] in ours)
    return ticks / os.sysconf("SC_CLK_TCK")


def _visible_cores() -> set[int]:
    return os.sched_getaffinity(0) if hasattr(os, "sched_getaffinity") else set(range(os.cpu_count() or 1))


@cache
def _lowest_quota(root: Path) -> Quota | None:
    return lowest_quota(str(root).rstrip("/"))
