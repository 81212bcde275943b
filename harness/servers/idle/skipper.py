"""Moves the clocks of a cluster on this machine, step by step, as a discrete-event simulator would.

A step is taken only when no thread can run and no timer is due. It goes to the earliest deadline that any
thread has announced (`agent/clock/sleepers.c`). So timers fire in their order, and whatever one of them sets
off runs to its end before the next. Clocks that simply run fast would let leases expire under a busy holder.

Each step needs proof that no deadline is missing. The kernel says in which call each thread sleeps. Unless
that is known to have no timeout (`sleeps.py`), the thread must have announced its deadline.
"""

from __future__ import annotations

import time
from collections import Counter
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...agent.clock.process_clocks import CLOCK_REALTIME_COARSE, Clocks, SkippedClock, clock_file
from ...agent.process_tree import parent_of
from ...backends.base import CLIENTS
from ...errors import UsageError
from .sleeps import IS_KNOWN_MACHINE
from .threads import RUNNING, Threads, is_retransmitting, out_of_reach

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...agent.launch import Launch

MAX_STEP = SECOND // 4
"""The most by which the clocks are moved in one step.

Threads are inspected one by one, so two that wake each other may both seem to be asleep. The limit makes a
step at such a moment no worse than a short stall.
"""
MIN_STEP = SECOND // 5000
"""The clocks are not moved by less than this. A deadline that is nearer is awaited in real time."""
MAX_SKIP_PER_TICK = SECOND
"""The most time that is skipped within one tick of the kernel's coarse clock.

The kernel dates files by that clock, which ticks every few milliseconds. So a file seems at most this much
older than it is.
"""
UNPROVED_FOR = SECOND
"""How long, in real time, a thread may sleep with an unknown timeout before all skipping is given up."""
REST_SECONDS = 0.00005
AUDIT_INTERVAL = 2 * SECOND
"""How often, in true time, the known processes are inspected again. One may have executed another program."""


class Skipper:
    """Moves the clocks of all nodes forward while all their threads sleep.

    The clock of the client process is moved too, since its library may date or sign its requests.
    """

    def __init__(self, launches: Mapping[str, Launch]) -> None:
        self.skipped = 0
        self.launchers: dict[str, int] = {}
        """The current process of each node that has one, and that of the clients."""
        self.obstacle = "" if IS_KNOWN_MACHINE else "that works only on x86-64 and ARM64"
        """Why time can't be skipped in this run any more, as a clause."""
        self.busy: Counter[str] = Counter()
        """By node, how often a thread of it was found busy, so that time could not be skipped."""
        self._files = {
            node: clock_file(Path(launch["folder"]).parent, node) for node, launch in launches.items()
        }
        self._clocks: dict[str, SkippedClock] = {}
        self._threads: Threads | None = None
        self._folder: TemporaryDirectory[str] | None = None
        self._audit_at = 0
        self._unproved_since: int | None = None
        self._tick = 0
        self._skipped_before_tick = 0
        self._tick_length = round(time.clock_getres(CLOCK_REALTIME_COARSE) * SECOND)

    def environment_of_clients(self, python: str) -> dict[str, str]:
        """Return the variables that give the client process its clock. Raises UsageError if none can."""
        self._folder = TemporaryDirectory(prefix="splitbrain-clock-")
        try:
            clocks = Clocks(Path(self._folder.name), python, may_skip=True)
        except OSError as error:
            raise UsageError(f"--skip-idle needs what clock faults need. {error}") from error
        clock = clocks.clock(CLIENTS)
        self._files[CLIENTS] = clock.path
        return {**clocks.environment(clock), **clock.watch()}

    def is_retransmitting(self) -> bool:
        """Return whether TCP is waiting to resend a message. That kernel timer can't be skipped."""
        return any(map(is_retransmitting, self.launchers.values()))

    def skip(self, until: int, true_time: int, has_news: Callable[[], object]) -> None:
        """Skip idle time until the nodes' steady clock shows `until`.

        It stops earlier after `true_time` nanoseconds of real time, or as soon as `has_news` returns true.
        """
        threads = self._begin()
        give_up = time.monotonic_ns() + true_time
        while not self.obstacle and (now := time.monotonic_ns()) < min(give_up, until - self.skipped):
            step = min(self._possible_step(threads, now), until - self.skipped - now)
            if has_news():
                return
            if step >= MIN_STEP:
                step = self._take(step)
            if step < MAX_STEP:
                time.sleep(REST_SECONDS)  # some thread has work to do now

    def _take(self, step: int) -> int:
        """Move all clocks forward by up to `step` nanoseconds, and return how far they moved.

        The amount in each tick of the kernel's coarse clock is limited, so that the time stamps of files can
        keep up.
        """
        tick = time.clock_gettime_ns(CLOCK_REALTIME_COARSE)
        if tick != self._tick:
            self._tick = tick
            self._skipped_before_tick = self.skipped
        step = min(step, self._skipped_before_tick + MAX_SKIP_PER_TICK - self.skipped)
        self.skipped += step
        for clock in self._clocks.values():
            clock.skip_to(self.skipped, stamped_from=tick + self._tick_length)
        return step

    def _begin(self) -> Threads:
        if not self._clocks:
            self._clocks = {node: SkippedClock(file) for node, file in self._files.items()}
        for clock in self._clocks.values():
            clock.set_skipping(is_on=True)
        # A node also waits for its agent, which may hold a packet, and for the agent's faulty disk.
        roots = {}
        for node, pid in self.launchers.items():
            roots[pid if node == CLIENTS else parent_of(pid) or pid] = node
        # The client process is ours, and has no operation open.
        launchers = {pid for node, pid in self.launchers.items() if node != CLIENTS}
        if self._threads is None or (self._threads.roots, self._threads.launchers) != (roots, launchers):
            self._close_threads()
            self._threads = Threads(roots, launchers)
        return self._threads

    def _possible_step(self, threads: Threads, now: int) -> int:
        """Return how far the clocks may move at this moment. `now` is the true steady time."""
        changes = self._changes()
        step = min(MAX_STEP, *(clock.room(now) for clock in self._clocks.values()))
        if step < MIN_STEP:
            return 0
        if self._is_busy(threads):
            return 0
        if threads.refresh():
            self._audit_at = 0
            return 0
        if now >= self._audit_at:
            self._audit()
            return 0
        # Twice, because a thread may wake one that was looked at already, and then go to sleep.
        if not self._is_proved(threads, now) or self._is_busy(threads):
            return 0
        # Again, since a starved thread may have renewed a slot that had seemed abandoned.
        step = min(step, *(clock.room(now) for clock in self._clocks.values()))
        return step if self._changes() == changes else 0

    def _is_busy(self, threads: Threads) -> bool:
        if node := threads.busy_node():
            self.busy[node] += 1
        return node is not None

    def _is_proved(self, threads: Threads, now: int) -> bool:
        """Return whether the deadline of every sleeping thread is known, so that skipping can't pass one.

        If that stays false for long, `obstacle` is set to name the node and the program, which ends all
        skipping.
        """
        found = threads.unproved_sleep(cache(lambda node: self._clocks[node].sleepers(now)))
        if found is None:
            self._unproved_since = None
            return True
        thread, why = found
        self._unproved_since = self._unproved_since or now
        if now - self._unproved_since >= UNPROVED_FOR and why != RUNNING:
            self.obstacle = f"on {thread.node}, `{thread.program}` {why}"
        return False

    def _changes(self) -> int:
        return sum(clock.changes for clock in self._clocks.values())

    def _audit(self) -> None:
        for node, launcher in self.launchers.items():
            if node != CLIENTS and (why := self._clocks[node].obstacle or out_of_reach(launcher)):
                self.obstacle = f"on {node}, {why}"
        self._audit_at = time.monotonic_ns() + AUDIT_INTERVAL

    def rest(self) -> None:
        """Tell the nodes' clocks that skipping is over, until the next `skip`.

        Their sleeping threads then wake up less often to look at the clock.
        """
        for clock in self._clocks.values():
            clock.set_skipping(is_on=False)
        self._audit_at = 0
        self._unproved_since = None

    def close(self) -> None:
        self._close_threads()
        if self._folder is not None:
            self._folder.cleanup()

    def _close_threads(self) -> None:
        if self._threads is not None:
            self._threads.close()
        self._threads = None
