"""Servers that a TOML file describes: `splitbrain run ./etcd.toml`. See docs/reference/formats.md."""

from __future__ import annotations

import hashlib
import re
import sys
from dataclasses import fields
from types import ModuleType
from typing import TYPE_CHECKING, Any, ClassVar

from ...errors import UsageError
from .. import ServerNode, ServerRole, Servers, fault, hook, maintenance
from .calls import DescribedSession, UnclearAnswerError
from .form import MAINTENANCE, OPERATIONS, CallTable, Command, Process, RoleTable, Server, read_description
from .templates import DATA, arguments, fill

if TYPE_CHECKING:
    from collections.abc import Callable, Collection
    from pathlib import Path

    from splitbrain.systems.topology import Up

WORKLOADS = {
    "register": ("read", "write", "cas"),
    "read-write": ("read", "write"),
    "set": ("add", "final-read"),
    "queue": ("enqueue", "dequeue"),
}
"""The workloads that a server's TOML file can support, each with the operations that it must define."""
ATTRIBUTES = (
    *("port", "name", "summary", "nodes", "settings", "defaults", "packages", "path", "user"),
    *("image", "upgrade_to", "clients_use", "compose", "one_leader_per_term", "ship"),
    *("workloads", "takes", "tolerates", "max_staleness", "recovery", "startup", "variations"),
    *("checked_properties", "other_sizes", "forbidden_in_logs"),
)
"""Fields of the file that are class attributes of `Servers` under the same name."""


class Described(Servers):
    """Starts nodes and connects to them as the file says. `load_module` adds the operations."""

    server: ClassVar[Server]
    calls: ClassVar[dict[str, CallTable]]
    here: ClassVar[Path]

    def start(self, node: ServerNode) -> list[str]:
        return self._command(self._process(node).start or [], node)

    def prepare(self, node: ServerNode) -> list[list[str]]:
        """Return the commands that set a node up."""
        return [self._command(words, node) for words in self._process(node).prepare]

    def files(self, node: ServerNode) -> dict[str, str]:
        return self._table(self.server.files | self._process(node).files, node)

    def environment(self, node: ServerNode) -> dict[str, str]:
        return self._table(self.server.environment | self._process(node).environment, node)

    def _process(self, node: ServerNode) -> Process:
        return self.server.roles.get(node.role, self.server)

    def connect(self, node: ServerNode, timeout: float) -> DescribedSession:
        """Return a session; it connects with its first request."""
        return DescribedSession(self._variables(node), timeout, node.endpoint)

    def client_words(self, node: ServerNode) -> list[str]:
        """Return the arguments and input of the operations that are commands, without keys and values."""
        given = (*DATA, "prefix", *OPERATIONS["add-node"].arguments)
        variables = {**self._variables(node), **dict.fromkeys(given, "")}
        calls = (*self.calls.values(), *self.server.maintenance.values())
        commands = [[*arguments(each.run), each.stdin] for each in calls if each.run]
        return [fill(word, variables) for words in commands for word in words]

    def _command(self, command: str | list[str], node: ServerNode) -> list[str]:
        return [fill(word, self._with_members(node)) for word in arguments(command)]

    def _table(self, table: dict[str, str], node: ServerNode) -> dict[str, str]:
        variables = self._with_members(node)
        return {fill(name, variables): fill(template, variables) for name, template in table.items()}

    def _with_members(self, node: ServerNode) -> dict[str, Any]:
        variables = self._variables(node)
        for role in ("", *self.server.roles):
            nodes = [member for member in node.cluster if member.role == (role or node.role)]
            members = ",".join(fill(self.server.member, self._variables(member, node)) for member in nodes)
            variables[f"members.{role}".rstrip(".")] = members
            others = (member for member in nodes if member.name != node.name)
            peers = ",".join(fill(self.server.member, self._variables(member, node)) for member in others)
            variables[f"peers.{role}".rstrip(".")] = peers
        return variables

    def _variables(self, node: ServerNode, seen_from: ServerNode | None = None) -> dict[str, Any]:
        return {
            **{
                name: str(getattr(node, name))
                for name in ("name", "number", "address", "port", "folder", "home")
            },
            **{f"settings.{name}": value for name, value in self.settings.items()},
            "index": str(node.number - 1),
            "first": (seen_from or node).cluster[0].address,
            **{f"first.{member.role}": member.address for member in node.cluster if member.number == 1},
            "here": str(self.here),
            "user": node.endpoint.user if node.endpoint else "",
            "password": node.endpoint.password if node.endpoint else "",
        }


def load_module(path: Path) -> ModuleType:
    """Return a module whose class `Servers` is what the file describes.

    The module's file is the TOML file, so a run keeps a copy of it as it does of Python code.

    Raises:
        UsageError: the file can't be read, or has a mistake.
    """
    server, calls = read_description(path)
    possible = tuple(name for name, needs in WORKLOADS.items() if all(each in calls for each in needs))
    if not possible:
        raise UsageError(
            f"{path} does not define all operations of any workload; add the tables [read] and [write], "
            "[add] and [final-read], or [enqueue] and [dequeue]."
        )
    module = ModuleType(f"splitbrain_toml_{hashlib.sha256(bytes(path)).hexdigest()[:12]}")
    module.__file__ = str(path)
    sys.modules[module.__name__] = module
    methods: dict[str, Any] = {name.replace("-", "_"): _method(name, call) for name, call in calls.items()}
    if "dequeue" in methods:
        methods["final_dequeue"] = methods["dequeue"]
    if "restarted" in methods:
        hook("restarted")(methods["restarted"])
    for name, task in server.maintenance.items():
        method = _method_name(path, "maintenance", name, methods)
        methods[method] = maintenance(on=task.on, role=task.role)(_method(name, task))
    for name, declared in server.faults.items():
        method = _method_name(path, "faults", name, methods)
        methods[method] = fault(role=declared.role, stopped=declared.stopped, damages=declared.damages)(
            _commanding(method, declared.run)
        )
        if declared.undo is not None:
            methods[f"undo {method}"] = methods[method].undo(_commanding(method, declared.undo))
    attributes = {
        "__module__": module.__name__,
        "name": re.sub(r"\W+", "-", path.stem).strip("-") or "server",
        "summary": f"the servers of {path.name}",
        "workloads": possible,
        **{name: getattr(server, name) for name in ATTRIBUTES if getattr(server, name) is not None},
        **({"nodes": {name: _role(role) for name, role in server.roles.items()}} if server.roles else {}),
        "build_command": server.build,
        "server": server,
        "calls": calls,
        "here": path.parent,
        **methods,
    }
    if server.serves or any(role.serves for role in server.roles.values()):
        attributes["serves"] = staticmethod(_serving(server))
    if server.start is None and not server.roles and server.compose is None:
        attributes |= {"start": _needs_a_start(path), "port": server.port or 80}
    vars(module)["Servers"] = type("Servers", (Described,), attributes)
    return module


def _serving(server: Server) -> Callable[[Up], bool]:
    """Return the `serves` function for a TOML file's servers, which says which nodes must be up.

    By default all nodes of each role must be.
    """
    usual = server.serves or "all"
    needs = {name: role.serves or usual for name, role in server.roles.items()}

    def serves(up: Up) -> bool:
        if not needs:
            return bool(getattr(up.members, usual))
        # By `__getattr__`, since a role may be called `members` or `names`.
        return all(getattr(up.__getattr__(role), needed) for role, needed in needs.items())

    return serves


def _needs_a_start(path: Path) -> Callable[..., Any]:
    def start(_self: Described, _node: ServerNode) -> Any:
        raise UsageError(f"{path} needs `start`. To test a server that is already running, add --at URL.")

    return start


def _role(role: RoleTable) -> ServerRole:
    given = {field.name: getattr(role, field.name, None) for field in fields(ServerRole)} | {
        "count": role.nodes
    }
    return ServerRole(**{name: value for name, value in given.items() if value is not None})  # type: ignore[arg-type]  # equal names


def _method_name(path: Path, table: str, name: str, taken: Collection[str]) -> str:
    method = name.replace("-", "_")
    if (
        not re.fullmatch(r"[a-z][a-z0-9-]*", name)
        or (name in OPERATIONS and name != "delete")  # which became an operation later
        or method in (*dir(Described), *taken)
    ):
        raise UsageError(f"{path}: [{table}.{name}] needs another name, such as flush-log.")
    return method


def _commanding(name: str, command: Command) -> Callable[..., Any]:
    def words(self: Described, node: ServerNode) -> list[str]:
        return self._command(command, node)

    words.__name__ = name
    return words


def _method(name: str, call: CallTable) -> Callable[..., Any]:
    def perform(self: Described, db: DescribedSession, *data: Any) -> Any:
        names = OPERATIONS.get(name, MAINTENANCE).arguments
        if name == "remove-guest":
            data = (self.guest_prefix,)
        if name in ("remove-node", "add-node"):
            data = tuple(getattr(data[0], each.removeprefix("node.")) for each in names)
        try:
            return db.perform(call, **dict(zip(names, data, strict=True)))
        except UnclearAnswerError:
            if name == "leads":
                return None
            raise

    return perform
