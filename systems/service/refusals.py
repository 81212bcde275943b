"""Stops a simulated program before it reaches the real network or starts a real process."""

from __future__ import annotations

import errno
import sys
import traceback
from functools import cache
from pathlib import Path
from typing import Any, NoReturn

from greenlet import getcurrent

from ..crash import PROGRAM_MARK
from .errors import Unsupported
from .network import os_error
from .threads import Thread, call_outside, running

ADVICE = "Run it as a server instead (docs/servers.md), or a Maelstrom node with --on local"

UNSUPPORTED_PACKAGES = frozenset(
    {"grpc", "zmq", "uvloop", "gevent", "eventlet", "pycares", "aiodns", "pycurl", "curl_cffi", "pynng"}
    | {"psycopg2", "psycopg", "MySQLdb", "confluent_kafka", "granian", "ray", "mpi4py"}
)
"""Packages whose C code opens sockets, or that switch stacks themselves."""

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


class UnsupportedImportError(ImportError):
    """A program may catch it and do without, as uvicorn does with uvloop."""

    def __init__(self, package: str) -> None:
        super().__init__(f"{package} can't be simulated. {ADVICE}", name=package)


def stop(sentence: str) -> NoReturn:
    """End the simulation with a sentence for the user. The program can't catch that."""

    def fail() -> NoReturn:
        raise Unsupported(sentence)

    call_outside(fail)
    fail()


def refuse(what: str) -> NoReturn:
    frames = traceback.walk_stack(sys._getframe())
    places = (
        f" ({Path(frame.f_code.co_filename).name}, line {line})"
        for frame, line in frames
        if PROGRAM_MARK in frame.f_globals
    )
    stop(f"The program uses {what}{next(places, '')}, which can't be simulated. {ADVICE}")


def _audit(event: str, _arguments: Any) -> None:
    if event in REFUSED_EVENTS:
        if running.thread is not None:
            refuse(REFUSED_EVENTS[event])
        if event in NETWORK_EVENTS and isinstance(getcurrent(), Thread):  # while it imports a library
            raise os_error(errno.ENETUNREACH)


@cache
def install_audit_hook() -> None:
    sys.addaudithook(_audit)
