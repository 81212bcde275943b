"""Waits for SSH hosts that are unavailable, so that a campaign loses no runs to them.

A run that a host refused, or lost before it had shown anything, is made again. Each absence is written to the
campaign's `outages.json`, so that its verdict names the host also after it was resumed.
"""

from __future__ import annotations

import json
from collections import Counter
from contextlib import suppress
from datetime import UTC, datetime
from math import inf
from time import monotonic, sleep
from typing import TYPE_CHECKING

from msgspec import Struct

from ..errors import UsageError
from ..support.files import replace_file
from ..support.typed_json import from_json, load_json, to_json

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping
    from pathlib import Path

    from ..store.run_journals import RunResult

FILE = "outages.json"
HOST_WAIT_SECONDS = 300.0
"""Default seconds to wait for a host. That is enough for a reboot."""
FIRST_PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 2.0, 30.0
MAX_LOSSES = 3
"""A run that has lost a host this many times is not made again, but counts as UNKNOWN.

The run itself may be what takes the host down.
"""


class HostLostError(Exception):
    """A host did not come back in time."""


class Absence(Struct):
    """A period in which one of a campaign's hosts could not be used.

    `until` is empty as long as the host is still away.
    """

    host: str
    why: str
    since: str
    until: str = ""

    def __str__(self) -> str:
        if self.until:
            return f"The host {self.host} was away from {self.since} to {self.until} ({self.why})"
        return f"The host {self.host} has been away since {self.since} ({self.why})"


def read_absences(campaign: Path) -> list[Absence]:
    """Return the periods in which a campaign's SSH hosts were unavailable, the oldest first.

    They decide no verdict, so a damaged file counts as an empty one.
    """
    with suppress(UsageError):
        match load_json(campaign / FILE, "The list of absences"):
            case {"outages": absences}:
                return from_json(list[Absence], absences, FILE)
    return []


class Absences:
    """Tracks the times in which a campaign's hosts were unavailable, and waits for those hosts.

    Each wait lasts up to `seconds`. `tell` gets a message when a host is lost and when it is back.
    """

    def __init__(self, campaign: Path, seconds: float, tell: Callable[[str], object]) -> None:
        self._file = campaign / FILE
        self._seconds = seconds
        self.deadline = inf
        """The monotonic time at which the campaign ends, and so does any wait."""
        self._tell = tell
        self._absences = read_absences(campaign)
        self._waiting_since: dict[str, float] = {}
        self._losses: Counter[int] = Counter()

    def spoiled(self, run: RunResult, hosts: Collection[str]) -> bool:
        """Return whether a run must be repeated because one of its SSH hosts was unavailable.

        If so, this first pauses, to give the host time to come back.

        Raises:
            HostLostError: the time to wait is over.
        """
        was_begun = run.verdict == "unknown"
        self._losses[run.number] += was_begun and bool(run.away)
        if not run.away or (was_begun and self._losses[run.number] >= MAX_LOSSES):
            self.saw(hosts, {})
            return False
        if was_begun:  # all hosts were there at its start, so this absence is a new one
            self.saw(hosts, {})
        self.wait(hosts, run.away)
        return True

    def wait(self, hosts: Collection[str], away: Mapping[str, str]) -> None:
        """Sleep before the unavailable hosts in `away` are tried again. The pause grows with each call.

        Raises HostLostError once a host has been awaited for the whole time allowed.
        """
        self.saw(hosts, away)
        host = min(away, key=self._waiting_since.__getitem__)
        waited = monotonic() - self._waiting_since[host]
        if waited >= self._seconds:
            raise HostLostError(f"{self._open()[host]}, and was not back within {self._seconds:g} s")
        if (left := min(self._seconds - waited, self.deadline - monotonic())) <= 0:
            raise HostLostError(f"{self._open()[host]}, and was not back when the campaign's time was over")
        sleep(min(max(FIRST_PAUSE_SECONDS, waited / 2), LONGEST_PAUSE_SECONDS, left))

    def saw(self, hosts: Collection[str], away: Mapping[str, str]) -> None:
        """Record which of the `hosts` could not be used: `away` maps each of those to the reason."""
        now = f"{datetime.now(UTC):%Y-%m-%d %H:%M:%S} UTC"
        lasting = self._open()
        back = [absence for host, absence in lasting.items() if host in hosts and host not in away]
        for absence in back:
            absence.until = now
            self._waiting_since.pop(absence.host, None)
            self._tell(f"The host {absence.host} is back.")
        self._absences += [Absence(host, why, now) for host, why in away.items() if host not in lasting]
        for host in sorted(away.keys() - self._waiting_since.keys()):
            self._waiting_since[host] = monotonic()
            self._tell(f"{self._open()[host]}; waiting up to {self._seconds:g} s.")
        if back or away:
            replace_file(self._file, json.dumps({"version": 1, "outages": to_json(self._absences)}, indent=1))

    def _open(self) -> dict[str, Absence]:
        return {absence.host: absence for absence in self._absences if not absence.until}
