"""Knows when an operation certainly sent nothing, although the client library connects lazily.

Such a library opens its socket inside the first call, so a dead node looks like any other error: the outcome
is unknown. Hundreds of those make a history hard to check, and excuse lost writes. But if the session had no
open socket, made one attempt to connect, and that was refused, no byte can have left.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from contextvars import ContextVar
from typing import Any

WAYS_OUT = frozenset({"socket.connect", "socket.sendto", "subprocess.Popen", "os.system", "os.posix_spawn"})


class Connections:
    """The sockets that one session has opened from Python."""

    def __init__(self) -> None:
        self._sockets: list[tuple[int, int]] = []
        """Descriptor and inode of each. The object won't do: TLS moves the descriptor to another one."""
        self._ways_out = 0
        """How many connections the current operation may have used."""

    def begin(self) -> None:
        """Note that an operation begins, in this thread and in the tasks that it starts."""
        _current.set(self)
        self._sockets = list(filter(_is_open, self._sockets))
        self._ways_out = 2 * len(self._sockets)  # an open one rules the proof out

    def sent_nothing(self, error: BaseException) -> bool:
        """Return whether the operation that raised this error can't have reached a server."""
        return self._ways_out == 1 and _was_refused(error)

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Count a connection, or anything else by which a request may leave."""
        self._ways_out += 1
        if event == "socket.connect":
            with suppress(OSError):
                self._sockets.append((arguments[0].fileno(), os.fstat(arguments[0].fileno()).st_ino))


_current: ContextVar[Connections | None] = ContextVar("connections", default=None)


def watch_connections() -> None:
    """Tell each session of the connections that are made for it. It can't be undone."""

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in WAYS_OUT and (connections := _current.get()) is not None:
            connections.audit(event, arguments)

    sys.addaudithook(audit)


def _is_open(socket: tuple[int, int]) -> bool:
    with suppress(OSError):
        return os.fstat(socket[0]).st_ino == socket[1]
    return False


def _was_refused(error: BaseException | None) -> bool:
    """Return whether an error goes back to a refused connection."""
    for _ in range(20):  # a chain may be a loop
        if error is None or isinstance(error, ConnectionRefusedError):
            break
        error = error.__cause__ or error.__context__
    return isinstance(error, ConnectionRefusedError)
