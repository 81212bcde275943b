"""Bounds the connections that clients leave behind at one endpoint when their operations time out.

Each timeout brings a new session. Without a bound, a server that hangs would get a new connection from each
client every few seconds, until its owner's application is refused.

A session is one client's connection. Two rules apply to a new one:

- It is refused while as many calls hang beyond their deadlines as the endpoint has clients. So there are
  about `CONNECTIONS_PER_CLIENT` for each client at most.
- After an attempt to connect has failed slowly, clients try one at a time, until one succeeds or fails fast.

`Failed` tells the caller that its operation certainly had no effect.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from threading import Lock
from typing import TYPE_CHECKING

from ...support.server_records import AT_CONNECTION_LIMIT
from ..adapter import Failed
from ..sessions import BACKOFF_SECONDS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..sessions import Session

CONNECTIONS_PER_CLIENT = 2
"""About how many connections a client may hold: the one in use, and one whose operation has timed out."""


class ConnectionLimit:
    """Limits new connections to one endpoint while earlier calls hang. `clients` is its number of clients."""

    def __init__(self, clients: int) -> None:
        self._clients = clients
        self._deadlines: dict[Session, float] = {}
        """For each session with a call under way, when that call times out."""
        self._is_silent = False
        """Whether the last attempt to connect has timed out."""
        self._dialling = Lock()
        """Held by the one client that may try to connect while the server is silent."""

    @contextmanager
    def counting(self, session: Session, seconds: float) -> Iterator[None]:
        """Track a session's call during the block. After `seconds` it counts as hanging."""
        self._deadlines[session] = time.monotonic() + seconds
        try:
            yield
        finally:
            del self._deadlines[session]

    @contextmanager
    def connecting(self, seconds: float) -> Iterator[None]:
        """Allow an attempt to connect, which may take some `seconds`, or raise `Failed`."""
        began = time.monotonic()
        # A copy, since other threads change the dictionary.
        hanging = sum(deadline < began for deadline in list(self._deadlines.values()))
        if hanging >= self._clients:
            time.sleep(min(BACKOFF_SECONDS, seconds / 2))
            raise Failed(AT_CONNECTION_LIMIT)
        # A frozen server queues each attempt, and accepts them all at once when it wakes.
        takes_turns = self._is_silent
        if takes_turns and not self._dialling.acquire(timeout=seconds / 2):
            raise Failed("another client is still trying to connect")
        began = time.monotonic()
        is_connected = False
        try:
            yield
            is_connected = True
        finally:
            # A refusal comes at once. A failure that took a good part of the time counts as a timeout.
            self._is_silent = not is_connected and time.monotonic() - began > seconds / 4
            if takes_turns:
                self._dialling.release()
