"""Knows when an operation certainly sent nothing, although the client library connects lazily.

Such a library opens its socket inside the first call, so a dead node looks like any other error: the outcome
is unknown. Hundreds of those make a history hard to check, and hide lost writes. An operation is recorded
as failed instead if all of this holds:

- it made one attempt to connect, to its own node, and that was refused;
- it wrote to no socket, whoever opened it;
- no foreign thread wrote or connected meanwhile. A thread is foreign unless it is a session's own, or runs
  a session's event loop. Nothing tells for which operation such a thread, as that of a pool, is working;
- its session had no open socket, and no shared socket was open, on which another thread may have sent the
  request. A socket is shared if it was opened outside of any session, or has outlived its session;
- no library in C is seen to have been at work: the thread wrote to no file, and the process has no TCP
  connection but those that Python code has opened.

Such a library may still have connected, sent and closed unseen. So the failure is marked as inferred, and
`judging/inferred_failures.py` checks whether a violation rests on it.

After a refused connection, or a `Failed` raised from a `ConnectionError`, the next operation calls `connect`
again. If the old connection may have held a lock, a new client takes over first.
"""

from __future__ import annotations

import os
import socket
import sys
import threading
from contextlib import suppress
from contextvars import ContextVar
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import WeakSet

if TYPE_CHECKING:
    from collections.abc import Callable

WAYS_OUT = frozenset({"socket.sendto", "socket.sendmsg", "subprocess.Popen", "os.system", "os.posix_spawn"})
"""The audit events, other than connecting, by which a request may leave."""
ESTABLISHED = "01"
"""The code of that state in /proc/net/tcp."""
MAX_CAUSES = 20
"""How far the causes of an error are followed. They may form a loop."""


class _Socket(NamedTuple):
    """Identifies a socket. The object won't do: TLS moves the descriptor to another one."""

    descriptor: int
    inode: int

    def is_open(self) -> bool:
        with suppress(OSError):
            return os.fstat(self.descriptor).st_ino == self.inode
        return False


_shared: set[_Socket] = set()
_sessions: WeakSet[Connections] = WeakSet()
_sessions_lock = threading.RLock()
_this_thread = threading.local()


def claim_thread() -> None:
    """Declare that this thread works for one client session only.

    Its socket writes then count only for that session. Those of any other thread count for all sessions.
    """
    _this_thread.is_claimed = True


class Connections:
    """The sockets that one session has opened from Python, and what its current operation did with them."""

    def __init__(self, address: str) -> None:
        self._address = address
        self.sockets: set[_Socket] = set()
        self.dialled: list[str] = []
        self.may_have_sent = False
        self._file_writes = 0
        with _sessions_lock:
            _sessions.add(self)

    def adopt_thread(self) -> None:
        """From now on, watch the sockets of this thread and of the tasks that it starts."""
        claim_thread()
        _current.set(self)

    def begin(self) -> None:
        """Note that an operation begins."""
        self.adopt_thread()
        self.dialled = []
        self.may_have_sent = False  # first, so that a write of another thread is never overwritten
        if _has_open(self.sockets) or _has_open(_shared):
            self.may_have_sent = True
        else:
            self._file_writes = _count_file_writes()

    def end_session(self) -> None:
        """Note that the adapter has closed its connection. What is still open belongs to a pool."""
        # Another session takes a socket for open if it is added while that session looks (`_has_open`).
        _shared.update([opened for opened in tuple(self.sockets) if opened.is_open()])
        self.sockets = set()

    def sent_nothing(self, error: BaseException) -> bool:
        """Return whether the operation that raised this error can't have reached a server."""
        if self.may_have_sent or _has_open(_shared):
            return False
        if self.dialled != [self._address] or not is_caused_by(error, ConnectionRefusedError):
            return False
        return _count_file_writes() == self._file_writes and not _has_foreign_connection()


def _count_file_writes() -> int:
    """Return how often this thread has called `write` and its like, or 0 if the kernel doesn't say."""
    with suppress(OSError):
        return int(Path("/proc/thread-self/io").read_bytes().partition(b"syscw:")[2].split()[0])
    return 0


def _has_foreign_connection() -> bool:
    """Return whether this process has a connection to a network that no Python code has opened."""
    with _sessions_lock:
        known = {
            opened for sockets in (_shared, *(one.sockets for one in _sessions)) for opened in tuple(sockets)
        }
    connected = set[int]()
    for table in ("tcp", "tcp6"):
        with suppress(OSError):
            rows = map(str.split, Path("/proc/self/net", table).read_text(encoding="ascii").splitlines()[1:])
            connected.update(int(row[9]) for row in rows if row[3] == ESTABLISHED)
    connected.difference_update(opened.inode for opened in known)
    for descriptor in Path("/proc/self/fd").iterdir():
        with suppress(OSError):  # it was closed meanwhile
            if descriptor.stat().st_ino in connected and descriptor.is_socket():
                return True
    return False


_current: ContextVar[Connections | None] = ContextVar("connections", default=None)


def watch_connections() -> None:
    """Tell each session of the connections and writes that are made for it. It can't be undone."""
    import ssl

    sys.addaudithook(_audit)
    # Python has no audit event for these.
    for kind, name in ((socket.socket, "send"), (socket.socket, "sendall"), (ssl.SSLSocket, "send")):
        setattr(kind, name, _noting_writes(getattr(kind, name)))


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "socket.connect":
        _note_connection(*arguments)
    elif event in WAYS_OUT:
        _note_write()


def _note_write() -> None:
    """Tell each session for which this thread may be working that a request may have left."""
    if getattr(_this_thread, "is_claimed", False) and (current := _current.get()) is not None:
        current.may_have_sent = True
        return
    with _sessions_lock:
        for session in _sessions:
            session.may_have_sent = True


def _note_connection(opened: socket.socket, address: Any) -> None:
    session = _current.get()
    sockets = _shared
    if session is None:
        _note_write()
    else:
        session.dialled.append(address[0])
        sockets = session.sockets
    with suppress(OSError):
        sockets.add(_Socket(opened.fileno(), os.fstat(opened.fileno()).st_ino))


def _noting_writes(send: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(send)
    def note_and_send(sender: socket.socket, *arguments: Any, **options: Any) -> Any:
        # An event loop is woken through a pair of Unix sockets, which leads to no server.
        if sender.family != socket.AF_UNIX:
            _note_write()
        return send(sender, *arguments, **options)

    return note_and_send


def _has_open(sockets: set[_Socket]) -> bool:
    """Return whether any socket is open, and forget the closed ones on the way.

    It stops at the first: each look lets other threads run, and a library's monitors may have hundreds.
    """
    for candidate in tuple(sockets):  # a copy: other threads add to it
        if candidate.is_open():
            return True
        sockets.discard(candidate)
    return bool(sockets)


def is_caused_by(error: BaseException | None, kind: type[BaseException]) -> bool:
    """Return whether an error is of this kind, or goes back to one that is."""
    for _ in range(MAX_CAUSES):
        if error is None or isinstance(error, kind):
            break
        error = error.__cause__ or error.__context__
    return isinstance(error, kind)
