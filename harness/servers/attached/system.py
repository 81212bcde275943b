"""An adapter as the guest of a running system: one node for each endpoint, and commands for its faults."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from ...backends.capabilities import ATTACHED, FOREIGN, LOCAL, OWN_CLIENT
from ...errors import UsageError
from ...plugins.source_files import is_ours
from ..adapter import Servers
from ..builds import CHECK, LOAD
from ..roles import ServerRole, clients_role, roles_of
from .settings import commands_of, endpoints_of, recovery_of

if TYPE_CHECKING:
    from collections.abc import Mapping

ROLE, LOAD_ROLE = "server", "load"
GUESTS = {
    "PostgreSQL": "postgresql:PostgreSQLGuest",
    "MariaDB": "mariadb:MariaDBGuest",
    "Etcd": "etcd:EtcdGuest",
    "EtcdWithLock": "etcd:EtcdGuest",
    "Valkey": "valkey:ValkeyGuest",
    "Redis": "valkey:ValkeyGuest",
    "MongoDB": "mongodb:MongoDBGuest",
    "Minio": "s3:S3Guest",
    "S3": "s3:S3Guest",
    "S3Servers": "s3:S3Guest",
}
"""The guest of each built-in adapter. Any other would change more than its own data."""
BUILT_IN_MODULES = ("splitbrain.servers.adapters.", "splitbrain.servers.s3")

RATE, OPERATION_SECONDS = 50.0, 2.0
MIN_CLIENTS, CLIENTS_PER_ENDPOINT = 4, 2
LOAD_SECONDS = 600.0
NOT_OF_A_LOAD = (
    "operations-overlapped",
    "served-during-faults",
    "served-after-faults",
    "served-while-healthy",
)
"""Sanity checks that don't apply to `--load`: it may run for minutes, and alone."""


class Running(Servers):
    """Any running system that has no adapter, under your own command: `--at URL --load COMMAND`."""

    port = 80
    nodes = 1
    workloads = ("load",)
    tolerates = ()


def attached(system: type[Servers], settings: Mapping[str, Any]) -> type[Servers]:
    """Return the system of a run with `--at`. Nothing is contacted, so a stored run can be judged by it.

    Raises:
        UsageError: the adapter can't be a guest.
    """
    endpoints, commands = endpoints_of(settings), commands_of(settings)
    bases = (system,) if LOAD in settings else _bases(system)
    guest: type[Servers] = type(system.__name__, bases, {"__module__": system.__module__})
    usual_port = roles_of(system)[clients_role(system)].port or endpoints[0].port or 1
    defaults = {name: value for name, value in guest.defaults.items() if name not in ("nodes", "skip_idle")}
    defaults |= {
        "on": LOCAL,
        "faults": tuple(commands),
        "rate": min(defaults.get("rate") or RATE, RATE),
        "concurrency": max(MIN_CLIENTS, CLIENTS_PER_ENDPOINT * len(endpoints)),
        "operation_timeout": max(defaults.get("operation_timeout", 0), OPERATION_SECONDS),
    }
    attributes: dict[str, Any] = {
        "__module__": system.__module__,
        "name": system.name,
        "summary": system.summary,
        "splitbrain_capabilities": (OWN_CLIENT, FOREIGN, ATTACHED),
        "splitbrain_commands": commands,
        "nodes": {ROLE: ServerRole(len(endpoints), port=usual_port)},
        "port": usual_port,
        "clients_use": ROLE,
        "tolerates": tuple(commands),
        "tolerated": classmethod(lambda _cls: tuple(commands)),
        "variations": {},
        "recovery": recovery_of(settings) or guest.recovery,
        "defaults": defaults,
        "leads": Servers.leads,
        "remove_node": Servers.remove_node,
    }
    if len(system.roles) > 1:
        attributes["serves"] = staticmethod(lambda up: up.members.all)  # its own speaks of other roles
    if LOAD in settings:
        attributes |= _under_load(attributes, has_check=CHECK in settings, patience=system.startup)
    complete: type[Servers] = type(system.__name__, (guest,), attributes)
    # Maintenance, such as a compaction, would reach beyond our own data.
    complete.maintenance_tasks, complete.leaders = {}, {}
    return complete


def _bases(system: type[Servers]) -> tuple[type[Servers], ...]:
    """Return the adapter with the guest of the built-in one that it is made of, if it is."""
    built_in: Any = next(base for base in system.__mro__ if is_ours(base))
    if built_in is Running:
        raise UsageError(
            f"{system.name} has no operations of its own; add --load COMMAND, or name an adapter."
        )
    if not built_in.__module__.startswith(BUILT_IN_MODULES):
        return (system,)
    if built_in.__name__ not in GUESTS:
        raise UsageError(
            f"The adapter {built_in.name} sets up more than its own data, so it can't be used with --at. "
            "Those that can are postgresql, mariadb, etcd, valkey, redis, mongodb and s3."
        )
    module, _, name = GUESTS[built_in.__name__].partition(":")
    guest = getattr(import_module(f"{__package__}.{module}"), name)
    return (guest,) if system is built_in else (system, guest)


def _under_load(attributes: Mapping[str, Any], *, has_check: bool, patience: float) -> dict[str, Any]:
    """Return the attributes that differ with `--load`, which runs as one more node."""
    options = {"node": LOAD_ROLE, "check": has_check, "nodes": [], "patience": patience}
    return {
        "nodes": {**attributes["nodes"], LOAD_ROLE: ServerRole(tolerates=(), keeps_data=False)},
        "clients_use": LOAD_ROLE,
        "workloads": ("load",),
        "promises": (),
        "promised": classmethod(lambda *_: ()),
        "serves": staticmethod(lambda up: up.members.all),
        "skipped_gates": NOT_OF_A_LOAD,
        "defaults": {
            **attributes["defaults"],
            "workload": "load",
            "workload_options": options,
            "concurrency": 1,
            "operation_timeout": LOAD_SECONDS,
        },
    }
