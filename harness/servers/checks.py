"""Validates a server adapter and its run before anything is started."""

from __future__ import annotations

import inspect
import re
import signal
from collections.abc import Mapping
from graphlib import CycleError, TopologicalSorter
from itertools import combinations
from typing import TYPE_CHECKING, Any

from ..backends.capabilities import NAMESPACES, check_simulable, has, is_simulated
from ..errors import UsageError, meant
from ..judging.known_symptoms import KnownSymptom
from ..plugins.source_files import is_ours, source_of
from ..support.platforms import is_linux, needs_linux
from .adapter import Servers
from .roles import (
    ServerRole,
    clients_role,
    clients_roles,
    command_faults,
    compose_files,
    declared_roles,
    hooks_of,
    roles_of,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ..faults.targets import Cluster


SIGNATURES = {
    "start": "node",
    "connect": "node, timeout",
    "read": "db, key",
    "get": "db, key",
    "delete": "db, key",
    "write": "db, key, value",
    "put": "db, key, value",
    "append": "db, key, value",
    "cas": "db, key, old, new",
    "txn": "db, key, steps",
    "watch": "db, start=None",
    "grant": "db, key, ttl",
    "renew": "db, key, lease",
    "revoke": "db, key, lease",
    "leased-keys": "db",
}
"""The parameters that the usual methods must take."""

KEYED = ("register", "read-write", "kv", "list-append", "rw-register", "long-fork")
"""The workloads whose adapter methods must take the parameters in `SIGNATURES`."""

DEFAULTS = (
    "faults",
    "on",
    "time_limit",
    "rate",
    "concurrency",
    "operation_timeout",
    "workload_options",
    "skip_idle",
)


def _are_patterns(value: object) -> bool:
    try:
        return isinstance(value, list | tuple) and all(not re.search(pattern, "") for pattern in value)
    except (re.error, TypeError):
        return False


def _are_texts(value: Any) -> bool:
    return isinstance(value, list | tuple | set | frozenset) and all(isinstance(text, str) for text in value)


def _is_seconds(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool) and 0 <= value < float("inf")


_TEXT = ("a string", lambda value: value is None or isinstance(value, str))
_TEXTS, _SECONDS = ("a tuple of strings", _are_texts), ("a number of seconds", _is_seconds)
_TABLE = ("a dict", lambda value: isinstance(value, Mapping))
FORMS: Mapping[str, tuple[str, Callable[[Any], bool]]] = {
    **dict.fromkeys(("image", "upgrade_to", "build_command", "user"), _TEXT),
    "clients_use": (
        "a role or a tuple of roles",
        lambda value: value is None or isinstance(value, str) or _are_texts(value),
    ),
    **dict.fromkeys(("path", "tolerates", "checked_properties", "skipped_gates", "spares"), _TEXTS),
    **dict.fromkeys(("startup", "recovery", "stop_grace", "max_staleness"), _SECONDS),
    **dict.fromkeys(("packages", "settings", "variations", "defaults"), _TABLE),
    "other_sizes": (
        "a tuple of numbers of servers, such as (5,)",
        lambda value: isinstance(value, list | tuple) and all(type(n) is int and n > 0 for n in value),
    ),
    "forbidden_in_logs": ('a tuple of regular expressions, such as ("panic:",)', _are_patterns),
    "known_symptoms": (
        "a tuple of `KnownSymptom`",
        lambda value: (
            isinstance(value, list | tuple) and all(isinstance(each, KnownSymptom) for each in value)
        ),
    ),
    "restart": ('True, False or "on-failure"', lambda value: value in (True, False, "on-failure")),
    "one_leader_per_term": ("True or False", lambda value: value is None or isinstance(value, bool)),
    "once": ("True or False", lambda value: isinstance(value, bool)),
    "stop_signal": ('a name such as "SIGINT"', lambda value: value in (None, *signal.Signals.__members__)),
    "after": (
        'a role, a tuple of roles, or a dict of "started" or "ready" by role',
        lambda value: (
            all(state in ("started", "ready") for state in value.values())
            if isinstance(value, Mapping)
            else isinstance(value, str) or _are_texts(value)
        ),
    ),
}
"""What each attribute of an adapter or of a `ServerRole` has to be."""
OF_A_ROLE = ("image", "user", "tolerates", "startup")
"""The attributes that can be set both on an adapter and on a `ServerRole`."""
ONLY_OF_A_ROLE = ("after", "restart", "once", "stop_signal", "stop_grace")


def check_attributes(system: type) -> None:
    """Check the class attributes of an adapter.

    Raises:
        UsageError: one is missing or of the wrong kind; the message names the file and line of the class.
    """
    assert issubclass(system, Servers)
    where = f"{system.__name__} ({_place(system)})"
    for name in FORMS:
        # An adapter may have had a method `image` before that name got a meaning.
        if name not in ONLY_OF_A_ROLE and not (
            name in ("image", "upgrade_to", "build_command") and callable(getattr(system, name))
        ):
            _check_form(where, name, getattr(system, name))
    if not set(clients_roles(system)) <= set(system.roles):
        raise UsageError(f"{where}: `clients_use` has to be one of the roles {', '.join(system.roles)}.")
    _check_roles(system, where)
    _check_extras(system, where)
    for name in system.defaults.keys() - {*DEFAULTS, "nodes", "workload", "settings"}:
        raise UsageError(
            f"{where}: `defaults` has no {name!r}{meant(name, DEFAULTS)}; it has {', '.join(DEFAULTS)}."
        )


def _check_form(where: str, name: str, value: Any) -> None:
    form, fits = FORMS[name]
    if fits(value):
        return
    if form == _TEXTS[0] and isinstance(value, str):
        raise UsageError(f"{where}: `{name}` must be a tuple; write ({value!r},).")
    advice = f' To let it differ by role, write nodes = {{"ROLE": ServerRole(3, {name}=...), ...}}.'
    is_by_role = name in OF_A_ROLE and isinstance(value, Mapping)
    raise UsageError(f"{where}: `{name}` must be {form}, not {value!r}.{advice * is_by_role}")


def _check_roles(system: type[Servers], where: str) -> None:
    declared = declared_roles(system.nodes)
    roles = roles_of(system)
    for name, role in roles.items():
        if re.search(r"[\s/]", str(name)):
            raise UsageError(
                f"{where}: the role {name!r} gives its nodes their names, so it can't have a blank or a "
                "slash; use a hyphen."
            )
        whose = f" for the role {name}" if len(roles) > 1 else ""
        if type(role.count) is not int:
            raise UsageError(
                f"{where}: `nodes` must be a number or a ServerRole, or a dict of those by role."
            )
        may_lack = isinstance(declared[name], ServerRole) and role.port is None
        if not may_lack and (type(role.port) is not int or not 0 < role.port < 1 << 16):
            raise UsageError(
                f"{where} needs `port`{whose}: the number of the TCP port that clients use. A role without "
                "one is a ServerRole in `nodes`."
            )
        for attribute in (*OF_A_ROLE, *ONLY_OF_A_ROLE):
            _check_form(f"{where}, role {name}", attribute, getattr(role, attribute))
    named = {
        "`port`": system.port if isinstance(getattr(system, "port", None), Mapping) else (),
        "`after`": [awaited for role in roles.values() for awaited in role.waits_for],
        "@hook": [role for _, role in hooks_of(system)],
        "@maintenance": [task.role for task in system.maintenance_tasks.values()],
        "@fault": [fault.role for fault in command_faults(system).values()],
    }
    for place, names in named.items():
        for name in set(names).difference(roles, [""]):  # type: ignore[arg-type]  # `port` is a dict here
            raise UsageError(
                f"{where}: {place} names the role {name!r}{meant(name, roles)}; the roles are "
                f"{', '.join(roles)}."
            )
    try:
        TopologicalSorter({name: role.waits_for for name, role in roles.items()}).prepare()
    except CycleError as error:
        raise UsageError(
            f"{where}: these roles wait for each other: {', '.join(error.args[1][1:])}."
        ) from None


def _check_extras(system: type[Servers], where: str) -> None:
    for task in system.maintenance_tasks.values():
        role = task.role or clients_role(system)
        has_plain = role == clients_role(system) and system.leads is not Servers.leads
        if task.on_leader and not has_plain and ("leads", role) not in hooks_of(system):
            raise UsageError(
                f"{where}: {task.method} runs on the leader, so the adapter needs a method `leads`."
            )
    for name, values in vars(system).get("variations", {}).items():  # inherited ones may have lost a setting
        if name not in system.settings:
            raise UsageError(
                f"{where}: `variations` has {name!r}{meant(name, system.settings)}, which is not a setting."
            )
        if not isinstance(values, list | tuple) or not values:
            raise UsageError(f"{where}: the variations of {name} must be a list of values, not {values!r}.")


def check_methods(
    system: type[Servers],
    workload: str,
    functions: Iterable[str],
    needed: Sequence[str] = ("start", "connect"),
) -> None:
    """Check that an adapter has the methods that a run of a workload needs.

    Raises:
        UsageError: it doesn't; the message names its file and line.
    """
    where = f"{system.__name__} ({_place(system)})"
    functions = list(functions)
    if {"watch", "poll"} <= set(functions):
        functions.remove("poll")  # the session polls what `watch` yields
    for f in (*needed, *functions):
        name = f if f in ("start", "connect") else system.method_for(workload, f)
        method = getattr(system, name, None)
        if not callable(method) or method is getattr(Servers, name, None):
            if f == "start" and is_ours(system):
                raise UsageError(f"{system.name} starts no server; add --at URL for one that is running.")
            why = "" if f in ("start", "connect") else f", which the workload {workload} needs"
            why += "; to test a server that is already running, add --at URL" * (f == "start")
            raise UsageError(f"{where} has no method {name}(self, {SIGNATURES.get(f, 'db, ...')}){why}.")
        if (
            inspect.isfunction(method)
            and (f in ("start", "connect") or workload in KEYED)
            and f in SIGNATURES
        ):
            try:
                inspect.signature(method).bind("self", *SIGNATURES[f].split(", "))
            except TypeError:
                place = f"{system.__name__}.{name} ({_place(method)})"
                raise UsageError(
                    f"{place} has to take these parameters: {name}(self, {SIGNATURES[f]})."
                ) from None


def _place(value: Any) -> str:
    try:
        return f"{source_of(value)}, line {inspect.getsourcelines(value)[1]}"
    except (OSError, TypeError, SyntaxError):  # the last: its file is TOML
        return source_of(value)


def check_backend(system: type[Servers], on: str) -> None:
    """Raise `UsageError`, with advice, if servers can't run on this backend."""
    if is_simulated(on):
        check_simulable(system, "Leave out `--on sim`.")
    if compose_files(system) and not has(on, NAMESPACES):
        raise UsageError("A compose project runs only --on netns, where its services can reach nothing else.")
    if not is_linux():
        raise needs_linux("A test of servers")


def check_shared_hosts(system: type[Servers], cluster: Cluster) -> None:
    """Raise `UsageError` if two servers of one host need the same port."""
    roles = roles_of(system)
    ports = {member.name: roles[member.role].port for member in cluster.members}
    for first, second in (pair for nodes in cluster.shared_hosts for pair in combinations(nodes, 2)):
        if ports[first] and ports[first] == ports[second]:
            raise UsageError(
                f"{first} and {second} both listen on port {ports[first]}, so each needs a host of its own, "
                f"and there are {len(cluster.shared_hosts)} for {len(ports)} nodes; name more hosts, or use "
                "--nodes."
            )
