"""Reads a duration as people type it. Every option that takes a duration uses this."""

from __future__ import annotations

import re

from ..errors import UsageError

EXAMPLES = "a duration such as 90, 5m or 2h"
UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400, "w": 604_800}
_NUMBER = r"\d+(?:\.\d+)?"
_PART = rf"({_NUMBER}) ?(min|ms|[smhdw]) ?"


def seconds_in(text: str) -> float | None:
    """Return the seconds of "90", "5m" or "1h 30m", or None if the text is no duration."""
    text = text.strip().lower()
    if re.fullmatch(_NUMBER, text):
        return float(text)
    if not re.fullmatch(f"(?:{_PART})+", text):
        return None
    return sum(float(number) * UNIT_SECONDS[unit] for number, unit in re.findall(_PART, text))


def as_seconds(value: float | str, option: str) -> float:
    """Return the value of `option` in seconds. It may be a number, or a text such as "5m".

    Raises:
        UsageError: the text is no duration.
    """
    seconds = seconds_in(value) if isinstance(value, str) else value
    if seconds is None:
        raise UsageError(f"{option} takes {EXAMPLES}, not {value!r}.")
    return seconds
