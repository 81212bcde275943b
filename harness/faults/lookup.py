"""Finds a fault by name, first among the system's own faults and then in the registry."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import UsageError
from ..plugins import registry
from ..servers.adapter import Servers
from .kinds.administration import ServerMembership, maintenance_fault
from .kinds.upgrade import Upgrade

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.systems.system import System

    from .base import Fault


def own_faults(system: type[System]) -> dict[str, type[Fault]]:
    """Return the faults that the methods of an adapter define. Other systems have none.

    Raises:
        UsageError: a maintenance task has the name of a registered fault.
    """
    if not issubclass(system, Servers):
        return {}
    for name in system.maintenance_tasks.keys() & registry.names("faults"):
        raise UsageError(f"The maintenance task {name} of {system.name} has the name of a fault; rename it.")
    role = (system.clients_use or next(iter(system.roles))) if len(system.roles) > 1 else ""
    tasks = {name: maintenance_fault(name, task, role) for name, task in system.maintenance_tasks.items()}
    return {**tasks, **({ServerMembership.name: ServerMembership} if system.membership else {})}


def find_fault(system: type[System], name: str, *, beside: type | Path | None = None) -> registry.Plugin:
    """Find a fault for a run of a system. `beside` is as for `registry.find`.

    Raises:
        UsageError: there is no such fault.
    """
    own = own_faults(system)
    if issubclass(system, Servers):
        own = {Upgrade.name: Upgrade, **own}
    if name in own:
        return registry.Plugin(name, name, None, own[name])
    return registry.find("faults", name, beside=beside, others=own)
