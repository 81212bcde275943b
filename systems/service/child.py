"""A service on real processes: a child of the node, with real threads, sockets, clocks and files.

The child is in the node's process group, so what kills or pauses the node hits it too. It gets operations
and returns answers as JSON lines on two pipes. As in simulation, localhost means the node's own address.
Unlike in simulation, `request` runs in the child of the node that is asked.
"""

from __future__ import annotations

import os
import socket
import sys
import threading
import traceback
import zlib
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, NoReturn

from ..crash import describe_crash
from ..external import ExternalError
from ..json_text import encode, parse
from ..node import Request
from ..runtime.config import Config, ConfigError
from .requests import is_async, note_sending

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ..contract import Body, Json
    from .driver import ProgramNode

LOCAL_NAMES = ("", "0.0.0.0", "127.0.0.1", "localhost")  # noqa: S104  it is replaced by one address

LOAD_FAILURE = "load failure"
"""Sent by the child process in place of a request, to say that the program can't be imported.

That is a mistake of configuration, and not a crash of the program.
"""


class ProgramEndedError(ExternalError):
    """The child ended by itself."""


def real_hosts(config: Config) -> dict[str, str]:
    """Return each node's IP address. On one machine, each gets a loopback address of its own."""
    names = [each.name for each in config.members]
    peers = {name: host for name, (host, _) in config.peers.items()}
    if all(host.startswith("127.") for host in peers.values()):
        run = zlib.crc32(config.token.encode())  # so that runs side by side don't meet
        return {name: f"127.{1 + run % 250}.{run >> 8 & 255}.{at}" for at, name in enumerate(names, 1)}
    with socket.socket(type=socket.SOCK_DGRAM) as route:
        route.connect(next(iter(config.peers.values())))  # sends nothing
        return {name: peers.get(name) or route.getsockname()[0] for name in names}


class Child:
    """The node's side. `answers` is the descriptor that is readable when `take_answers` has something."""

    def __init__(self, service: ProgramNode, folder: Path) -> None:
        their_requests, requests = os.pipe()
        self.answers, their_answers = os.pipe()
        self._pid = os.fork()
        if not self._pid:
            _run(service, folder, their_requests, their_answers)
        os.close(their_requests)
        os.close(their_answers)
        self._unfinished = b""
        self._outgoing: SimpleQueue[bytes] = SimpleQueue()
        # A thread writes, so that neither side can block the other.
        threading.Thread(target=self._feed, args=(requests,), daemon=True).start()

    def ask(self, request: Request, operation: dict[str, Json]) -> None:
        self._outgoing.put(encode([request, operation]).encode() + b"\n")

    def _feed(self, descriptor: int) -> None:
        with os.fdopen(descriptor, "wb") as pipe:
            while True:
                pipe.write(self._outgoing.get())
                pipe.flush()

    def take_answers(self) -> Iterator[tuple[Request, Body]]:
        """Yield the answers that have come.

        Raises:
            ProgramEndedError: the program crashed or exited.
            ConfigError: it can't be imported.
        """
        data = os.read(self.answers, 1 << 16)
        if not data:
            status = os.waitstatus_to_exitcode(os.waitpid(self._pid, 0)[1])
            raise ProgramEndedError(f"the program ended with the status {status}")
        *lines, self._unfinished = (self._unfinished + data).split(b"\n")
        for line in lines:
            request, answer = parse(line.decode())
            if request is None:
                raise ProgramEndedError(answer)
            if request == LOAD_FAILURE:
                raise ConfigError(f"{answer}.")
            yield Request(*request), answer


def _run(service: ProgramNode, folder: Path, requests: int, answers: int) -> NoReturn:
    """Run the child: the program in the main thread, and operations beside it."""
    lock = threading.Lock()
    handler = service.operation_handler()

    def tell(request: Json, answer: Json) -> None:
        with lock, os.fdopen(answers, "wb", closefd=False) as pipe:
            pipe.write(encode([request, answer]).encode() + b"\n")

    def start_thread(function: Callable[[], object]) -> None:
        threading.Thread(target=function, daemon=True).start()

    def listen() -> None:
        with os.fdopen(requests, "rb") as pipe:
            for line in pipe:
                request, operation = parse(line.decode())
                service.operation_runner.start(handler, operation, partial(tell, request), start_thread)
        os._exit(0)  # the node is gone

    try:
        _close_inherited(requests, answers)
        os.dup2(os.pipe()[0], 0)  # the node's own input has its orders; this one stays silent
        os.chdir(folder)
        sys.path[:0] = map(str, service.source_folders())
        _redirect_localhost(service)
        _observe_sends()
        if service.has_remote_clients() and is_async(handler):
            start_thread(service.operation_runner.run_loop)
            service.operation_runner.wait_for_loop()
        start_thread(listen)
        service.run_main()
        threading.Event().wait()
    except (ImportError, SyntaxError) as error:
        tell(LOAD_FAILURE, service.explain_load_failure(error))
    except BaseException as error:  # noqa: BLE001  the node reports it
        if not isinstance(error, SystemExit):
            traceback.print_exc()
        tell(None, describe_crash(error))
    finally:
        os._exit(1)


def _close_inherited(*kept: int) -> None:
    """Close the node's descriptors, so that their other ends notice when the node ends."""
    for number in range(3, max(kept) + 1):
        if number not in kept:
            os.closerange(number, number + 1)


def _observe_sends() -> None:
    def observing(original: Any) -> Any:
        def call(*arguments: Any) -> Any:
            note_sending()
            return original(*arguments)

        return call

    for name in ("send", "sendall", "sendmsg", "sendto", "sendfile"):
        setattr(socket.socket, name, observing(getattr(socket.socket, name)))


def _redirect_localhost(service: ProgramNode) -> None:
    def redirecting(name: str) -> Any:
        original = getattr(socket.socket, name)

        def call(self: socket.socket, *arguments: Any) -> Any:
            *rest, address = arguments
            if self.family == socket.AF_INET and address[0] in LOCAL_NAMES:
                owner = service.name if name == "bind" else service.owner_of(address[1])
                address = service.hosts[owner], address[1]
            return original(self, *rest, address)

        return call

    for name in ("bind", "connect", "connect_ex", "sendto"):
        setattr(socket.socket, name, redirecting(name))
