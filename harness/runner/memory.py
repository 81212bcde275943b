"""Refuses a run whose operations won't fit in this machine's memory, before hours are spent on it."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ..backends.capabilities import is_simulated
from ..cgroups import memory_limits
from ..errors import UsageError

if TYPE_CHECKING:
    from ..spec.run_spec import RunSpec

BYTES_TO_JUDGE = 600
"""The least memory that judging a real run needs per operation, for its history, its facts and its check."""
BYTES_TO_SIMULATE = 2_000
"""The memory that a simulated run needs per operation.

It also holds its nodes and their notes until it ends.
"""
SURELY_REACHED_RATE = 1_000
"""The highest rate that the estimate of memory assumes.

A higher `--rate` often only means "as fast as possible".
"""
GIGABYTE = 1 << 30


def check_memory(spec: RunSpec) -> None:
    """Raise `UsageError` if a run needs more memory than this machine has in all."""
    rate = min(spec.rate, SURELY_REACHED_RATE)
    bytes_a_second = rate * (BYTES_TO_SIMULATE if is_simulated(spec.on) else BYTES_TO_JUDGE)
    needed = spec.plan.duration * bytes_a_second
    memory = machine_memory()
    if needed > memory:
        raise UsageError(
            f"A run of {spec.plan.duration:,.0f} s at this rate needs at least {needed / GIGABYTE:,.1f} GB "
            f"of memory, but this machine has {memory / GIGABYTE:,.1f} GB; lower --rate, or keep "
            f"--time-limit well below {memory / bytes_a_second:,.0f} s."
        )


def machine_memory() -> int:
    """Return the bytes of physical memory, or the limit of a container or a slice if that is lower."""
    physical = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return min([physical, *(memory.limit for memory in memory_limits())])
