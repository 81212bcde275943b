"""The system of a compose project, alone or with an adapter that says how to talk to it.

Finding a system must not build or pull anything, since a stored run is judged anywhere. So a class only names
its files at first. `with_services` gives it its roles once the project is resolved.
"""

from __future__ import annotations

import math
import os
import re
import shlex
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar

from ...errors import UsageError, meant
from ...plugins.allowed_code import admit_build
from ...plugins.registry import Plugin
from ...plugins.source_files import source_of
from ...support.server_settings import CHECK, COMPOSE, LOAD, UPGRADE_TO, WITHOUT, only_for_projects
from ..adapter import ServerNode, Servers
from ..launch import TIMEOUT_SHARE
from ..roles import ServerRole, clients_roles, compose_files
from .commands import CommandClients, announces_setup, find_commands, is_starter, kind_of
from .launches import Service
from .load import FOLDER, LoadClients, forwarder_command, load_node, load_role
from .project import kept_project, resolve_project

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from ..launch import Deployment

COMMAND_TIMEOUT_SECONDS = 120.0
LOAD_TIMEOUT_SECONDS = 600.0
MIN_HEALTH_TIMEOUT_SECONDS = 5.0
CAN_TAKE_LONG = (
    "operations-overlapped",
    "served-during-faults",
    "served-after-faults",
    "served-while-healthy",
)
"""Sanity checks that don't apply to test commands: one may run for minutes, and alone."""


class Project(Servers):
    """A project without an adapter. Its load is `--load`, its test commands, or else its health checks."""

    nodes = ServerRole()
    workloads = ("test-commands", "health")
    checked_properties = ()
    settings: ClassVar[Mapping[str, Any]] = {
        "template": "",
        "setup_complete": "auto",
        "startup": 30,
        "settle": 2,
    }
    defaults: ClassVar[Mapping[str, Any]] = {"rate": 10.0, "concurrency": 4}
    services: ClassVar[Mapping[str, Service]] = {}

    @classmethod
    def for_run(cls, workload: type, settings: Mapping[str, Any]) -> type[System]:
        """Return the system without the sanity checks that don't apply to its load."""
        del settings
        skipped: tuple[str, ...] = CAN_TAKE_LONG[:1]
        if getattr(workload, "name", "") in ("test-commands", "load"):
            skipped = CAN_TAKE_LONG
        return type(
            cls.__name__,
            (cls,),
            {"__module__": __name__, "name": cls.name, "summary": cls.summary, "skipped_gates": skipped},
        )

    @classmethod
    def served_by(cls, members: Sequence[Member]) -> tuple[str, ...]:
        """Return all nodes: each operation names its own."""
        return tuple(member.name for member in members)

    @classmethod
    def splitbrain_clients(cls, options: Mapping[str, Any], deployment: Deployment) -> CommandClients:
        """Return the clients of a run with these options of its workload."""
        first = [
            (node, command) for node, command in options.get("commands", ()) if kind_of(command) == "first"
        ]
        awaits = {"yes": True, "no": False}.get(deployment.settings["setup_complete"])
        awaits = any(map(announces_setup, cls.services.values())) if awaits is None else awaits
        if deployment.workload == "load":
            load = deployment.settings[LOAD]
            check = deployment.settings.get(CHECK, "")
            return LoadClients(load_node(cls.services), load, check, deployment.timeout, awaits_setup=awaits)
        return CommandClients(next(iter(first), None), deployment.timeout, awaits_setup=awaits)


def find_project(name: str) -> Plugin:
    """Return the system that one or more compose files name, with commas between."""
    files = tuple(os.path.abspath(Path(file).expanduser()) for file in name.split(","))  # noqa: PTH100  as Compose does
    first = Path(files[0])
    stem = first.parent.name if re.fullmatch(r"(docker-)?compose", first.stem) else first.stem
    attributes = {"__module__": __name__, "compose": files, "summary": f"the services of {first.name}"}
    attributes["name"] = re.sub(r"[^\w.-]+", "-", stem).lstrip(".-") or "compose"
    system = type(Project.__name__, (Project,), attributes)
    return Plugin(str(attributes["name"]), ",".join(files), first, system)


def pin_project(system: type[Servers], settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return a run's settings with the ID of its compose project added.

    The project is read, and its images are built or pulled, unless the settings already name a cached one.

    Raises:
        UsageError: the project can't be run, or the user has not allowed to build it or to run its load.
    """
    extensions = {}
    if LOAD in settings or CHECK in settings:
        _admit_commands(system, settings)
        extensions[FOLDER] = str(Path.cwd())
    kept = kept_project(settings.get(COMPOSE))
    if kept is not None and kept.keys() >= extensions.keys():
        return dict(settings)
    files = compose_files(system)
    adapter = None if issubclass(system, Project) else Path(source_of(system))
    for file in files:
        admit_build(str(file), named_by=adapter, needs_fetching=True)
    without = str(settings.get(WITHOUT, "")).replace(",", " ").split()
    return {**settings, COMPOSE: resolve_project(files, settings.get(UPGRADE_TO), without, extensions)}


def _admit_commands(system: type[Servers], settings: Mapping[str, Any]) -> None:
    """Raise `UsageError` unless the user typed `--load` and `--check`, or allows those of a stored run."""
    if LOAD not in settings:
        raise UsageError("--check looks at what a load has left behind, so it needs --load.")
    if not issubclass(system, Project):
        raise only_for_projects(LOAD, f"the adapter {system.name}")
    commands = [settings[name] for name in (LOAD, CHECK) if name in settings]
    if not all(isinstance(command, str) and command.strip() for command in commands):
        # An unset variable in a CI script must not pass for a check.
        raise UsageError("--load and --check each take a shell command, which can't be empty.")
    file = str(compose_files(system)[0])
    try:
        admit_build(file, named_by=None, needs_fetching=True)
    except UsageError:
        raise UsageError(
            f"This would execute {' and '.join(map(repr, commands))} on this machine, outside any container; "
            f"if you trust that add --allow {shlex.quote(file)}"
        ) from None


def with_services(
    system: type[Servers], settings: Mapping[str, Any], roles: Sequence[str] = ()
) -> type[Servers]:
    """Return a subclass of `system` with a role for each service of the compose project in the settings.

    If that project is not cached on this machine, the system can't be run, and only serves to judge a stored
    run. Its roles are then taken from `roles`, which has the role of each node of that run.
    """
    project = kept_project(settings.get(COMPOSE))
    is_alone = issubclass(system, Project)
    attributes: dict[str, Any] = {
        "__module__": system.__module__,
        "name": system.name,
        "summary": system.summary,
    }
    if LOAD in settings:
        attributes["workloads"] = ("load",)
    if project is None:
        attributes["nodes"] = {role: ServerRole(count) for role, count in Counter(roles).items()}
        attributes["services"] = {}
        return type(system.__name__, (system,), attributes)
    services = {name: Service(project, name) for name in project["services"]}
    holders = [name for name, service in services.items() if any(find_commands(service))]
    # What holds test commands or announces the set-up is part of the test, and not of the system.
    spared = {*holders, *(name for name, service in services.items() if holders and announces_setup(service))}
    ports = {} if is_alone else _ports(system, services)
    startup = float(settings.get("startup", 0) if is_alone else system.startup)

    def start(_self: Servers, node: ServerNode) -> list[str]:
        if node.role not in services:
            return forwarder_command(project, node)
        if words := services[node.role].command(node):
            return words
        raise UsageError(f"{node.role} has no `command`, and its image has none either.")

    def environment(self: Servers, node: ServerNode) -> dict[str, object]:
        if node.role not in services:
            return {}
        given = services[node.role].keys.get("environment", {})
        stated = {name: value for name, value in given.items() if value is not None}
        return {"ANTITHESIS_OUTPUT_DIR": node.home, **stated, **system.environment(self, node)}

    attributes |= {
        "start": start,
        "environment": environment,
        "version_command": lambda *_: (),
        "services": services,
    }
    attributes |= {} if is_alone else {"port": ports, "clients_use": tuple(ports)}
    attributes["nodes"] = {
        name: service.role(
            port=ports.get(name),
            startup=startup,
            tolerates=() if name in spared and len(spared) < len(services) else None,
        )
        for name, service in services.items()
    }
    if LOAD in settings:
        slowest = max(role.startup for role in attributes["nodes"].values())
        attributes["nodes"][load_node(services)] = load_role(project, slowest)
    elif is_alone and not holders:
        attributes["workloads"] = ("health",)
        # Services without load may never talk, so a partition would prove nothing.
        attributes["tolerates"] = tuple(name for name in Project.tolerates if name != "partition")
    return type(system.__name__, (system,), attributes)


def _ports(system: type[Servers], services: Mapping[str, Service]) -> dict[str, int]:
    """Return the port of each service that an adapter's clients use."""
    port: Any = getattr(system, "port", None)
    names = list(clients_roles(system) if system.clients_use else port if isinstance(port, Mapping) else ())
    names = names or [
        name for name, service in services.items() if len(services) == 1 or port in service.ports()
    ]
    if not names or port is None:
        raise UsageError(
            f"{system.name} needs `port`, and in `clients_use` one of the services {', '.join(services)}."
        )
    for name in set(names).difference(services):
        raise UsageError(
            f"{system.name}: there is no service {name!r}{meant(name, services)}; there are "
            f"{', '.join(services)}."
        )
    return {name: port.get(name) if isinstance(port, Mapping) else port for name in names}  # type: ignore[misc]  # checked with the roles


def load_options(
    system: type[Project], workload: str, members: Sequence[Any], settings: Mapping[str, Any], seed: int
) -> dict[str, Any]:
    """Return the defaults of a run of a project without an adapter: what to run in which node, and how long.

    Raises:
        UsageError: a setting is wrong, or the test commands are incomplete.
    """
    if settings["setup_complete"] not in ("auto", "yes", "no"):
        raise UsageError(
            f"The setting setup_complete takes auto, yes or no, not {settings['setup_complete']!r}."
        )
    roles: Any = system.nodes
    containers = [member for member in members if member.role in system.services]
    options = {
        "nodes": [member.name for member in containers if not roles[member.role].once],
        "patience": max(role.startup for role in roles.values()),
    }
    timeout = MIN_HEALTH_TIMEOUT_SECONDS
    if workload == "load":
        timeout = LOAD_TIMEOUT_SECONDS
        options |= {
            "node": load_node(system.services),
            "check": CHECK in settings,
            "settle": settings["settle"],
        }
    elif workload == "test-commands":
        timeout = COMMAND_TIMEOUT_SECONDS
        options["commands"] = _chosen_commands(system, containers, settings, seed)
    for service in system.services.values():
        if health := service.health():
            timeout = max(timeout, float(math.ceil(health["timeout"] / TIMEOUT_SHARE)))
    return {"workload_options": options, "operation_timeout": timeout}


def _chosen_commands(
    system: type[Project], members: Sequence[Any], settings: Mapping[str, Any], seed: int
) -> list[list[str]]:
    """Return the test commands of one template as [node, command], with at most one `first_` command."""
    found = [
        (member.name, command)
        for member in members
        for command in find_commands(system.services[member.role])
    ]
    templates = sorted({command.partition("/")[0] for _, command in found})
    random = Random(f"{seed}/template")
    template = settings["template"] or random.choice(templates)
    if template not in templates:
        raise UsageError(
            f"There is no test template {template!r}{meant(template, templates)}; there are "
            f"{', '.join(templates)}."
        )
    commands = [entry for entry in found if entry[1].startswith(f"{template}/")]
    if not any(kind_of(command) not in ("first", "eventually", "finally") for _, command in commands):
        raise UsageError(
            f"The test template {template} needs a driver or an anytime_ command: its first_, eventually_ "
            "and finally_ commands don't run during the faults."
        )
    roles = {member.name: member.role for member in members}
    for node, command in commands:
        if is_starter(system.services[roles[node]], command):
            raise UsageError(
                f"The test command {command} is still the starter, which tests nothing; replace its marked "
                "line, or use --load."
            )
    firsts = [entry for entry in commands if kind_of(entry[1]) == "first"]
    chosen = [
        *random.sample(firsts, min(1, len(firsts))),
        *(entry for entry in commands if entry not in firsts),
    ]
    return [list(entry) for entry in chosen]
