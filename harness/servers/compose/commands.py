"""Finds the test commands in a project's images, and runs them and its health checks in the containers.

The layout and the prefixes are those that Antithesis documents for its test templates.

Executables in `/opt/antithesis/test/v1/TEMPLATE/` run in their container, unless `--load` is given. By
prefix, they run:

    first_             before any fault; one of them
    parallel_driver_   repeatedly, beside others
    serial_driver_     repeatedly, beside no other driver
    singleton_driver_  once, as the run's only driver
    anytime_           repeatedly, beside anything
    finally_           after faults, drivers and the last health checks have ended, unless a driver was killed
    eventually_        after those

A status other than 0 is a violation, COMMAND, even during a fault. Assertions are judged too, and each
service must be healthy at the end.

The seed picks one template, or `--setting template=NAME` does. A command is killed after nine tenths of
`--operation-timeout`, by default 120 s. Faults spare services that hold commands or announce the set-up,
unless aimed: `kill@client`.

The run begins when all health checks pass. If an entry point or command mentions Antithesis's
`setup_complete`, it also waits for that event; `--setting setup_complete=yes` or `no` decides instead.

Unlike Antithesis, splitbrain gives neither determinism nor branching: a replay repeats the faults, not the
interleaving, and all final commands run in turn on one state.
"""

from __future__ import annotations

import itertools
import os
import shlex
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND
from splitbrain.systems.shortening import end_of

from ...agent.servers.events import SETUP_COMPLETE
from ...agent.servers.sandbox import Sandbox
from ...backends.events import ClientMessage
from ...backends.parts import Clients
from ...errors import UndecidedError, UsageError
from ..clients import check_none_exited, refuse_for_servers
from .cache import image_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

    from ...backends.base import Action
    from ...backends.process_cluster import ProcessCluster
    from .launches import Service

TEMPLATES = PurePosixPath("/opt/antithesis/test/v1")
KINDS = ("first", "parallel_driver", "serial_driver", "singleton_driver", "anytime", "eventually", "finally")
STARTER_MARK = b"# splitbrain starter:"
"""Marks a placeholder test command from `splitbrain init`. It begins the line to replace."""
MAX_STARTER_BYTES = 4096
MAX_PROGRAM_BYTES = 256 << 20


def kind_of(command: str) -> str | None:
    """Return the kind of a test command, or None if the file is none, such as a helper."""
    return next((kind for kind in KINDS if command.rpartition("/")[2].startswith(f"{kind}_")), None)


def find_commands(service: Service) -> Iterator[str]:
    """Yield the test commands of a service as TEMPLATE/NAME, from its image and its bind mounts.

    Raises:
        UsageError: one can't be executed.
    """
    for template in _listing(service, TEMPLATES):
        for name in filter(kind_of, _listing(service, TEMPLATES / template)):
            if not (file := _on_host(service, TEMPLATES / template / name)).is_dir():
                if not os.access(file, os.X_OK):
                    raise UsageError(f"{service.name}: the test command {name} is not executable.")
                yield f"{template}/{name}"


def is_starter(service: Service, command: str) -> bool:
    """Return whether a test command is still the placeholder that `splitbrain init` generated."""
    with _on_host(service, TEMPLATES / command).open("rb") as file:
        return STARTER_MARK in file.read(MAX_STARTER_BYTES)


def announces_setup(service: Service) -> bool:
    """Return whether a file that a service starts with mentions the event that set-up is complete."""
    keys, image = service.keys, service.image
    words = [
        word
        for given in (
            keys.get("entrypoint") or image.get("Entrypoint"),
            keys.get("command") or image.get("Cmd"),
        )
        for word in given or ()
    ]
    texts = [word.encode() for word in words]
    for word in words:
        with suppress(OSError, ValueError):
            file = _on_host(
                service, PurePosixPath("/", keys.get("working_dir") or image.get("WorkingDir") or "", word)
            )
            if file.is_file() and file.stat().st_size < MAX_PROGRAM_BYTES:
                texts.append(file.read_bytes())
    return any(b"antithesis_setup" in text or b"setup_complete(" in text for text in texts)


def _binds(service: Service) -> dict[PurePosixPath, Path]:
    mounts = service.keys.get("volumes", ())
    return {
        PurePosixPath(mount["target"]): Path(mount["source"]) for mount in mounts if mount["type"] == "bind"
    }


def _on_host(service: Service, path: PurePosixPath) -> Path:
    binds = _binds(service)
    for target in (path, *path.parents):
        if target in binds:
            return binds[target] / path.relative_to(target)
    return Sandbox(str(image_of(service.keys["image"]).folder / "rootfs"), {}).on_host(str(path))


def _listing(service: Service, folder: PurePosixPath) -> list[str]:
    mounted = [target.relative_to(folder).parts[0] for target in _binds(service) if folder in target.parents]
    return sorted({*mounted, *(path.name for path in _on_host(service, folder).glob("*"))})


class CommandClients(Clients):
    """Performs each operation as a command in the container that its value names.

    `first` is the node and the command to run before any fault, if there is one. Its operation, the first of
    the history, then reports what it did. `timeout` is in seconds.
    """

    def __init__(self, first: tuple[str, str] | None, timeout: float, *, awaits_setup: bool) -> None:
        self._first = first
        self._timeout = timeout
        self._awaits_setup = awaits_setup
        self._first_result: list[Any] | None = None
        self._setup_deadline: int | None = None
        self._tickets = itertools.count()
        self._running: dict[str, Callable[[list[Any]], None]] = {}
        self._cut_short = ""
        """The name of a driver command that did not run to its end, or "" if there was none."""

    def open(self, cluster: ProcessCluster) -> None:
        self._cluster = cluster

    def form(self, roles: Collection[str], *, are_all_up: bool) -> Collection[str]:  # noqa: ARG002  all roles tell
        """Hold the run back until set-up is complete, and the first command has ended."""
        cluster = self._cluster
        check_none_exited(cluster)
        if len(roles) < len({launch["role"] for launch in cluster.launches.values()}):
            return roles
        if self._awaits_setup:
            self._check_setup_deadline()
            return ()
        if not self._is_prepared():
            return ()
        return roles

    def _is_prepared(self) -> bool:
        """Run what has to come before any fault, and return whether it has ended."""
        if self._first is None or self._first_result is not None:
            return True
        if not self._running:
            node, command = self._first
            self._execute(
                node, [str(TEMPLATES / command)], lambda result: setattr(self, "_first_result", result)
            )
        return False

    def _check_setup_deadline(self) -> None:
        cluster = self._cluster
        self._setup_deadline = self._setup_deadline or cluster.clock() + round(cluster.startup * SECOND)
        if cluster.clock() > self._setup_deadline:
            raise UndecidedError(
                f"No service said within {cluster.startup:g} s that set-up is complete, so nothing was "
                "tested. Raise --setting startup, or use --setting setup_complete=no."
            )

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:  # noqa: ARG002  the operation names its node
        f = body["f"]
        command = body["key"]
        node = body["value"]

        def ended(result: list[Any]) -> None:
            if result[0] == "info" and str(kind_of(command or "")).endswith("driver"):
                self._cut_short = command
            self._cluster.events.append(ClientMessage(client, node, {"result": result}))

        if f == "first" and self._first_result is not None:
            ended(self._first_result)
        elif f == "finally" and self._cut_short:  # it may assume that each driver has recorded what it did
            ended(["info", None, f"it was not run, because {self._cut_short} did not run to its end", {}])
        elif command is not None:
            self._execute(node, [str(TEMPLATES / command)], ended)
        else:
            self._check_health(node, ended)

    def _check_health(self, node: str, ended: Callable[[list[Any]], None]) -> None:
        def checked(result: list[Any]) -> None:
            if result[0] == "info":  # a check changes nothing, so one that doesn't end has simply failed
                result[0] = "fail"
            ended(result)

        health = self._cluster.launches[node]["container"]["health"]
        # Whether a container was meant to finish is judged by its exit.
        if health is None or self._cluster.records[node].has_finished:
            self._execute(node, [], checked)
        else:
            self._execute(node, health["command"], checked, health["timeout"])

    def _execute(
        self, node: str, command: list[str], ended: Callable[[list[Any]], None], timeout: float = float("inf")
    ) -> None:
        ticket = f"{next(self._tickets)} {shlex.join(command)}"  # the nemesis's own tickets are numbers
        self._running[ticket] = ended
        order = {
            "action": "Execute",
            "node": node,
            "command": command,
            "timeout": min(timeout, self._timeout),
        }
        placement = self._cluster.placement
        if agent := placement.agents.get(placement.homes[node]):
            agent.write({"do": {"ticket": ticket, **order}})

    def heard(self, kind: str, what: Mapping[str, Any]) -> bool:
        if kind == "noted" and what["kind"] == SETUP_COMPLETE:
            self._awaits_setup = False
        if kind != "done" or what["ticket"] not in self._running:
            return False
        code, status, output = (what["outcome"][name] for name in ("code", "status", "output"))
        # Without a code it was killed with its container, or for its timeout. That is no fault of its own.
        outcome = "info" if code is None else "fail" if code else "ok"
        error = None if outcome == "ok" else f"{status}\n{output}".strip()
        self._running.pop(what["ticket"])([outcome, end_of(output.rpartition("\n")[2], 200), error, {}])
        return True

    def perform(self, ticket: int, action: Action) -> bool:
        return refuse_for_servers(self._cluster, ticket, action)

    def retire(self, client: str) -> None:
        """Do nothing: the agent ends each command in time."""

    def close(self) -> None:
        """Do nothing: commands end with their containers."""
