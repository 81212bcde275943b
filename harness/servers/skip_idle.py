"""The setting behind `--skip-idle`. Like builds, it is hidden from the adapter."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import check_limit
from ..limits import DURATION
from ..support.durations import as_seconds

if TYPE_CHECKING:
    from collections.abc import Mapping

SKIP_IDLE = "server.skip_idle"
TRUE_TIME = "server.true_time"
"""Set by `replay --true-time`: the run waits as long as `--skip-idle` allows, and skips nothing."""


def skip_idle_seconds(settings: Mapping[str, Any]) -> float:
    """Return how much of the nodes' time a run may skip while it waits; 0 if none.

    Raises:
        UsageError: the setting is no duration.
    """
    seconds = as_seconds(str(settings.get(SKIP_IDLE, 0)), "--skip-idle")
    check_limit(DURATION, seconds, "give --skip-idle a shorter one")
    return seconds
