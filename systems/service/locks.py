"""Simulated locks, and the detection of deadlocks.

The standard library builds conditions, events, semaphores, queues and futures on these.
"""

from __future__ import annotations

import threading
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..crash import PROGRAM_MARK
from .threads import Thread, running, wait

if TYPE_CHECKING:
    from collections.abc import Sequence

DEADLOCK_SECONDS = 1.0
"""How long threads must wait for each other in a cycle before that counts as a deadlock.

It doesn't count at once, because Python lets a third thread release one of the locks.
"""


class Lock:
    """A lock whose `owner` is the thread that is expected to release it, if there is one."""

    def __init__(self, *, is_mutex: bool = True) -> None:
        self._held = False
        self._is_mutex = is_mutex
        self.owner: Thread | None = None
        self.in_with_block = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT002  Python's signature
        if self._held:
            if not blocking:
                return False
            thread = running.thread
            if thread is not None and timeout < 0 and self.owner is not None:
                thread.process.suspect_deadlock()
            if not wait(lambda: not self._held, None if timeout < 0 else timeout, blocker=self):
                return False
        self._held = True
        self.owner = running.thread if self._is_mutex else None
        return True

    def release(self) -> None:
        if not self._held:
            raise RuntimeError("release unlocked lock")
        if self.owner is not running.thread:
            self._is_mutex = False  # the program signals with it
        self._held = False
        self.owner = None
        self.in_with_block = False

    def locked(self) -> bool:
        return self._held

    def __enter__(self) -> bool:
        self.in_with_block = self.acquire()
        return True

    def __exit__(self, *_exception: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        self._held = False


def reentrant_lock() -> Any:
    lock = threading._PyRLock()  # type: ignore[attr-defined]  # the one that is written in Python
    lock._block = Lock()
    return lock


def find_cycle(threads: Sequence[Thread]) -> tuple[Thread, ...]:
    """Return threads that each wait for the next one, and the last for the first; or none."""
    for first in threads:
        path: list[Thread] = []
        thread: Thread | None = first
        while thread is not None and thread not in path:
            path.append(thread)
            thread = _awaited(thread)
        if thread is first:
            return tuple(path)
    return ()


def _awaited(thread: Thread) -> Thread | None:
    blocker = thread.blocker
    if isinstance(blocker, Lock):
        # Acquiring a lock twice is a common way to wait for another thread's signal.
        return None if blocker.owner is thread and not blocker.in_with_block else blocker.owner
    return blocker if isinstance(blocker, Thread) else None


def describe_cycle(cycle: Sequence[Thread]) -> str:
    """Describe where each thread waits, and for which thread."""
    clauses = []
    for thread, other in zip(cycle, (*cycle[1:], cycle[0]), strict=True):
        name = "itself" if other is thread else other.handle.name
        awaited = f"a lock held by {name}" if isinstance(thread.blocker, Lock) else f"the end of {name}"
        clauses.append(f"{thread.handle.name} waits for {awaited} at {describe_stack(thread)}")
    return "; ".join(clauses)


def describe_stack(thread: Thread) -> str:
    """Return the program's own frames of a suspended thread, innermost first."""
    frames = list(traceback.walk_stack(thread.gr_frame)) if thread.gr_frame else []
    own = [each for each in frames if PROGRAM_MARK in each[0].f_globals]
    own = own or [each for each in frames if each[0].f_globals.get("__package__") != __package__][:3]
    return ", called from ".join(
        f"{Path(frame.f_code.co_filename).name}, line {line}, in {frame.f_code.co_name}"
        for frame, line in own[:6]
    )
