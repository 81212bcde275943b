"""One incarnation of a server: sets its folder up, starts it, and reports when it is up.

    python3 -I -S agent.pyz launch

The launcher speaks a node's control protocol on standard input and output (`supervisor.py`). It adopts
orphans, so every process of the server stays among its descendants, where faults find it. It exits with the
server's status, and it kills the server when the agent is gone.

It also answers probes, as UDP packets between the addresses of the nodes.

If its configuration has `only`, it runs just that command, as the server's user and in its surroundings, and
reports {"executed": {code, status, output}}. So it does for {"execute": {id, command, timeout}}, which runs
a command in its container.
"""

from __future__ import annotations

import os
import re
import resource
import selectors
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, NoReturn

from splitbrain.systems.shortening import beginning_of, end_of_file

from .. import process_tree
from ..bootstrap import MARK
from ..clock.static_clocks import Tracer
from ..event_loop import CHILD_POLL_INTERVAL_NS, Loop, changed_children
from ..json_pipe import JsonPipe
from .account import Account
from .backtrace import allow_core_dumps, forbid_core_dumps
from .container import Container, Created
from .events import variables
from .listening import listeners_at, may_be_ours
from .output import for_terminal
from .prepared import PreparedFolder
from .sandbox import in_sandbox

if TYPE_CHECKING:
    from collections.abc import Callable

PORT_POLL_SECONDS = 0.02
"""Seconds between looks at the port of a starting server."""
FORWARDED_POLL_SECONDS = 2.0
"""Seconds between attempts to connect to a port on which nothing is seen to listen."""
STRANGER_LOOKS = 25
"""So often in a row a listener must be another program's. A server that forks may be missed once."""

RUNNING_SECONDS = 0.1
"""A server without a port is up once it has run for this long: a wrong command line fails sooner."""

COMMAND_TIMEOUT_SECONDS = 25.0
"""The time for the command of a fault. The nemesis gives up an action after 30 s."""
MAX_OUTPUT_BYTES = 2_000

VERSION_TIMEOUT_SECONDS = 5.0
MAX_VERSION_CHARACTERS = 200

STOP_SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM)


class Launcher:
    """Runs the set-up commands of a node and then its server, one after the other."""

    def __init__(self) -> None:
        self._loop = Loop(time.monotonic_ns)
        self._pipe = JsonPipe(self._loop.selector, os.dup(0), os.dup(1), self._order, lambda: self._exit(0))
        self._probes = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._callers: set[str] = set()
        """The addresses from which the run's token has come (`network/door.py`)."""
        self._config: dict[str, Any] = {}
        self._prepared: PreparedFolder | None = None
        """Set if this incarnation sets the node up."""
        self._commands: list[list[str]] = []
        self._child: subprocess.Popen[bytes] | Created | None = None
        self._container: Container | None = None
        self._tracer: Tracer | None = None
        self._is_terminating = self._is_up = False
        self._termination = ""
        self._awaited: dict[int, Callable[[int], None]] = {}
        """What to call with the exit code of each command that runs beside the server."""

    def run(self) -> NoReturn:
        """Serve until the server exits or the agent ends it."""
        process_tree.adopt_orphans()
        ending = dict.fromkeys(STOP_SIGNALS, partial(self._exit, -signal.SIGTERM))
        self._loop.catch({signal.SIGCHLD: lambda: None, **ending})
        while True:
            self._loop.turn(self._loop.clock() + 10 * CHILD_POLL_INTERVAL_NS)
            for pid, status in changed_children():
                ended = os.WIFEXITED(status) or os.WIFSIGNALED(status)
                if ended and self._child is not None and pid == self._child.pid:
                    self._child.returncode = os.waitstatus_to_exitcode(status)
                    self._exited(self._child.returncode)
                elif ended and pid in self._awaited:
                    self._awaited.pop(pid)(os.waitstatus_to_exitcode(status))

    def _order(self, message: dict[str, Any]) -> None:
        if "config" in message:
            self._config = message["config"]
            try:
                self._begin()
            except OSError as error:
                self._fail(str(error))
        elif "probe" in message:
            packet = f"{self._config['token']} {self._config['name']} {message['probe']['id']}"
            with suppress(OSError):
                self._probes.sendto(packet.encode(), tuple(self._config["peers"][message["probe"]["dest"]]))
        elif "execute" in message:
            order = message["execute"]
            self._execute(order["command"], order["timeout"], partial(self._executed, id=order["id"]))
        elif "terminate" in message:
            self._terminate()
        elif "stop" in message:
            self._exit(0)

    def _begin(self) -> None:
        config = self._config
        self._account = Account(config["user"], keeps_owner=config["keeps_owner"])
        if "only" in config:
            self._execute(config["only"], COMMAND_TIMEOUT_SECONDS, self._executed)
            return
        if config["port"] and self._port_is_open():
            # Clients would write to an unrelated, real database.
            self._fail_for_stranger()
        self._probes.bind((config["host"], config["ports"][1]))
        self._loop.selector.register(self._probes, selectors.EVENT_READ, self._probed)
        if config["has_finished"]:  # a job is run once
            self._up()
            return
        if config["set_up"]:
            for name, text in config["files"].items():
                self._account.write(Path(config["home"], name), text)
            self._prepared = PreparedFolder(config)
            self._commands += [] if self._prepared.restore() else config["prepare"]
        self._commands.append(config["command"])
        self._next()

    def _execute(self, command: list[str], timeout: float, ended: Callable[[dict[str, Any]], None]) -> None:
        """Run a command in the running container, or else as the server would be run."""
        config = self._config
        output = tempfile.TemporaryFile()  # noqa: SIM115  closed when the command ends

        def report(code: int | None, status: str) -> None:
            with output:
                text = end_of_file(output, MAX_OUTPUT_BYTES).strip()
                ended({"code": code, "status": status, "output": text})

        def exited(code: int) -> None:
            child.returncode = code
            # When PID 1 of a container ends, the kernel kills the others, and runc can't enter it any more.
            has_ended = code and self._child is not None and not process_tree.is_alive(self._child.pid)
            was_killed = code in (-signal.SIGKILL, 128 + signal.SIGKILL) or has_ended
            report(None if was_killed else code, _status(code))

        def overdue() -> None:
            if self._awaited.get(child.pid) is exited:
                self._awaited[child.pid] = lambda code: setattr(child, "returncode", code)
                with suppress(ProcessLookupError):
                    os.kill(child.pid, signal.SIGSTOP)  # or a shell would go on to its next command
                    process_tree.kill(child.pid)
                    os.kill(child.pid, signal.SIGKILL)
                report(None, f"a timeout of {timeout:g} s")

        if not command:
            report(0, "it runs")
            return
        try:
            if "users_folder" in config:
                environment = {**os.environ, **variables(config["events"]), MARK: config["environment"][MARK]}
                child = self._start(command, self._with_clock(environment), config["users_folder"], output)
            elif self._container is None:
                child = self._start(command, config["environment"], config["folder"], output)
            else:
                words = self._container.entering(command)
                child = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output)  # noqa: S603  the user's own command
        except (OSError, subprocess.SubprocessError) as error:
            report(None, f"the error {getattr(error, 'strerror', error)!r}")
            return
        self._awaited[child.pid] = exited
        self._loop.after(timeout, overdue)

    def _executed(self, outcome: dict[str, Any], **more: int) -> None:
        self._pipe.write({"executed": outcome | more})

    def _next(self) -> None:
        command = self._commands.pop(0)
        config = self._config
        is_server = not self._commands
        if is_server and self._prepared is not None:
            self._prepared.keep()
            self._pipe.write({"set_up": True})
        if is_server and config["ask_version"] and config["version_command"]:
            self._pipe.write({"version": self._version()})
        self._pipe.write({"running": shlex.join(command)})
        # Python buffers what it prints to anything but a terminal, and a kill would lose that.
        environment = {"PYTHONUNBUFFERED": "1"} | config["environment"]
        if nohup := config.get("nohup"):
            command, environment = for_terminal(command, environment, Path(nohup))
        if is_server and config["clock"]:
            environment = self._with_clock(environment)
            if "SPLITBRAIN_CLOCK_VDSO" in environment:
                self._tracer = Tracer(environment)
        try:
            self._child = self._start(command, environment, config["folder"], sys.stderr, is_server=is_server)
        except (OSError, subprocess.SubprocessError) as error:
            self._fail(f"{command[0]} can't be started: {getattr(error, 'strerror', None) or error}")
        if is_server:
            self._pipe.write({"server": self._child.pid})
            self._await_up(config["up_when"])

    def _await_up(self, up_when: str) -> None:
        if up_when == "listening":
            self._await_port(time.monotonic())
        elif up_when == "running":
            self._loop.after(RUNNING_SECONDS, self._up)
        elif up_when == "healthy":
            self._await_health(time.monotonic())

    def _with_clock(self, environment: dict[str, str]) -> dict[str, str]:
        """Add the variables that give a program the node's clock, if it has one of its own."""
        clock = self._config["clock"]
        if not clock:
            return environment
        preloaded = f"{clock['LD_PRELOAD']} {self._config['libdl']} {environment.get('LD_PRELOAD', '')}"
        return {**environment, **clock, "LD_PRELOAD": preloaded.strip()}

    def _start(
        self,
        command: list[str],
        environment: dict[str, str],
        folder: str,
        output: IO[Any],
        *,
        errors: IO[Any] | None = None,
        is_server: bool = False,
    ) -> subprocess.Popen[bytes] | Created:
        if "container" in self._config:
            self._container = self._container or Container(self._config)
            created = self._tracer.attach if self._tracer else lambda _pid: None
            return self._container.start(command, environment, output.fileno(), created)
        sandbox = self._config["sandbox"]
        return subprocess.Popen(  # noqa: S603  the adapter's own command
            in_sandbox(sandbox, command, environment, folder) if sandbox else command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors or output,
            cwd=folder,
            env={name: os.environ[name] for name in ("PATH", MARK) if name in os.environ}
            if sandbox
            else environment,
            preexec_fn=lambda: self._enter(is_server=is_server),  # noqa: PLW1509  this process has one thread
        )

    def _enter(self, *, is_server: bool) -> None:
        if self._tracer is not None:
            self._tracer.attach()
        if not is_server:
            forbid_core_dumps()
        elif not self._config["sandbox"]:  # a debugger of the host would not find an image's libraries
            allow_core_dumps()
        self._account.become()
        process_tree.die_with_parent()

    def _version(self) -> str:
        """Return the first line with a digit that the version command prints, or "" if it fails.

        Standard output is preferred, since a server may print warnings to standard error.
        """
        config = self._config
        command = config["version_command"]
        with (
            tempfile.TemporaryFile() as output,
            tempfile.TemporaryFile() as errors,
            suppress(OSError, subprocess.SubprocessError),
        ):
            child = self._start(command, config["environment"], config["home"], output, errors=errors)
            deadline = time.monotonic() + VERSION_TIMEOUT_SECONDS
            while process_tree.is_alive(child.pid) and time.monotonic() < deadline:
                time.sleep(0.005)
            process_tree.kill(os.getpid())  # and whatever it started
            child.returncode = os.waitpid(child.pid, 0)[1]
            for printed in (output, errors):
                printed.seek(0)
                found = re.search(r".*\d.*", printed.read(1 << 16).decode(errors="replace"))
                if found and not child.returncode:
                    return beginning_of(found[0].strip(), MAX_VERSION_CHARACTERS)
        return ""

    def _await_port(self, last_attempt: float, strangers: int = 0) -> None:
        """Wait until the server itself listens. Another program may take its port while it starts."""
        listeners = self._listeners()
        is_open = bool(listeners) and may_be_ours(listeners)
        # Only a connection shows a port that the firewall forwards, as to a container that the server starts.
        if not listeners and time.monotonic() > last_attempt + FORWARDED_POLL_SECONDS:
            is_open = self._port_is_open() and not self._listeners()
            last_attempt = time.monotonic()
        if is_open:
            self._up()
        elif strangers >= STRANGER_LOOKS:
            self._fail_for_stranger()
        else:
            strangers = strangers + 1 if listeners else 0
            self._loop.after(PORT_POLL_SECONDS, partial(self._await_port, last_attempt, strangers))

    def _listeners(self) -> set[int]:
        return listeners_at(self._config["address"], self._config["port"])

    def _fail_for_stranger(self) -> NoReturn:
        self._fail(f"another program already listens on {self._config['address']}:{self._config['port']}")

    def _await_health(self, started: float) -> None:
        """Schedule the container's next health check, with Docker's timing, until one passes.

        An earlier check could pass on a temporary server that only runs during set-up.
        """
        health = self._config["container"]["health"]

        def check() -> None:
            if not self._is_up:  # a job is up when it has finished
                self._execute(health["command"], health["timeout"], checked)

        def checked(outcome: dict[str, Any]) -> None:
            if outcome["code"] == 0:
                self._up()
            elif not self._is_up:
                self._pipe.write({"unhealthy": outcome["output"].rpartition("\n")[2] or outcome["status"]})
                self._await_health(started)

        if time.monotonic() - started < health["start_period"]:
            self._loop.after(health["start_interval"], check)
        else:
            self._loop.after(health["interval"], check)

    def _up(self) -> None:
        if self._is_up:
            return
        self._is_up = True
        if self._tracer is not None:
            self._tracer.detach()
            self._tracer = None  # later commands have none to attach to
        self._pipe.write({"ready": {"client": self._config["port"], "peer": self._config["ports"][1]}})

    def _terminate(self) -> None:
        """Send the server its stop signal, at most once.

        Its exit is then reported to the agent, and the launcher waits to be killed.
        """
        if self._child is None or self._child.returncode is not None:
            self._pipe.write({"terminated": self._termination or "exit status 0"})
            return
        if self._is_terminating:
            return
        self._is_terminating = True
        self._loop.after(self._config["stop_grace"], lambda: self._report_termination(None))
        server = (
            process_tree.descendants(self._child.pid)[:1] if self._config["sandbox"] else [self._child.pid]
        )
        for pid in server:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.Signals[self._config["stop_signal"]])

    def _report_termination(self, code: int | None) -> None:
        """Report the exit code of a server that was asked to stop, or with None that its time is up."""
        process_tree.kill(os.getpid())  # as when a container ends
        if not self._termination:
            late = f"not within {self._config['stop_grace']:g} s"
            self._termination = late if code is None else _status(code)
            self._pipe.write({"ended": code})
        self._pipe.write({"terminated": self._termination})

    def _port_is_open(self) -> bool:
        try:
            socket.create_connection((self._config["address"], self._config["port"]), 0.2).close()
        except OSError:
            return False
        return True

    def _probed(self, _mask: int) -> None:
        packet, (caller, _port) = self._probes.recvfrom(512)
        token, *words = packet.decode(errors="replace").split() or [""]
        if token != self._config["token"]:
            return
        if caller not in self._callers:
            self._callers.add(caller)
            self._pipe.write({"caller": caller})
        match words:
            case [source, number] if number.isdecimal():
                self._pipe.write({"probed": {"id": int(number), "src": source}})

    def _exited(self, code: int) -> None:
        if self._config["sandbox"] and code - 128 in signal.valid_signals():
            code = 128 - code  # bubblewrap reports a signal as a shell does
        if self._is_terminating:
            self._report_termination(code)
        elif code == 0 and self._commands:
            self._next()
        elif code == 0 and self._config["may_finish"]:
            self._pipe.write({"ended": code})
            self._up()  # and this process stays, to answer probes
        elif code > 0 and self._config["port"] and not self._is_up and not may_be_ours(self._listeners()):
            self._fail_for_stranger()
        else:
            self._exit(code)

    def _fail(self, why: str) -> NoReturn:
        self._pipe.write({"failed": why})
        self._exit(1)

    def _exit(self, code: int) -> NoReturn:
        """Kill what is left of the server, and end with its exit code or by its signal."""
        if -code in process_tree.CRASH_SIGNALS:  # a fault may kill this process while it cleans up
            self._pipe.write({"crashed": -code})
        process_tree.kill(os.getpid())
        for _ in changed_children():
            pass
        if code < 0:
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            with suppress(OSError):  # SIGKILL has no handler
                signal.signal(-code, signal.SIG_DFL)
            os.kill(os.getpid(), -code)
        os._exit(code)


def _status(code: int) -> str:
    return f"exit status {code}" if code >= 0 else f"signal {-code}"


def main() -> NoReturn:
    """Launch one incarnation of a server."""
    Launcher().run()
