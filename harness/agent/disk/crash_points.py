"""Learns the calls by which a server changes its disk, and picks those at which faults strike.

A *crash point* is a kind of call, a file pattern, and the preceding call: `fsync wal/*.log` after a `write`.
The preceding call distinguishes places in the server's code. A server that forgets one sync in fifty has the
rare point "write after write" beside the common "write after fsync".

A trigger names a point, or leaves the choice to the disk (`ANY_POINT`). The disk then draws one of the points
that it has seen, favouring those that are rare and were seldom tried, and waits about as long as that point
takes to recur. Any rare point that was never tried may strike meanwhile. A search also passes the points that
it saw in earlier runs and has not hit yet (`prefer`); each of them strikes when it first comes.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

WITHOUT_DATA = "without_data"
"""In the outcome of a power cut: the server had written no data to its disk, so the cut was only a kill."""
ANY_POINT = "crash-point"
CALLS = ("write", "truncate", "fsync", "fsyncdir", "create", "mkdir", "rename", "unlink", "rmdir")
RISKIEST_FIRST = ("rename", "unlink", "rmdir", "truncate", "create", "mkdir", "fsyncdir", "fsync", "write")
"""The order in which calls are tried. Around one that destroys something, even a kill can lose old data."""
FAILING_CALLS = ("write", "fsync", "fsyncdir", "rename")
"""The calls that `disk-error` fails."""

MAX_POINTS = 2000
MAX_WAIT_SECONDS = 3.0
"""The longest that a fault waits for the disk call that was chosen for it. After that, any call will do."""
IDLE_SECONDS = 0.3
"""How long a fault waits for any disk call after the chosen one has not come. Then it begins without one."""
SETTLING_SECONDS = 10.0
"""The longest that a restarted server counts as still recovering after it has opened its port.

Many servers open their port before they recover. Recovery ends earlier if the next fault is aimed at the
server, since that shows that it serves.
"""
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
RARE_SHARE = 0.1
"""A kind of disk call counts as rare if it occurs less than this fraction as often as the commonest one."""
UNTRIED_SHARE = 0.9
"""While there are rare disk calls at which no fault was tried, this share of the faults waits for one."""
TRUNCATION_TRIES = 3
RANDOM_NAMES = 4
"""This many different names of one length in one folder are assumed to be random."""
SHORTEST_STEM = 3
"""How many characters random file names must share for the earliest of them to get the same pattern.

With fewer in common, those earliest names may be fixed ones.
"""

_WORD = re.compile(r"[^\W_]+")
_HEXADECIMAL = re.compile(r"[0-9a-f]+")
_HASHED = re.compile(r"([a-z]*[g-z])?(?=[a-f]*\d+[a-f]|[a-f]{8}|[a-f]{2,}\d{4})[0-9a-f]{6,}")
"""A hash, perhaps behind a stem, as in `tmpfb93c1d0`."""
_NUMBERED = re.compile(r"[a-z]*[g-z][a-z]*(?=\d+$)")


def is_disk_effect(effect: str) -> bool:
    """Return whether a trigger with this effect waits for a call on the disk."""
    return effect == ANY_POINT or effect.partition(" ")[0] in CALLS


class DiskCall(NamedTuple):
    """A call that changes the disk. `source` is the old path of a rename, `span` the bytes of a write."""

    kind: str
    path: str
    source: str = ""
    span: range = range(0)


class Point(NamedTuple):
    """A crash point. `follows` is the previous call on the file, or the folder's oldest unsynced change."""

    kind: str
    pattern: str
    follows: str

    @property
    def effect(self) -> str:
        """The name by which a trigger refers to this disk call, such as `fsync wal/*.log`."""
        return f"{self.kind} {self.pattern}"


class Patterns:
    """Turns paths into glob patterns in which numbers, hashes and random names are `*`.

    A name such as `ec` may be a word or a hash. Only its neighbours tell, so a pattern can become more
    general as more paths are seen. `again` brings an earlier pattern up to date.
    """

    def __init__(self) -> None:
        self._names: dict[tuple[str, int], set[str]] = defaultdict(set)
        self._hashes: dict[tuple[str, int], set[str]] = defaultdict(set)
        """The first few hexadecimal file names that were seen, by their folder's pattern and their length."""
        self._random: dict[tuple[str, str], str] = {}
        """By folder and name, the pattern of each file that was seen before such names proved random."""
        self.of = lru_cache(maxsize=4096)(self._of)
        """Returns the pattern of a path."""

    def _of(self, path: str) -> str:
        pattern = ""
        for name in path.split("/"):
            hashes = self._hashes[pattern, len(name)]
            if len(hashes) < RANDOM_NAMES and _HEXADECIMAL.fullmatch(name):
                hashes.add(name)
                if len(hashes) == RANDOM_NAMES:
                    self.of.cache_clear()
            general = "*" if self._is_hash(pattern, name) else without_numbers(name)
            alike = self._names[pattern, len(name)]
            if len(alike) < RANDOM_NAMES and not _HEXADECIMAL.fullmatch(name):
                alike.add(general)
            if len(alike) >= RANDOM_NAMES and general not in alike:
                general = _common_pattern([general, *alike])
                if len(general.strip("*")) >= SHORTEST_STEM:
                    self._random |= {(pattern, early): general for early in alike}
            pattern = posixpath.join(pattern, general)
        return pattern

    def _is_hash(self, folder: str, name: str) -> bool:
        return bool(_HEXADECIMAL.fullmatch(name)) and len(self._hashes[folder, len(name)]) >= RANDOM_NAMES

    def again(self, earlier: str) -> str:
        """Update a file pattern that `of` returned earlier, with `*` for names since found to be random."""
        pattern = ""
        for name in earlier.split("/"):
            general = "*" if self._is_hash(pattern, name) else self._random.get((pattern, name), name)
            pattern = posixpath.join(pattern, general)
        return pattern


def _common_pattern(names: list[str]) -> str:
    start = os.path.commonprefix(names)  # noqa: RUF071  of characters, not of folders
    end = os.path.commonprefix([name[len(start) :][::-1] for name in names])[::-1]  # noqa: RUF071  as above
    return re.sub(r"\*+", "*", f"{start}*{end}")


def without_numbers(name: str) -> str:
    """Return a file's name as a pattern, with `*` for its numbers."""

    def general(word: re.Match[str]) -> str:
        if hashed := _HASHED.fullmatch(word[0]):
            return f"{hashed[1] or ''}*"
        if not any(character.isdigit() for character in word[0]):
            return word[0]
        stem = _NUMBERED.match(word[0])
        return f"{stem[0]}*" if stem else "*"

    return re.sub(r"\*([-_.]?\*)+", "*", _WORD.sub(general, name.replace("[", "?")))


@dataclass
class DiskTrigger:
    """A fault's trigger that waits for a call on this disk (`Arm` in backends/base.py).

    `wanted` and the times are set only if the disk itself chooses the call (`ANY_POINT`).
    """

    trigger: str
    effect: str
    where: Mapping[str, Any]
    skip: int
    restarted: bool = False
    """Whether the node was down at some time since it was armed."""
    wanted: Point | None = None
    insists: bool = False
    """Whether `wanted` is a rare call at which no fault was tried, so that no other call may replace it."""
    earliest: float = 0.0
    latest: float = 0.0
    watches_until: float = 0.0

    @property
    def kinds(self) -> tuple[str, ...]:
        """The calls at which it may fire."""
        return FAILING_CALLS if self.where.get("failing") else CALLS

    @property
    def sort(self) -> tuple[bool, str]:
        """Whether this trigger makes the disk call fail, and whether it fires "before" or "after" the call.

        Faults at the same call that differ in this are counted as different experiments.
        """
        return bool(self.where.get("failing")), self.where.get("phase", "before")


class CrashPoints:
    """The points of one disk. Times are seconds on a steady clock."""

    def __init__(self, random: Random) -> None:
        self.seen: Counter[Point] = Counter()
        self._random = random
        self._patterns = Patterns()
        self._last_call: dict[str, str] = {}
        self._cut_writes: dict[str, tuple[int, str]] = {}
        """The files whose last write may be the first part of one that the kernel split at a page's end.

        Each has the offset at which the rest would begin, and the call that came before that write.
        """
        self._unsynced_change: dict[str, str] = {}
        self._seen_serving: Counter[Point] = Counter()
        self._seen_open: Counter[Point] = Counter()
        """How often each call was seen while the server was up, even if it may still have been recovering."""
        self._seen_recovering: Counter[Point] = Counter()
        self._seen_watched: Counter[Point] = Counter()
        self._watch_ends = 0.0
        self._with_unsynced_data: set[Point] = set()
        self._after_truncation: set[Point] = set()
        self._tries: Counter[tuple[Point, tuple[bool, str]]] = Counter()
        self._serving_since: float | None = None
        """When the server's recovery ended or will end; None until its port is open."""
        self._first_start = True
        self._seconds_served = 0.0

    @property
    def is_down(self) -> bool:
        """Whether the server is dead, or has not opened its port yet."""
        return self._serving_since is None

    def ready(self, now: float) -> None:
        """Record that the server has opened its port."""
        self._serving_since = now if self._first_start else now + SETTLING_SECONDS
        self._first_start = False

    def died(self, now: float) -> None:
        """Record that the server has ended."""
        self._seconds_served = self._uptime(now)
        self._serving_since = None
        self._last_call.clear()
        self._cut_writes.clear()
        self._unsynced_change.clear()

    def _uptime(self, now: float) -> float:
        return self._seconds_served + (
            0.0 if self._serving_since is None else max(0.0, now - self._serving_since)
        )

    def observe(self, call: DiskCall, now: float, *, unsynced_data: bool, truncated: bool = False) -> Point:
        """Count a call, and return its point. `truncated`: its file has an unsynced truncation."""
        pattern = self._patterns.of(call.path)
        point = Point(call.kind, pattern, self._follows(call, pattern))
        if point in self.seen or len(self.seen) < MAX_POINTS:
            self.seen[point] += 1
            if now < self._watch_ends:
                self._seen_watched[point] += 1
            if not self.is_down:
                self._seen_open[point] += 1
            if self._serving_since is not None and self._serving_since <= now:
                self._seen_serving[point] += 1
            elif not self._first_start and (self.is_down or not self._seen_serving[point]):
                self._seen_recovering[point] += 1
            if unsynced_data:
                self._with_unsynced_data.add(point)
            if truncated:
                self._after_truncation.add(point)
        return point

    def report(self) -> list[dict[str, Any]]:
        """Return each point with the fields of a `DiskPoint` (`backends/events.py`)."""
        counters = {
            "seen": self.seen,
            "serving": self._seen_serving,
            "recovering": self._seen_recovering,
            "watched": self._seen_watched,
        }
        merged: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        for point in self.seen:
            call, _, pattern = point.follows.partition(" ")
            follows = f"{call} {self._patterns.again(pattern)}" if pattern else call
            counts = merged[f"{point.kind} {self._patterns.again(point.pattern)}", follows]
            counts.update({name: counter[point] for name, counter in counters.items()})
        return [
            {"effect": effect, "follows": follows, **counts} for (effect, follows), counts in merged.items()
        ]

    def _follows(self, call: DiskCall, pattern: str) -> str:
        if call.kind == "fsyncdir":
            return self._unsynced_change.pop(call.path, "")
        follows = self._previous_call(call)
        if call.kind not in ("unlink", "rmdir"):
            self._last_call[call.path] = call.kind
        if call.kind in ("write", "truncate", "fsync"):
            return follows
        folder = posixpath.dirname(call.path) or "."
        if call.kind != "rename":
            follows = self._unsynced_change.get(folder, "")
        self._unsynced_change.setdefault(folder, f"{call.kind} {pattern}")
        return follows

    def _previous_call(self, call: DiskCall) -> str:
        """Return the kind of the program's last call on the file.

        The kernel cuts a write in two if it begins within a page that is not cached, and goes beyond it. The
        second half is no "write after write": a sweep would wait in vain for that point to come again. Two
        writes of the program that meet in the same way look alike from here, so they too are one point.
        """
        path = call.source or call.path
        span = call.span
        previous = self._last_call.pop(path, "")
        cut = self._cut_writes.pop(path, None)
        if cut and cut[0] == span.start:
            return cut[1]
        if 0 < len(span) < PAGE_BYTES and span.stop % PAGE_BYTES == 0:
            self._cut_writes[path] = span.stop, previous
        return previous

    def aim(self, trigger: DiskTrigger, now: float) -> None:
        """Choose the disk call for a trigger that names none (`ANY_POINT`), and how long to wait for it."""
        random = self._random
        within = min(MAX_WAIT_SECONDS, trigger.where.get("within", MAX_WAIT_SECONDS))
        recovery = trigger.where.get("recovery", False)
        if not recovery and self._serving_since is not None:
            self._serving_since = min(self._serving_since, now)
        if "watch" in trigger.where:
            self._watch_ends = trigger.watches_until = trigger.latest = now + trigger.where["watch"]
            return
        counts = self.seen - self._seen_serving if recovery else self._seen_open
        points = [point for point in counts if point.kind in trigger.kinds]
        untried = [point for point in points if self._is_rare(point) and not self._tries[point, trigger.sort]]
        if any(counts[point] > 1 for point in untried) and random.random() < UNTRIED_SHARE:
            # A point that came only once, such as after a restart, would keep the strike waiting for nothing.
            untried = [point for point in untried if counts[point] > 1]
            # The same call after another one is less likely to be another place in the code.
            points = [point for point in untried if self._is_new_call(point, trigger)] or untried
            riskiest = min((point.kind for point in points), key=RISKIEST_FIRST.index)
            points = [point for point in points if point.kind == riskiest]
        if points:
            trigger.wanted = random.choices(points, [self._weight(point, trigger) for point in points])[0]
            is_new = self._is_rare(trigger.wanted) and self._is_new_call(trigger.wanted, trigger)
            recurs = counts[trigger.wanted] > 1 and not recovery
            trigger.insists = is_new and recurs and not trigger.where.get("prefer")
            self._tries[trigger.wanted, trigger.sort] += 1  # also if it never comes
        if recovery:
            trigger.latest = float("inf")
            return
        # Now and then the server runs for longer, so that it gets to the points that were not seen yet.
        wait = random.uniform(1, 2) if random.random() < 0.15 else random.uniform(0, 0.3)
        trigger.earliest = now + min(wait, within)
        if trigger.wanted is not None:
            period = self._uptime(now) / counts[trigger.wanted]
            wait += max(IDLE_SECONDS, 2 * period) if counts[trigger.wanted] > 1 else min(period, 1.0)
            if self._is_rare(trigger.wanted):
                trigger.earliest = now
        trigger.latest = now + min(wait, within)

    def _weight(self, point: Point, trigger: DiskTrigger) -> float:
        weight = (3 if point in self._after_truncation else 1) / (1 + self._tries[point, trigger.sort])
        return weight * (3 if self._is_rare(point) else 1) * (3 if point in self._with_unsynced_data else 1)

    def _is_new_call(self, point: Point, trigger: DiskTrigger) -> bool:
        return not any(tried.effect == point.effect and sort == trigger.sort for tried, sort in self._tries)

    def _is_rare(self, point: Point) -> bool:
        return self._seen_serving[point] < RARE_SHARE * max(self._seen_serving.values(), default=0)

    def fires(self, trigger: DiskTrigger, call: DiskCall, point: Point, now: float) -> bool:
        """Return whether a trigger fires at this call."""
        recovery = trigger.where.get("recovery", False)
        if (
            call.kind not in trigger.kinds
            or (recovery and not trigger.restarted)
            or now < trigger.watches_until
        ):
            return False
        if trigger.effect != ANY_POINT:
            kind, _, pattern = trigger.effect.partition(" ")
            follows = trigger.where.get("follows", point.follows)
            if kind != call.kind or not fnmatchcase(call.path, pattern or "*"):
                return False
            if any(fnmatchcase(call.path, other) for other in trigger.where.get("besides", ())):
                return False
            trigger.skip -= fnmatchcase(point.follows, follows)
            return trigger.skip < 0
        return self._strikes_at(trigger, point, now)

    def _strikes_at(self, trigger: DiskTrigger, point: Point, now: float) -> bool:
        """Return whether a trigger that names no particular disk call should fire at this one.

        Besides the call that was chosen for it, it favours rare calls at which no fault was tried yet.
        """
        recovery = trigger.where.get("recovery", False)
        if trigger.insists and trigger.wanted is not None and now < trigger.latest:
            return point.effect == trigger.wanted.effect
        if point == trigger.wanted and now >= trigger.earliest:
            return True
        untried = not self._tries[point, trigger.sort] and (
            not self._seen_serving[point] if recovery else self._is_rare(point)
        )
        # A crash behind a truncation can lose old data as well as new, so it is worth several tries.
        risky = point in self._after_truncation and self._tries[point, trigger.sort] < TRUNCATION_TRIES
        is_preferred = [point.effect, point.follows] in trigger.where.get("prefer", ())
        preferred = is_preferred and not self._tries[point, trigger.sort]
        # By chance, or the first of several rare calls in a row would always hide the riskier ones after it.
        chance = 1 / (1 + RISKIEST_FIRST.index(point.kind))
        if now >= trigger.latest or risky or preferred or (untried and self._random.random() < chance):
            self._tries[point, trigger.sort] += 1
            return True
        return False
