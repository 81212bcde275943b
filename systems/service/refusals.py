"""Stops a simulated program before it reaches the real network, real processes, or files that nodes share."""

from __future__ import annotations

import errno
import os
import sys
import traceback
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from greenlet import getcurrent

from ..crash import PROGRAM_MARK
from ..library.stand_ins import WRITE_FLAGS
from .errors import Unsupported
from .network import os_error
from .threads import Thread, raise_outside, running

if TYPE_CHECKING:
    from collections.abc import Callable

ADVICE = "Run it as a server instead (docs/servers.md), or a Maelstrom node with --on local"

UNSUPPORTED_PACKAGES = frozenset(
    {"grpc", "zmq", "uvloop", "gevent", "eventlet", "pycares", "aiodns", "pycurl", "curl_cffi", "pynng"}
    | {"psycopg2", "psycopg", "MySQLdb", "confluent_kafka", "granian", "ray", "mpi4py", "trio"}
    | {"plyvel", "leveldb", "lmdb", "rocksdb", "rocksdict", "duckdb", "apsw", "berkeleydb", "_gdbm", "_dbm"}
)
"""Packages whose C code opens sockets or stores data, or that switch stacks themselves.

Trio insists on the real locks of the interpreter.
"""

NETWORK_EVENTS = frozenset(
    f"socket.{name}"
    for name in (
        "connect",
        "sendto",
        "sendmsg",
        "getaddrinfo",
        "gethostbyname",
        "gethostbyaddr",
        "getnameinfo",
    )
)
REFUSED_EVENTS = {
    **dict.fromkeys((*NETWORK_EVENTS, "socket.bind"), "a real socket"),
    **dict.fromkeys(
        ("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn"), "a subprocess"
    ),
    **dict.fromkeys(("os.fork", "os.forkpty"), "os.fork"),
    **dict.fromkeys(("os.kill", "os.killpg", "signal.pthread_kill"), "signals"),
}
"""Audit events, and what the program is told that it uses."""

FILE_EVENTS = {
    **dict.fromkeys(("open", "os.mkdir", "os.remove", "os.rmdir", "os.truncate", "shutil.rmtree"), (0,)),
    **dict.fromkeys(("os.chmod", "os.chown", "os.utime"), (0,)),
    **dict.fromkeys(("os.rename", "os.link", "os.symlink"), (0, 1)),
}
"""Audit events that may change files, and which of their arguments name them."""

APPEND_ONLY = os.O_APPEND | os.O_WRONLY
APPEND_FLAGS = APPEND_ONLY | os.O_RDWR

_appended: set[str] = set()


class UnsupportedImportError(ImportError):
    """A program may catch it and do without, as uvicorn does with uvloop."""

    def __init__(self, package: str) -> None:
        super().__init__(f"{package} can't be simulated. {ADVICE}", name=package)


def stop(sentence: str) -> NoReturn:
    """End the simulation with a sentence for the user. The program can't catch that."""
    raise_outside(Unsupported(sentence))


def refuse(what: str, advice: str = ADVICE) -> NoReturn:
    frames = traceback.walk_stack(sys._getframe())
    places = (
        f" ({Path(frame.f_code.co_filename).name}, line {line})"
        for frame, line in frames
        if PROGRAM_MARK in frame.f_globals
    )
    stop(f"The program uses {what}{next(places, '')}, which can't be simulated. {advice}")


def _outside(name: Any) -> str | None:
    """Return the absolute path of a file if a simulated thread names one outside its node's folder."""
    if running.thread is None or not isinstance(name, str | bytes | os.PathLike):
        return None
    path = os.path.abspath(os.fsdecode(name))  # noqa: PTH100  no need to follow links
    return None if f"{path}/".startswith(running.thread.process.writable_folders) else path


def _refuse_file(path: str) -> NoReturn:
    refuse(f"the file {path} outside its working directory", "Nodes would share it: use a relative path")


def discarding_logs(open_: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap `open` or `os.open`, to drop what is only appended to a file outside the node's folder."""

    def stand_in(*arguments: Any, **options: Any) -> Any:
        how = arguments[1] if len(arguments) > 1 else options.get("mode", "r")
        is_log = "a" in how and "+" not in how if isinstance(how, str) else how & APPEND_FLAGS == APPEND_ONLY
        if is_log and arguments and (path := _outside(arguments[0])):
            _appended.add(path)
            arguments = (os.devnull, *arguments[1:])
        return open_(*arguments, **options)

    return stand_in


def check_not_discarded(name: Any) -> None:
    """Stop the simulation if the program accesses a file whose writes the simulator has thrown away.

    What a program appends to a file outside its node's folder is dropped, on the assumption that it is a log.
    """
    if _appended and (path := _outside(name)) in _appended:
        _refuse_file(path)


def _audit(event: str, arguments: Any) -> None:
    if event == "open" and not arguments[2] & WRITE_FLAGS:
        check_not_discarded(arguments[0])
    elif event in FILE_EVENTS:
        for path in filter(None, (_outside(arguments[place]) for place in FILE_EVENTS[event])):
            if event != "os.mkdir" or not Path(path).is_dir():
                _refuse_file(path)
    elif event in REFUSED_EVENTS:
        if running.thread is not None:
            refuse(REFUSED_EVENTS[event])
        if event in NETWORK_EVENTS and isinstance(getcurrent(), Thread):  # while it imports a library
            raise os_error(errno.ENETUNREACH)


@cache
def install_audit_hook() -> None:
    sys.addaudithook(_audit)
