"""Evaluates an adapter on the controller: hosts get commands and files as plain data, never the adapter."""

from __future__ import annotations

import glob
import os
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from splitbrain.systems.shortening import beginning_of

from ..errors import UsageError
from ..plugins.allowed_code import CODE, run_with_copy
from ..plugins.source_files import line_of, source_of
from ..support.server_settings import (
    ACCEPT,
    AT,
    DISK_SETTINGS,
    SKIP_IDLE,
    TRUE_TIME,
    is_build_setting,
    is_running_system_setting,
)
from .adapter import ServerNode, Servers
from .builds import describe_builds, plain_container, signal_name
from .endpoints import Endpoint
from .node_path import NodePath
from .roles import command_faults, roles_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ..agent.launch import Launch

RESTART: Mapping[object, Any] = {False: "no", True: "always", "on-failure": "on-failure"}

WEB_PORTS = {"http": 80, "https": 443}

PREPARED = "SPLITBRAIN_PREPARED"
"""The variable by which a sweep gives its runs a folder for prepared databases."""
TIMEOUT_SHARE = 0.9
"""A client library gets this share of the operation timeout, so that its own error is what is recorded."""


@dataclass(frozen=True)
class Deployment:
    """The information about a run that an adapter gets, as plain data.

    `reference` locates the adapter's class. `nodes` has each node's name, role, address, and folder on its
    host.
    """

    reference: str
    workload: str
    settings: Mapping[str, Any]
    timeout: float
    nodes: Sequence[tuple[str, str, str, str]] = ()
    model: str = ""
    may_reconnect: bool = True
    """Whether a client may go on with a new connection, since its old one can have held nothing."""
    data_name: str = ""
    """The name of our data on a running system."""
    clients_per_node: int = 1
    operations: int = 0
    """About how many operations the run sends."""
    seed: int = 0

    def adapter(self, system: type[Servers]) -> Servers:
        """Return an instance that knows the run's workload and settings."""
        with blaming(system, "__init__"):
            adapter = system()
        settings = {
            name: value
            for name, value in self.settings.items()
            if not (is_build_setting(name) or is_running_system_setting(name))
            and name not in (*DISK_SETTINGS, SKIP_IDLE, TRUE_TIME)
        }
        vars(adapter).update(settings=settings, workload=self.workload, timeout=self.timeout)
        if self.data_name:
            adapter.guest_prefix = f"{self.data_name}_"
        if ACCEPT in self.settings:
            adapter.guest_accepts = tuple(str(self.settings[ACCEPT]).split(","))
        return adapter

    def cluster(self, system: type[Servers], *, first_incarnation: bool = True) -> list[ServerNode]:
        """Return the nodes as the adapter sees them."""
        cluster: list[ServerNode] = []
        numbers: Counter[str] = Counter()
        roles = roles_of(system)
        urls = str(self.settings.get(AT, "")).split()
        for name, role, address, place in self.nodes:
            numbers[role] += 1
            port = roles[role].port or 0
            folder = NodePath(place) / "data"
            home = NodePath(place) / "home"
            node = ServerNode(
                name, role, numbers[role], address, port, folder, home, first_incarnation, cluster
            )
            if urls:
                endpoint = Endpoint.parse(urls.pop(0))
                node = replace(
                    node, endpoint=endpoint, port=endpoint.port or WEB_PORTS.get(endpoint.scheme) or port
                )
            cluster.append(node)
        return cluster


def describe(system: type[Servers], deployment: Deployment) -> dict[str, Launch]:
    """Return the launch of each node.

    Raises:
        UsageError: a method of the adapter raised, or returned an invalid value.
    """
    adapter = deployment.adapter(system)
    incarnations = zip(
        deployment.cluster(system), deployment.cluster(system, first_incarnation=False), strict=True
    )
    launches = {}
    for node, restarted in incarnations:
        first, *upgrades = describe_builds(system, deployment.settings, node.role)
        launches[node.name] = _launch(adapter, node, restarted, first)
        for build in upgrades:
            upgraded = _launch(
                adapter, replace(node, upgraded=True), replace(restarted, upgraded=True), build
            )
            if build or upgraded["build"] != launches[node.name]["build"]:  # not every service is upgraded
                launches[node.name]["upgraded"] = upgraded
    return launches


def _launch(adapter: Servers, node: ServerNode, restarted: ServerNode, build: dict[str, Any]) -> Launch:
    system = type(adapter)
    with blaming(system, "start"):
        start = _command(adapter.start(node))
        restart = _command(adapter.start(restarted))
    with blaming(system, "prepare"):
        prepare = [_command(words) for words in adapter.prepare(node)]
    with blaming(system, "files"):
        files = {_inside(node, name): _text(text) for name, text in adapter.files(node).items()}
    with blaming(system, "environment"):
        environment = {name: str(value) for name, value in adapter.environment(node).items()}
    with blaming(system, "version_command"):
        words = adapter.version_command(node)
        version_command = None if words is None else _command(words) if words else []
    role = roles_of(system)[node.role]
    launch: Launch = {
        "name": node.name,
        "role": node.role,
        "protocol": "own",
        "startup": role.startup or system.startup,
        "after": role.waits_for,
        "restart": RESTART[role.restart],
        "start": start,
        "restart_command": restart,
        "prepare": prepare,
        "prepared": os.environ.get(PREPARED, ""),
        "files": files,
        "environment": environment,
        "version_command": version_command,
        "address": node.address,
        "port": node.port,
        "up_when": "finished" if role.once else "listening" if node.port else "running",
        "may_finish": role.once,
        "folder": str(node.folder),
        "home": str(node.home),
        "events": str(node.home / "events.jsonl"),
        "stop_signal": role.stop_signal or signal_name(build.get("config", {}).get("StopSignal") or "TERM"),
        "stop_grace": role.stop_grace,
        "user": role.user,
        "build": build,
        "packages": dict(system.packages),
        "path": [_beside_adapter(system, pattern) for pattern in system.path],
        "faults": _fault_commands(adapter, node),
    }
    if role.user and (run := run_with_copy(Path(source_of(system)).absolute())):
        launch["stored_code"] = str(run / CODE)
    if build.get("keeps_owners"):
        launch["container"] = plain_container(node)
    launch.update(role.launch(node))  # type: ignore[typeddict-item]  # our own, see `ServerRole.launch`
    return launch


def _fault_commands(adapter: Servers, node: ServerNode) -> dict[str, dict[str, list[str]]]:
    commands: dict[str, dict[str, list[str]]] = {}
    for name, fault in command_faults(type(adapter)).items():
        for step, method in (("begin", fault.begin), ("end", fault.end)):
            if method is not None and fault.role in ("", node.role):
                with blaming(type(adapter), method):
                    commands.setdefault(name, {})[step] = _command(getattr(adapter, method)(node))
    return commands


def _command(words: object) -> list[str]:
    if not isinstance(words, list | tuple) or not words:
        raise TypeError(f"a command must be a list such as ['etcd', '--name', node.name], not {words!r}")
    for word in words:
        if word is None or isinstance(word, list | tuple | dict) or "\0" in str(word):
            raise TypeError(f"{word!r} can't be an argument of a command")
    return [str(word) for word in words]


def _inside(node: ServerNode, name: str) -> str:
    path = PurePosixPath(node.home / name)
    if ".." in path.parts or not any(
        PurePosixPath(place) in path.parents for place in (node.home, node.folder)
    ):
        raise ValueError(f"the file {name} is outside node.home and node.folder")
    return str(path)


def _text(text: object) -> str:
    if not isinstance(text, str):
        raise TypeError(f"the content of a file must be a string, not {text!r}")
    return str(text)


@contextmanager
def blaming(system: type[Servers], method: str) -> Iterator[None]:
    """Turn an exception in an adapter's method into a `UsageError` with its file and line."""
    try:
        yield
    except UsageError:
        raise
    except (Exception, SystemExit) as error:
        raise UsageError(blame(system, method, error)) from error


def blame(system: type[Servers], method: str, error: BaseException) -> str:
    """Say which method of an adapter has raised an exception, and where."""
    place = place_in_adapter(system, method, error)
    return f"{system.__name__}.{method} ({place}) failed: {error_text(error).removesuffix('.')}."


def place_in_adapter(system: type[Servers], method: str, error: BaseException) -> str:
    """Say where in an adapter an exception came from: the line that raised, or else that of the method."""
    code = getattr(getattr(system, method, None), "__code__", None)
    if code is None or code.co_filename == source_of(Servers):
        source = source_of(system)
        line = line_of(source_of(system), error)
    else:
        source = code.co_filename
        line = line_of(code.co_filename, error) or code.co_firstlineno
    return f"{source}, line {line}" if line else source


def error_text(error: BaseException, scrub: Callable[[object], str] = str) -> str:
    """Name an exception on one line of limited length. `scrub` takes passwords out before the cut."""
    message = beginning_of(" ".join(scrub(error).split()), 300)
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def _beside_adapter(system: type[Servers], pattern: str) -> str:
    """Return an entry of an adapter's `path` as an absolute pattern. A relative one begins at the adapter."""
    if pattern.startswith(("/", "$")):
        return pattern
    if pattern.startswith("~"):
        return str(Path(pattern).expanduser())
    return os.path.normpath(Path(glob.escape(str(Path(source_of(system)).absolute().parent)), pattern))
