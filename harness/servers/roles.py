"""What may differ between the roles of an adapter: `ServerRole`, and the methods that `@hook` marks.

Neither adds a name to `Servers`, since an existing adapter may use any name for something of its own. A
`ServerRole` stands in `nodes` in place of a number, and a marked method may be called anything.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol, TypeVar, get_args, overload

from ..plugins.source_files import is_ours, source_of

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .adapter import ServerNode, Servers

    CommandMethod = Callable[[Any, ServerNode], Sequence[object]]

Method = TypeVar("Method", bound="Callable[..., Any]")
Event = Literal["connect", "form", "ready", "leads", "restarted"]


@dataclass(frozen=True)
class ServerRole:
    """A kind of node, and how many there are. An option that you leave out is taken from the adapter."""

    count: int = 1
    _: KW_ONLY
    port: int | None = None
    """The TCP port on which the role's nodes listen. Without a port, a node is up when its process runs.

    Only the role that clients use inherits the adapter's `port`.
    """
    after: str | tuple[str, ...] | Mapping[str, Literal["started", "ready"]] = ()
    """The roles that have to be ready, or only started, before this one starts."""
    restart: bool | Literal["on-failure"] = False
    """Whether a node that exits by itself is started again, and the exit counted. Otherwise it is a crash."""
    once: bool = False
    """Whether a node is a job, such as a migration, that is ready when it has exited with status 0."""
    user: str | None = None
    image: str | None = None
    startup: float | None = None
    tolerates: tuple[str, ...] | None = None
    stop_signal: str | None = None
    """The signal that asks a node to stop. By default it is that of the node's image, or else SIGTERM."""
    stop_grace: float = 10.0
    """Seconds between `stop_signal` and SIGKILL. The default is that of `docker stop`."""
    # The rest is for the sources of roles that are part of splitbrain.
    address: str | None = None
    """A fixed address for the node, if the role has only one."""
    keeps_data: bool = True
    """Whether the role's nodes have files that disk faults can hit."""
    launch: Callable[[ServerNode], Mapping[str, Any]] = field(default=lambda _node: {}, repr=False)
    """Returns further fields of a node's `Launch`."""

    @property
    def waits_for(self) -> dict[str, Literal["started", "ready"]]:
        """`after` as a mapping from each awaited role to the state that it has to reach."""
        if isinstance(self.after, Mapping):
            return dict(self.after)
        return dict.fromkeys([self.after] if isinstance(self.after, str) else self.after, "ready")


def declared_roles(nodes: Any) -> dict[str, Any]:
    """Return the value of an adapter's `nodes` for each role: a number, a `ServerRole`, or a mistake."""
    return dict(nodes) if isinstance(nodes, Mapping) else {"server": nodes}


def clients_roles(system: type[Servers]) -> tuple[str, ...]:
    """Return the roles that clients connect to."""
    named = system.clients_use or next(iter(system.roles))
    return (named,) if isinstance(named, str) else tuple(named)


def clients_role(system: type[Servers]) -> str:
    """Return the first of the roles that clients connect to."""
    return clients_roles(system)[0]


def compose_files(system: type) -> list[Path]:
    """Return the compose files that a system's services come from, if any.

    An adapter that starts its servers itself may use the name `compose` for anything.
    """
    named = getattr(system, "compose", None)
    owners = [base for base in system.__mro__ if "start" in vars(base) and "services" not in vars(base)]
    if not isinstance(named, str | list | tuple) or not owners or not all(map(is_ours, owners)):
        return []
    beside = Path(source_of(system)).parent
    return [beside / str(file) for file in ([named] if isinstance(named, str) else named)]


def roles_of(system: type[Servers]) -> dict[str, ServerRole]:
    """Return an adapter's roles, completed from its attributes. `image` stays the role's own."""
    roles = {}
    for name, declared in declared_roles(system.nodes).items():
        role = declared if isinstance(declared, ServerRole) else ServerRole(declared)
        port = getattr(system, "port", None)
        if isinstance(port, Mapping):
            port = port.get(name)
        elif role is declared and name not in clients_roles(system):
            port = None
        usual: dict[str, Any] = {"port": port, "user": system.user, "startup": system.startup}
        usual["tolerates"] = () if role.once else system.tolerates
        roles[name] = replace(
            role, **{key: value for key, value in usual.items() if getattr(role, key) is None}
        )
    return roles


def hook(event: Event, /, *, role: str = "") -> Callable[[Method], Method]:
    """Mark a method as the `connect`, `form`, `ready` or `leads` of one role, such as the workers.

        @hook("ready", role="worker")
        def worker_is_ready(self, node):
            return Path(node.folder, "started").exists()

    A worker has no port to connect to, so this method gets the node. For a role with a port it gets a
    connection.

    A method marked with `@hook("restarted")` gets a connection after each restart of a node, for example to
    unseal a vault. It is repeated until it succeeds.
    """
    if event not in get_args(Event):
        raise ValueError(f"@hook takes one of {', '.join(map(repr, get_args(Event)))}, not {event!r}")

    def mark(method: Method) -> Method:
        vars(method).setdefault("splitbrain_hooks", []).append((event, role))
        return method

    return mark


def marked(system: type, mark: str) -> dict[str, Any]:
    """Return what a decorator has left on the methods of a class, by the name of the method."""
    found = {name: getattr(getattr(system, name, None), "__dict__", {}) for name in dir(system)}
    return {name: marks[mark] for name, marks in found.items() if mark in marks}


def hooks_of(system: type[Servers]) -> dict[tuple[str, str], str]:
    """Return the name of the method for each event and role that has one marked."""
    return {
        (event, role): name
        for name, hooks in marked(system, "splitbrain_hooks").items()
        for event, named in hooks
        for role in ([named] if named else clients_roles(system))
    }


def method_of(system: type[Servers], event: Event, role: str) -> str | None:
    """Return the name of a role's method for an event. The plain methods are those of the clients' role."""
    plain = event if event != "restarted" and role in clients_roles(system) else None
    return hooks_of(system).get((event, role), plain)


class CommandFault(NamedTuple):
    """A fault that `@fault` declared, with the methods that return its commands."""

    begin: str
    end: str | None
    summary: str
    role: str
    stopped: bool
    damages: bool


class FaultMethod(Protocol):
    """A method that `@fault` has marked, as a type checker sees it."""

    def __call__(self, node: ServerNode, /) -> Sequence[object]:
        """Return the command that begins the fault."""

    def undo(self, method: Method, /) -> Method:
        """Mark the method that returns the command which ends it."""


@overload
def fault(method: CommandMethod, /) -> FaultMethod: ...
@overload
def fault(
    *, role: str = ..., stopped: bool = ..., damages: bool = ...
) -> Callable[[CommandMethod], FaultMethod]: ...
def fault(method: Any = None, /, *, role: str = "", stopped: bool = False, damages: bool = False) -> Any:
    """Turn a method that returns a command into a fault: `drop_index(self, node)` becomes `drop-index`.

    The command runs on the node that the fault hits, in the same environment as the server. With
    `stopped=True`, the node is killed first, and is started again when the fault ends. If the command harms
    the node's data, add `damages=True`: it is then no violation if the server refuses to start. To run a
    second command when the fault ends, mark another method `(self, node)` with `@drop_index.undo`.

    The command has to exit with status 0 within 25 s, or the fault counts as having had no effect. Any
    process that it leaves running is killed when the fault ends. The command that undoes the fault runs even
    if splitbrain is killed.
    """
    if not (method is None or callable(method)):
        raise ValueError('write @fault or @fault(role="NAME")')

    def mark(function: Any) -> Any:
        function.splitbrain_fault = (role, stopped, damages)
        return with_undo(function)

    return mark if method is None else mark(method)


def with_undo(function: Any) -> Any:
    """Give the method of a fault the decorator `undo`, which marks the method that ends the fault."""

    def undo(other: Any) -> Any:
        other.splitbrain_undoes = function.__name__
        return other

    function.undo = undo
    return function


def undoing(system: type) -> dict[str, str]:
    """Return the name of the method that ends a fault, by that of the method which begins it."""
    return {begin: end for end, begin in marked(system, "splitbrain_undoes").items()}


def command_faults(system: type[Servers]) -> dict[str, CommandFault]:
    """Return the faults that `@fault` declared, by name."""
    ends = undoing(system)
    return {
        name.replace("_", "-"): CommandFault(name, ends.get(name), summary_of(system, name), *options)
        for name, options in marked(system, "splitbrain_fault").items()
    }


def summary_of(system: type, method: str) -> str:
    """Return the first line of a method's docstring, or else its name."""
    return str(getattr(system, method).__doc__ or method).strip().split("\n")[0]
