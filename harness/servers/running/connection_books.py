"""Our own count of the connections that we hold at SQL servers, also of those that we have abandoned.

Such a server goes on with a statement whose client has hung up. A commit that waits for a standby thus keeps
its connection, and what the server says of its sessions may be hidden, switched off or wrong. So we don't
hang up. When a statement times out, its connection is abandoned: it stays open, and counts, until the
server answers or closes it. That also holds behind a pooler, which would hide the rest from us.

`connection_limit.py` does the same for the calls of any adapter that never return.

A commit that waits for a synchronous standby is not cancelled during a run, because that would show a write
that no standby has. Meanwhile new connections only read, and their writes fail as `not sent`. If the system
seems not to recover because we hold operations back, the run is UNKNOWN.
"""

from __future__ import annotations

import math
import os
import select
import socket
from contextlib import suppress
from dataclasses import dataclass
from threading import Lock, Thread
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from ...support.server_records import NOT_SENT
from ..adapter import Failed

if TYPE_CHECKING:
    from collections.abc import Callable

NONE_LEFT = f"{NOT_SENT}we hold as many connections as we may, and the server has not answered on the others"
KEEPALIVE = {"TCP_KEEPIDLE": 1, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 127}
"""The TCP keepalive options for a connection that waits for a late answer.

A host that has restarted resets the connection at the next probe. A host that is cut off gets two minutes.
"""


@dataclass(eq=False)
class _Entry:
    endpoint: str
    link: socket.socket | None = None
    """Our copy of the socket, which keeps the connection open when the driver has closed its own."""
    server: object = None
    is_abandoned: bool = False
    may_write: bool = False


class ConnectionBooks:
    """Counts one process's connections to SQL servers, and allows at most `limit` for each endpoint."""

    def __init__(self) -> None:
        self.limit = math.inf
        self._lock = Lock()
        self._connected: WeakKeyDictionary[Any, _Entry] = WeakKeyDictionary()
        self._connecting: set[_Entry] = set()

    def open(self, endpoint: str, connect: Callable[[], Any], descriptor_of: Callable[[Any], int]) -> Any:
        """Return a new connection. Raises `Failed` at the limit, and whatever `connect` raises."""
        entry = _Entry(endpoint)
        with self._lock:
            held = sum(each.endpoint == endpoint for each in (*self._connected.values(), *self._connecting))
            if held >= self.limit:
                raise Failed(NONE_LEFT)
            self._connecting.add(entry)
        try:
            db = connect()
            entry.link = socket.socket(fileno=os.dup(descriptor_of(db)))
            with self._lock:
                self._connected[db] = entry
                self._connecting.remove(entry)
        except BaseException:
            with self._lock:
                self._connecting.discard(entry)
            raise
        return db

    def name_server(self, db: Any, server: object) -> None:
        """Note which server a connection has reached. After a failover, an endpoint leads to another."""
        self._connected[db].server = server

    def may_write(self, db: Any) -> bool:
        """Return whether a connection may write.

        A new connection may not while its server has yet to answer a statement that timed out. Its write
        would hang too, and no connection would be left for reads.
        """
        with self._lock:
            own = self._connected.get(db)
            if own is None:  # a subclass has connected by itself
                return True
            own.may_write = own.may_write or not any(
                each.is_abandoned and (each.endpoint, each.server) == (own.endpoint, own.server)
                for each in self._connected.values()
            )
            return own.may_write

    def abandon(self, db: Any) -> None:
        """Stop using a connection. It stays open and counted until the server answers its last statement."""
        with self._lock:
            entry = self._connected.get(db)
            if entry is None or entry.is_abandoned:
                return
            entry.is_abandoned = True
        Thread(target=self._await_answer, args=(db, entry.link), daemon=True).start()

    def close(self, db: Any) -> None:
        """Close a connection, unless it is being kept open for the answer to a statement that timed out."""
        entry = self._connected.get(db)
        if entry is None or not entry.is_abandoned:
            self._release(db)

    def _await_answer(self, db: Any, link: socket.socket) -> None:
        with suppress(OSError, AttributeError):  # a Unix socket, or a system without these options
            link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, value in KEEPALIVE.items():
                link.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
        poll = select.poll()
        poll.register(link, select.POLLIN)
        poll.poll()
        self._release(db)

    def _release(self, db: Any) -> None:
        with suppress(Exception):  # it is usually broken already
            db.close()
        with self._lock:
            entry = self._connected.pop(db, None)
        if entry is not None and entry.link is not None:
            entry.link.close()
