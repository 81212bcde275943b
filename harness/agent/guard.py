"""The guard: a watchdog process that kills the cluster when its supervisor can't.

The supervisor kills its nodes as soon as its controller is gone, and nodes exit when their supervisor does.
Two cases would still leave processes: a supervisor that is stopped (`kill -STOP`) when its controller dies,
and a node that is stuck in its own code when its supervisor dies. The guard is notified of each process that
the supervisor starts, and kills the remaining ones in both cases.

It detects the controller's death without consuming orders, since `poll` reports a closed pipe. A remote
controller may vanish without closing the pipe. A remote run therefore has a lease, and the guard also ends
the run when that expires.
"""

from __future__ import annotations

import os
import select
import signal
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from . import process_tree

if TYPE_CHECKING:
    from collections.abc import Callable

GRACE_SECONDS = 1.0
"""Seconds that a supervisor has to end everything itself once its controller is gone."""


class Guard:
    """The supervisor's handle on the guard. Create it first: it forks, which is unsafe once threads exist.

    `lease` is the lease's duration in seconds, or None for no lease. `last` is the guard's final action.
    """

    def __init__(self, lease: float | None = None, last: Callable[[], None] | None = None) -> None:
        news, self._tell = os.pipe()
        supervisor = os.getpid()
        self._pid = os.fork()
        if not self._pid:
            try:
                os.close(self._tell)
                os.close(1)  # the controller waits for its end
                os.setpgid(0, 0)
                _watch(news, supervisor, lease)
                if last is not None:
                    last()
            finally:
                os._exit(0)
        os.close(news)

    def changed(self, group: int) -> None:
        """Notify the guard that a process group started or ended."""
        with suppress(BrokenPipeError):
            os.write(self._tell, b"%d\n" % group)

    def renew(self, leases: int = 1) -> None:
        """Postpone the time at which the watchdog ends the run, to `leases` lease periods from now."""
        self.changed(-leases)

    def close(self) -> None:
        """Have the guard do its final clean-up, and wait for it. Idempotent."""
        if self._tell >= 0:
            os.close(self._tell)
            self._tell = -1
            with suppress(ProcessLookupError, ChildProcessError):
                os.kill(self._pid, signal.SIGCONT)
                os.waitpid(self._pid, 0)


def _watch(news: int, supervisor: int, lease: float | None) -> None:
    """Wait until the supervisor is gone, or should be; then kill what is left."""
    gone = False
    groups: set[int] = set()
    poll = select.poll()
    poll.register(news, select.POLLIN)
    poll.register(0, 0)
    until = None if lease is None else time.monotonic() + lease
    while until is None or time.monotonic() < until:
        ready = dict(poll.poll(None if until is None else 1000 * max(0.0, until - time.monotonic())))
        if 0 in ready:
            poll.unregister(0)
            gone = True
            until = time.monotonic() + GRACE_SECONDS
        if news in ready:
            changed = os.read(news, 1 << 16)
            if not changed:
                break
            for number in map(int, changed.split()):
                if number > 0:
                    groups ^= {number}
                elif lease is not None and not gone:
                    until = time.monotonic() + abs(number) * lease
    else:
        if os.getppid() == supervisor:
            os.kill(supervisor, signal.SIGKILL)
    for group in groups:
        process_tree.kill(group)  # the children of a server may have left its group
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(group, signal.SIGKILL)
