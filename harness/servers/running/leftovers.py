"""Decides which leftover data at an endpoint may be removed, if this machine has no record of its run.

Data is removed if it is provably ours, and its run is dead:

    its name has the check digits of `new_data_name`,
    it has a *pulse*, which is something that only we write, and that a live run keeps changing,
    and that pulse has stood still for `DEAD_SECONDS`.

A run that is only suspended, as on a sleeping laptop, is silent too, and would blame the server for the loss
of its data. So the first look only notes the pulse in the state folder, and a later one removes the data.

Data that the user names is removed at once, unless its pulse changes. Data whose name has no check
digits is removed only in that way.
"""

from __future__ import annotations

import hashlib
import time
from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...errors import UsageError
from ...support.state import state_folder
from .names import data_name_of, has_check_digits

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

OPTION = "--name"
SILENCE_SECONDS = 8.0
"""How long a pulse is watched, to see whether its run is going on.

A live run writes a heartbeat once a second, but may first have to give up on an endpoint or two.
"""
DEAD_SECONDS = 24 * 3600.0
SAMPLE_SECONDS = 0.05
NAMES_SHOWN = 3


class Triage(NamedTuple):
    """The prefixes of the leftover data that may be removed, and a sentence on each one that is kept."""

    removable: list[str]
    kept: list[str]


def by_data_name(names: Iterable[str]) -> dict[str, list[str]]:
    """Group table or key names by their run's prefix, `splitbrain_` and 12 hex digits. Omit other names."""
    grouped = defaultdict(list)
    for name in sorted(set(names)):
        if data_name := data_name_of(name):
            grouped[data_name].append(name)
    return dict(grouped)


def data_names_in(words: Iterable[str]) -> list[str]:
    """Return the prefixes of test data that the values of `--name` mean. Raises UsageError for a bad one."""
    data_names = []
    for word in words:
        data_names.append(data_name_of(word.rstrip("_*")))
        if not data_names[-1]:
            raise UsageError(f"{OPTION} takes splitbrain_ and twelve hexadecimal digits, not {word!r}.")
    return data_names


def some_of(names: Collection[str]) -> str:
    """Return the first few names, and how many more there are."""
    more = f" and {len(names) - NAMES_SHOWN:,} more" if len(names) > NAMES_SHOWN else ""
    return ", ".join(sorted(names)[:NAMES_SHOWN]) + more


def triage(
    names: Iterable[str], pulse: Callable[[str], object], *, named: Collection[str], live: Collection[str]
) -> Triage:
    """Decide which of these tables or keys were left by runs that have died, and may be removed.

    Each run's data has its own prefix. For a prefix, `pulse` returns a value that a live run keeps changing,
    or None if there is no such value. `named` are the prefixes that the user says may be removed, and `live`
    are those of runs that are known to be going on.
    """
    found = by_data_name(names)
    candidates = [each for each in found if each not in live and (each in named or has_check_digits(each))]
    first = {data_name: pulse(data_name) for data_name in candidates}
    changed = _changing({data_name: value for data_name, value in first.items() if value is not None}, pulse)
    removable = []
    kept = []
    for data_name, own in found.items():
        if data_name in live or data_name in changed:
            kept.append(f"Left alone, because its run is still going on: {some_of(own)}.")
        elif data_name in named or _has_long_been_silent(data_name, first.get(data_name)):
            removable.append(data_name)
        elif first.get(data_name) is not None:
            kept.append(
                f"Left alone, because its run may only be suspended: {some_of(own)}. Clean up again in a "
                f"day, or if you know that the run is dead, add {OPTION} {data_name}."
            )
        else:
            kept.append(
                "Left alone, because nothing but its name suggests that splitbrain made it: "
                f"{some_of(own)}. If an earlier release has left it, add {OPTION} {data_name}."
            )
    return Triage(removable, kept)


def _has_long_been_silent(data_name: str, pulse: object) -> bool:
    """Return whether an earlier look, long ago, saw the same pulse. Note it for later if it is new."""
    if pulse is None:
        return False
    digest = hashlib.sha256(repr(sorted(map(repr, pulse)) if isinstance(pulse, set) else pulse).encode())
    with suppress(OSError, RuntimeError):
        note = state_folder() / "silent" / f"{data_name}-{digest.hexdigest()[:16]}"
        if not note.exists():
            note.parent.mkdir(parents=True, exist_ok=True)
            note.touch()
        return time.time() - note.stat().st_mtime >= DEAD_SECONDS
    return False


def _changing(first: dict[str, object], pulse: Callable[[str], object]) -> set[str]:
    changed: set[str] = set()
    deadline = time.monotonic() + SILENCE_SECONDS
    while len(changed) < len(first) and time.monotonic() < deadline:
        time.sleep(SAMPLE_SECONDS)
        changed |= {
            data_name
            for data_name, value in first.items()
            if data_name not in changed and pulse(data_name) != value
        }
    return changed
