"""Records when the lines of the nodes' logs arrive, since many servers print no times.

No line passes through the agent on its way to `node.log`, so no node waits for it. It looks at the file's
size. Whenever it has grown, a line is added to `node.times` beside it: the size in bytes, and the host's
monotonic time in nanoseconds. So a time is never early, and is late by about `POLL_SECONDS` at most unless
the host is overloaded.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .event_loop import Loop
    from .node_process import NodeProcess

LOG_TIMES = "node.times"
LOG_NAME = re.compile(r"\.(log|out|err)$|^(LOG|logfile|stdout|stderr)$")
"""The names of the files that a server may log to by itself."""
POLL_SECONDS = 0.01


class LogTimes:
    """Watches the logs of some nodes for as long as a loop runs."""

    def __init__(self, loop: Loop, nodes: Iterable[NodeProcess]) -> None:
        self._loop = loop
        self._logs = {node: node.log for node in nodes}
        self._sizes = dict.fromkeys(self._logs, 0)
        self._poll()

    def _poll(self) -> None:
        self.record()
        self._loop.after(POLL_SECONDS, self._poll)

    def record(self) -> None:
        """Write down the size of each log that has grown."""
        for node, log in self._logs.items():
            with suppress(OSError):  # the node has not been started yet, or the disk is full
                if (size := log.stat().st_size) > self._sizes[node]:
                    with log.with_name(LOG_TIMES).open("a", encoding="ascii") as times:
                        times.write(f"{size} {self._loop.clock() + node.devices.skipped}\n")
                    self._sizes[node] = size
