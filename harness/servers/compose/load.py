"""`--load` and `--check`: the user's own commands, which reach a project through its published ports.

They run on one more node, which has a network namespace but no container. Its server is `ports.py`. Since
it is a node, its messages can be swept, and its assertions are collected like those of any service.

They get only the TCP ports that are published with a fixed number. What is required of them:

    before any fault  The load passes twice in a row, and connects to a published port. It may fail while
                      services start. Otherwise the exit code is 64.
    during a fault    Nothing. The load is repeated, one run at a time, and may fail.
    after each fault  The load passes again. The next fault waits for that. Otherwise the violation is LIVE.
    at the end        Every service passes its health check. Otherwise the violation is UNHEALTHY.
    then              `--check` passes. It runs once, 2 s after the last load (`--setting settle=SECONDS`).
                      Otherwise the violation is COMMAND.

The project has 30 s to recover (`--setting startup=SECONDS`), or longer if a health check allows more or the
load is slow. A run of the load is killed after three times its slowest pass plus 10 s.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.events import ClientMessage
from ...errors import UsageError
from ..roles import ServerRole
from . import ports
from .commands import CommandClients

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ..adapter import ServerNode

FOLDER = "x-load-folder"
"""The key under which a resolved project has the folder that the commands run in."""
WARM_UP_PASSES = 2
"""The second pass shows that the load can run on what the first has left behind."""
WARM_UP_PAUSE = SECOND // 2
HANG_FACTOR, HANG_SECONDS = 3, 10.0
"""A load hangs once it has taken this many times as long as its slowest pass, and these seconds more."""
NOT_STARTED = ("exit status 126", "exit status 127")
"""How a shell says that a command can't be executed, or doesn't exist."""


def load_node(services: Collection[str]) -> str:
    """Return the name of the node that runs the commands, which is also its role."""
    name = "load"
    while name in services:
        name = f"test-{name}"
    return name


def load_role(project: Mapping[str, Any], startup: float) -> ServerRole:
    """Return the role of the extra node that runs the commands of `--load` and `--check`.

    `startup` is the start-up time of the slowest service, for which the load may have to wait.
    """
    if not published_ports(project):
        raise UsageError(
            "--load reaches a project through its published TCP ports, and this one has none; add "
            'something like `ports: ["8000:80"]` to a service.'
        )
    return ServerRole(
        startup=startup,
        tolerates=(),
        keeps_data=False,
        launch=lambda _node: {"users_folder": project[FOLDER]},
    )


def published_ports(project: Mapping[str, Any]) -> dict[int, tuple[str, int]]:
    """Return the service and its port for each TCP port with a fixed number. Of a range, the first counts."""
    found = {}
    for name, service in project["services"].items():
        for entry in service.get("ports", ()):
            published = int(str(entry.get("published") or 0).partition("-")[0])
            if published and entry.get("protocol", "tcp") == "tcp":
                found[published] = (name, int(entry["target"]))
    return found


def forwarder_command(project: Mapping[str, Any], node: ServerNode) -> list[str]:
    """Return the command that offers the published ports on a node."""
    entries = [
        (published, [other.address for other in node.cluster if other.role == service], port)
        for published, (service, port) in published_ports(project).items()
    ]
    return [sys.executable, "-I", "-S", ports.__file__, str(node.home), json.dumps(entries)]


class LoadClients(CommandClients):
    """Runs the user's shell commands `load` and `check` on `node`.

    Before the run begins, it verifies that the load passes without faults.
    """

    def __init__(self, node: str, load: str, check: str, timeout: float, *, awaits_setup: bool) -> None:
        super().__init__(None, timeout, awaits_setup=awaits_setup)
        self._node = node
        self._load = load
        self._check = check
        self._passes = 0
        self._slowest = 0.0
        self._failure = ""
        """How the latest run of the load failed, if it did."""
        self._warm_up_deadline: int | None = None
        self._next_warm_up = 0

    def _is_prepared(self) -> bool:
        """Run the `--load` command before any fault, and return whether it has passed twice by now.

        Raises `UsageError` if it never passes, or fails after it has passed.
        """
        if self._running:
            return False
        launch = self._cluster.launches[self._node]
        now = self._cluster.clock()
        if self._warm_up_deadline is None:
            self._warm_up_deadline = now + round(launch["startup"] * SECOND)
        if self._failure and self._passes:
            raise self._unfit(f"it passed once, and failed when it was repeated, with {self._failure}")
        # A service without a health check may still be starting, so early failures don't count.
        if self._failure and (now > self._warm_up_deadline or self._failure.startswith(NOT_STARTED)):
            raise self._unfit(f"it never passed. Its last run ended with {self._failure}")
        if self._passes >= WARM_UP_PASSES:
            self._check_use()
            return True
        if self._passes or now >= self._next_warm_up:
            self._next_warm_up = now + WARM_UP_PAUSE
            self._run_load(lambda _result: None)
        return False

    def _check_use(self) -> None:
        if not Path(self._cluster.launches[self._node]["home"], ports.USED).exists():
            raise self._unfit("it passed without connecting to any of the project's `ports:`.")

    def _unfit(self, why: str) -> UsageError:
        return UsageError(
            f"`{self._load}` can't be used as --load. That command has to use the project and pass twice "
            f"before any fault, but {why}"
        )

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        def reply(result: list[Any]) -> None:
            self._cluster.events.append(ClientMessage(client, self._node, {"result": result}))

        def checked(result: list[Any]) -> None:
            if str(result[2]).startswith(NOT_STARTED):
                result[0] = "info"  # a mistyped command says nothing about the project
            reply(result)

        if body["f"] == "load":
            self._run_load(reply)
        elif body["f"] != "check":
            super().send(client, dest, body)
        elif self._failure:
            reply(["info", None, "it was not run, because the load still failed", {}])
        else:
            self._execute(self._node, ["/bin/sh", "-c", self._check], checked)

    def _time_limit(self) -> float:
        if self._passes < WARM_UP_PASSES:
            return self._timeout
        return min(self._timeout, round(HANG_FACTOR * self._slowest + HANG_SECONDS))

    def _run_load(self, reply: Callable[[list[Any]], None]) -> None:
        began = self._cluster.clock()

        def ended(result: list[Any]) -> None:
            outcome, _, error, _ = result
            self._failure = error or ""
            if outcome == "ok":
                self._passed((self._cluster.clock() - began) / SECOND)
            reply(result)

        self._execute(self._node, ["/bin/sh", "-c", self._load], ended, self._time_limit())

    def _passed(self, seconds: float) -> None:
        self._passes += 1
        self._slowest = max(self._slowest, seconds)
        if self._passes >= WARM_UP_PASSES:
            # The judge's patience with this node has to cover a run that a fault left hanging, and the next.
            record = self._cluster.records[self._node]
            record.startup = max(record.startup, 2.0 * self._time_limit())
