"""The controller's connection to one host: login, upload of the agent, and the agent's status messages."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...agent import bootstrap, time_limits
from ...agent.json_pipe import JsonPipe
from ...agent.time_limits import stretched
from .failures import HostFailure, no_response, same_host
from .inventory import PORTS

if TYPE_CHECKING:
    from .logins import Logins
    from .transport import Transport


FIND_PYTHON = (
    "for python in python3 python3.14 python3.13 python3.12 python3.11; do "
    'found=$("$python" -I -S -c "import sys; sys.version_info < (3, 11) or print(sys.executable)" '
    '2>/dev/null); test -n "$found" && exec "$found" -I -S -c "$0" "$1"; done; '
    """echo "{\\"unfit\\": {\\"step\\": \\"python\\", \\"why\\": \\"$(python3 -V 2>&1)\\"}}" """
)
"""A shell script that runs the code in `$0`, given `$1`, with the first Python that is new enough.

A candidate may be a slow wrapper script that searches for the real Python, so each is started only once.
"""

LOADER = (
    "import signal, sys; signal.alarm(int(sys.argv[1])); "  # exit if the connection breaks unnoticed
    "exec(eval(open(0, 'rb', 0, closefd=False).readline()))"
)
"""Runs the text in the first line of standard input, read byte by byte, so that the rest stays there."""


@dataclass(frozen=True)
class Host:
    """A host that is ready for login.

    `address` is for nodes and clients, `ports` is the inclusive range on which nodes may listen, and `folder`
    holds the agent's files (None lets the agent choose).
    """

    name: str
    transport: Transport
    address: str
    ports: tuple[int, int] = PORTS
    folder: str | None = None
    jump: str = ""
    """The jump host, if any. It accepts a limited number of concurrent logins."""
    is_remote: bool = False
    """Whether the user named it. The other hosts are made of this machine."""


class HostIdentities:
    """The hosts that have answered so far. Used to detect one host under two names."""

    def __init__(self) -> None:
        self._names: dict[tuple[str, str], str] = {}

    def meet(self, host: Host, identity: tuple[str, str]) -> HostFailure | None:
        """Record a host's identity (`splitbrain.agent.host`); return a failure if it is a duplicate.

        One machine may serve as several hosts if each has its own address and folder.
        """
        machine, folder = identity
        for mark in (host.address, folder):
            other = self._names.setdefault((machine, mark), host.name)
            if other != host.name:
                return same_host(other)
        return None


LAST = frozenset({"reserved", "cleaned", "examined"})
"""The messages that complete an agent's startup."""

ADVICE = {
    "python": "Install Python 3.11 or later on the host; it need not be the default python3.",
    "folder": "Fix that, or choose another folder with folder=PATH.",
    "ports": "Choose another range with ports=FIRST-LAST.",
}
"""Advice for errors that the agent reports."""


class Remote:
    """A host and its agent, for one run."""

    def __init__(self, host: Host, logins: Logins) -> None:
        """Log in and start the agent. Raises OSError if that can't even be tried."""
        self.host = host
        self.ended = False
        self.failure: HostFailure | None = None
        self.step = "login"
        """The pending step: the login, the `upload`, the `ports`, or none."""
        name, self._logins, self._since = host.name.rpartition("/")[2], logins, logins.clock()
        self._log = logins.folder / f"{name}.log"
        timeout = round(stretched(bootstrap.INPUT_TIMEOUT_SECONDS))
        with self._log.open("ab") as errors:
            read, write = host.transport.run(["/bin/sh", "-c", FIND_PYTHON, LOADER, str(timeout)], errors)
        self.pipe = JsonPipe(logins.selector, read, write, self._receive, self._end)
        self._order = {
            "run": f"{logins.run}-{name}",
            "mode": logins.mode,
            "digest": logins.digest,
            "size": len(logins.archive),
            "folder": host.folder,
            "timeout": timeout,
            "environment": {time_limits.VARIABLE: str(time_limits.setup_factor())},
        }
        self._bootstrap(sudo=logins.wants_sudo and host.is_remote)

    def _bootstrap(self, **more: object) -> None:
        text = Path(bootstrap.__file__).read_text(encoding="utf-8") + "\nmain()\n"
        self.pipe.send(repr(text).encode() + b"\n")
        self.pipe.write({**self._order, **more})

    def _receive(self, message: dict[str, Any]) -> None:
        if "again" in message:
            self._bootstrap(login=message["again"])
        elif "booted" in message:
            self._reached("upload")
            if not message["booted"]["have"]:
                self.pipe.send(self._logins.archive)
            if self._logins.first is not None:
                self.pipe.write(self._logins.first(self.host))
        elif "unfit" in message:
            unfit = message["unfit"]
            self.failure = HostFailure(
                unfit["step"], unfit["why"], ADVICE[unfit["step"]], unfit.get("full", False)
            )
        elif "garbage" not in message:  # garbage is output of a login script
            if "host" in message:
                self._reached("ports")
            elif LAST.intersection(message):
                self._reached("")
            self._logins.heard(self.host.name, message)

    def _reached(self, step: str) -> None:
        self.step = step
        self._since = self._logins.clock()

    def look(self) -> None:
        """Fail the host if its current step has timed out."""
        waited, patience = self._logins.clock() - self._since, stretched(self._logins.patience)
        if self.step and self.failure is None and waited > patience * SECOND:
            self.failure = no_response(self.step, patience)

    def _end(self) -> None:
        self.ended = True
        if self.step and self.failure is None:
            self.failure = self.host.transport.failure(
                self._log.read_text(encoding="utf-8", errors="replace")
            )
        self._logins.ended(self.host.name)

    def close(self) -> None:
        """Close the connection. Idempotent."""
        self.pipe.close()
        self.host.transport.close()

    def last_words(self) -> str:
        """Return the end of the agent's standard error."""
        lines = self._log.read_text(encoding="utf-8", errors="replace").splitlines()
        return "\n".join([line for line in lines if not line.startswith("debug1:")][-5:])
