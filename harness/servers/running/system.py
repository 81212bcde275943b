"""An adapter for a running system: one node for each endpoint, and commands for its faults.

The system is expected to serve during an aimed fault as its adapter claims: etcd with a majority, and a
database through some other endpoint. During any other fault, nothing is expected. After a fault without
`end`, an endpoint that stays down makes the run UNKNOWN instead of INVALID, since you may have meant that.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...backends.capabilities import FOREIGN, LOCAL, OWN_CLIENT, RUNNING_SYSTEM
from ...errors import UsageError
from ...plugins import registry
from ...plugins.source_files import is_ours
from ...support.server_settings import CHECK, LOAD
from ..adapter import Servers
from ..roles import ServerRole, clients_role, roles_of
from .settings import commands_of, endpoints_of, recovery_of

if TYPE_CHECKING:
    from collections.abc import Mapping

ROLE, LOAD_ROLE = "server", "load"
ADAPTERS = {
    "PostgreSQL": "postgresql:RunningPostgreSQL",
    "MariaDB": "mariadb:RunningMariaDB",
    "Etcd": "etcd:RunningEtcd",
    "EtcdWithLock": "etcd:RunningEtcd",
    "Valkey": "valkey:RunningValkey",
    "Redis": "valkey:RunningValkey",
    "MongoDB": "mongodb:RunningMongoDB",
    "Minio": "s3:RunningS3",
    "S3": "s3:RunningS3",
    "S3Servers": "s3:RunningS3",
}
"""What each built-in adapter becomes with `--at`. Any other would change more than its own data."""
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


def as_running_system(system: type[Servers], settings: Mapping[str, Any]) -> type[Servers]:
    """Return the system of a run with `--at`. Nothing is contacted, so a stored run can be judged by it.

    Raises:
        UsageError: the adapter can't be used with `--at`.
    """
    endpoints = endpoints_of(settings)
    commands = commands_of(settings)
    bases = (system,) if LOAD in settings else _bases(system)
    adapter: type[Servers] = type(system.__name__, bases, {"__module__": system.__module__})
    usual_port = roles_of(system)[clients_role(system)].port or endpoints[0].port or 1
    defaults = {name: value for name, value in adapter.defaults.items() if name not in ("nodes", "skip_idle")}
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
        "splitbrain_capabilities": (OWN_CLIENT, FOREIGN, RUNNING_SYSTEM),
        "splitbrain_commands": commands,
        "nodes": {ROLE: ServerRole(len(endpoints), port=usual_port)},
        "port": usual_port,
        "clients_use": ROLE,
        "tolerates": tuple(commands),
        "tolerated": classmethod(lambda _cls: tuple(commands)),
        "variations": {},
        "recovery": recovery_of(settings) or adapter.recovery,
        "defaults": defaults,
        "leads": Servers.leads,
        "one_leader_per_term": None,
        "remove_node": Servers.remove_node,
    }
    if len(system.roles) > 1:
        attributes["serves"] = staticmethod(lambda up: up.members.all)  # its own speaks of other roles
    if LOAD in settings:
        attributes |= _under_load(attributes, has_check=CHECK in settings, patience=system.startup)
    complete: type[Servers] = type(system.__name__, (adapter,), attributes)
    # Maintenance, such as a compaction, would reach beyond our own data.
    complete.maintenance_tasks = {}
    complete.leaders = {}
    return complete


def _bases(system: type[Servers]) -> tuple[type[Servers], ...]:
    """Return the base classes for using an adapter with `--at`.

    If the adapter derives from a built-in one, they include the version of that one for running systems.
    """
    built_in: Any = next(base for base in system.__mro__ if is_ours(base))
    if built_in is Running:
        raise UsageError(
            f"{system.name} has no operations of its own; add --load COMMAND, or name an adapter."
        )
    if not built_in.__module__.startswith(BUILT_IN_MODULES):
        return (system,)
    if built_in.__name__ not in ADAPTERS:
        raise UsageError(
            f"The adapter {built_in.name} sets up more than its own data, so it can't be used with --at. "
            "Those that can are postgresql, mariadb, etcd, valkey, redis, mongodb and s3."
        )
    adapter = registry.installed(f"{__package__}.adapters.{ADAPTERS[built_in.__name__]}")
    return (adapter,) if system is built_in else (system, adapter)


def _under_load(attributes: Mapping[str, Any], *, has_check: bool, patience: float) -> dict[str, Any]:
    """Return the attributes that differ with `--load`, which runs as one more node."""
    options = {"node": LOAD_ROLE, "check": has_check, "nodes": [], "patience": patience}
    return {
        "nodes": {**attributes["nodes"], LOAD_ROLE: ServerRole(tolerates=(), keeps_data=False)},
        "clients_use": LOAD_ROLE,
        "workloads": ("load",),
        "checked_properties": (),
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
