"""Reads how `--faults` steers a random fault, as in `kill@leader` or `partition:shape=bridge:for=8`.

After the `@` stands a role, two roles, or any target of a plan (`targets.py`). After each colon stands a
parameter of the fault, or one of two times:

    for   how long each occurrence is on
    off   how long no fault is on after it
"""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any, NamedTuple

from ..errors import UsageError
from ..support.durations import as_seconds
from .targets import split_aim

ON, OFF = "for", "off"
SHORTEST_TIME = 0.001
"""A plan has its times in milliseconds."""


class Timing(NamedTuple):
    """For how many seconds a random fault is on, and then off. None leaves that to the plan."""

    on: float | None = None
    off: float | None = None


class Steering(NamedTuple):
    """What a user has fixed of a random fault."""

    target: str
    parameters: dict[str, Any]
    timing: Timing


def read_steering(name: str) -> Steering:
    """Return what the name of a fault in `--faults` fixes.

    Raises:
        UsageError: a time is no duration, or is 0.
    """
    target, *settings = (split_aim(name)[1] or "").split(":")
    texts = dict(setting.split("=", 1) for setting in settings)
    on, off = (_seconds(texts.pop(key), f"`{key}` in {name}") if key in texts else None for key in (ON, OFF))
    return Steering(target, {key: _parsed(text) for key, text in texts.items()}, Timing(on, off))


def is_unaimed(name: str) -> bool:
    """Return whether the name of a fault fixes neither its target nor a parameter, but at most its times."""
    target, parameters, _ = read_steering(name)
    return not (target or parameters)


def _seconds(text: str, what: str) -> float:
    seconds = as_seconds(text, what)
    if seconds < SHORTEST_TIME:
        raise UsageError(f"{what} must be at least {SHORTEST_TIME:g} s; give a longer time, or leave it out.")
    return seconds


def _parsed(text: str) -> Any:
    """Return a number or a switch as such, and any other text as it is. The fault checks its type."""
    with suppress(ValueError):
        return json.loads(text)
    return text
