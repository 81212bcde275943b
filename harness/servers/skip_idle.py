"""The setting behind `--skip-idle`. Like builds, it is hidden from the adapter."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from ..errors import UsageError, check_limit
from ..limits import DURATION

if TYPE_CHECKING:
    from collections.abc import Mapping

SKIP_IDLE = "server.skip_idle"
TRUE_TIME = "server.true_time"
"""Set by `replay --true-time`: the run waits as long as `--skip-idle` allows, and skips nothing."""
UNIT_SECONDS = {"s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400}
_NUMBER = r"\d+(?:\.\d+)?"
_PART = rf"({_NUMBER}) ?(min|[smhd]) ?"


def skip_idle_seconds(settings: Mapping[str, Any]) -> float:
    """Return how much of the nodes' time a run may skip while it waits; 0 if none.

    Raises:
        UsageError: the setting is no duration.
    """
    text = str(settings.get(SKIP_IDLE, 0)).strip().lower()
    if re.fullmatch(_NUMBER, text):
        text += "s"
    if not re.fullmatch(f"(?:{_PART})+", text):
        raise UsageError(f"--skip-idle takes a duration such as 90s, 15m or 2h, not {text!r}.")
    seconds = sum(float(number) * UNIT_SECONDS[unit] for number, unit in re.findall(_PART, text))
    check_limit(DURATION, seconds, "give --skip-idle a shorter one")
    return seconds
