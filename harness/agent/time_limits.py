"""One factor for all time limits of setting a cluster up, for slow or distant hosts.

The controller passes its own to each agent (`bootstrap.py`). The times by which a system is judged, such as
that of its recovery, are never extended.
"""

from __future__ import annotations

import os
from contextlib import suppress

VARIABLE = "SPLITBRAIN_SETUP_FACTOR"
MAX_FACTOR = 100
"""The largest factor by which the user may lengthen the time limits.

With it, a host that has lost its controller keeps a run's faults for a quarter of an hour.
"""
LEASES_TO_DEPLOY = 4
"""For how many lease periods an agent may be silent while it compiles the clock library and mounts disks."""


def setup_factor() -> float:
    """Return the factor. Raises ValueError, with a sentence, if the variable has none."""
    text = os.environ.get(VARIABLE) or "1"
    with suppress(ValueError):
        if 1 <= float(text) <= MAX_FACTOR:
            return float(text)
    raise ValueError(f"{VARIABLE} must be a number from 1 to {MAX_FACTOR}, not {text!r}.")


def stretched(limit: float) -> float:
    return limit * setup_factor()
