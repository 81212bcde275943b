"""The controller's end of the client process (`client_process.py`). Nothing here blocks but `close`."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from contextlib import suppress
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from ..agent.json_pipe import JsonPipe
from ..backends.base import ClientMessage

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from ..backends.base import ChangeMembers, Maintain
    from .launch import Deployment

LOG = "clients.log"


class Clients:
    """The sessions of a run. The process's log is in `folder`, and `emit` gets each operation's result."""

    def __init__(
        self, selector: selectors.BaseSelector, folder: Path, emit: Callable[[ClientMessage], None]
    ) -> None:
        self._selector = selector
        self._log = folder / LOG
        self._emit = emit
        self._process: subprocess.Popen[bytes] | None = None
        self._sessions: dict[str, JsonPipe] = {}

    def start(
        self,
        deployment: Deployment,
        served: Sequence[str],
        heard: Callable[[dict[str, Any]], None],
        ended: Callable[[], None],
    ) -> None:
        """Start the process in this thread's network namespace. `heard` gets the non-session messages."""
        self._log.parent.mkdir(parents=True, exist_ok=True)
        (its_input, write), (read, its_output) = os.pipe(), os.pipe()
        self._opener, listener = socket.socketpair(type=socket.SOCK_SEQPACKET)
        self._opener.setblocking(False)
        with listener, self._log.open("ab") as log:
            self._process = subprocess.Popen(  # noqa: S603  this Python, and a module of ours
                [sys.executable, "-P", "-u", "-m", f"{__package__}.client_process"],
                stdin=its_input,
                stdout=its_output,
                stderr=log,
                pass_fds=[listener.fileno()],
                env={
                    name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")
                },
                start_new_session=True,
            )
            first = {"deployment": asdict(deployment), "served": served, "sessions": listener.fileno()}
        os.close(its_input)
        os.close(its_output)
        self._pipe = JsonPipe(self._selector, read, write, heard, ended)
        self._pipe.write({**first, "path": sys.path})

    def form(self) -> None:
        """Notify the process that all ports are open."""
        self._pipe.write({"form": True})

    def administer(self, ticket: int, action: Maintain | ChangeMembers) -> None:
        """Begin an action. `heard` gets {"done": ...} when it is complete."""
        self._pipe.write({"ticket": ticket, "action": type(action).__name__, **asdict(action)})

    def send(self, client: str, node: str, operation: Mapping[str, Any]) -> None:
        """Pass an operation to a session, which is opened if it is new."""
        if client not in self._sessions:
            ours, theirs = socket.socketpair()
            with theirs, suppress(OSError):  # the process is stuck or gone: the operation will time out
                socket.send_fds(self._opener, [node.encode()], [theirs.fileno()])
            self._sessions[client] = JsonPipe(
                self._selector,
                os.dup(ours.fileno()),
                ours.detach(),
                lambda reply: self._emit(ClientMessage(client, node, reply)),
                lambda: None,
            )
        self._sessions[client].write(dict(operation))

    def retire(self, client: str) -> None:
        """Have a session closed as soon as its call returns."""
        if client in self._sessions:
            self._sessions.pop(client).close()

    def last_words(self) -> str:
        """Return the end of the log."""
        return "\n".join(self._log.read_text(encoding="utf-8", errors="replace").splitlines()[-5:])

    def close(self) -> None:
        """Kill the process and whatever it started. Idempotent."""
        if self._process is None:
            return
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self._process = None
        self._opener.close()
        for each in (self._pipe, *self._sessions.values()):
            each.close()
        if not self._log.stat().st_size:
            self._log.unlink()
