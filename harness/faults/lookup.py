"""Finds a fault by name, first among the system's own faults and then in the registry."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..agent.network.link_policy import LINK_CAPABILITIES
from ..backends.capabilities import BUILDS, RUNNING_SYSTEM, can
from ..errors import UsageError, meant
from ..plugins import registry
from ..running.faults import shell_fault
from ..servers.adapter import Servers
from ..servers.faults.administration import ServerMembership, command_fault, maintenance_fault
from ..servers.faults.upgrade import Upgrade
from ..servers.roles import clients_role, command_faults, roles_of
from .aimed import aimed, among
from .base import BEYOND_THE_MODEL, CONNECTION_FAULTS, Fault
from .kinds.process import PowerCut, Stop
from .targets import split_aim

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from .occurrence import FaultRecord


def own_faults(system: type[System]) -> dict[str, type[Fault]]:
    """Return the faults that the methods of an adapter define. Other systems have none.

    Raises:
        UsageError: one has the name of a registered fault.
    """
    if not issubclass(system, Servers):
        return {}
    if can(system, RUNNING_SYSTEM):
        role, commands = next(iter(system.roles)), getattr(system, "splitbrain_commands", {})
        return {name: shell_fault(name, role, is_aimed=own.is_aimed) for name, own in commands.items()}
    reserved = {*registry.names("faults")} - {*CONNECTION_FAULTS}  # these came later
    for name in system.maintenance_tasks.keys() & reserved:
        raise UsageError(f"The maintenance task {name} of {system.name} has the name of a fault; rename it.")
    for name in command_faults(system).keys() & registry.names("faults"):
        raise UsageError(f"The fault {name} of {system.name} has the name of a built-in one; rename it.")
    usual = clients_role(system) if len(system.roles) > 1 else ""
    faults: dict[str, type[Fault]] = {}
    for name, task in system.maintenance_tasks.items():
        faults[name] = maintenance_fault(name, task, task.role or usual)
    for name, declared in command_faults(system).items():
        faults[name] = command_fault(name, declared)
    return faults | ({ServerMembership.name: ServerMembership} if system.membership else {})


def faults_of_servers(system: type[System] | None) -> dict[str, type[Fault]]:
    """Return the faults that only servers have: those of a system, or with None those that all have."""
    common: dict[str, type[Fault]] = {Stop.name: Stop, Upgrade.name: Upgrade}
    if system is None:
        return common
    if can(system, RUNNING_SYSTEM):
        return own_faults(system)
    return common | own_faults(system) if can(system, BUILDS) else {}


def find_fault(system: type[System], name: str, *, beside: type | Path | None = None) -> registry.Plugin:
    """Find a fault for a run of a system. Its name may end in an aim. `beside` is as for `registry.find`.

    Raises:
        UsageError: there is no such fault, or it can't be aimed like that.
    """
    plain, aim = split_aim(name)
    own = faults_of_servers(system)
    if plain in own:
        found = registry.Plugin(plain, plain, None, own[plain])
    elif can(system, RUNNING_SYSTEM):
        raise UsageError(
            f"A running system has only the faults that you define, and {plain!r} is none"
            f"{meant(plain, own)}; add --begin '{plain}=COMMAND'."
        )
    else:
        found = registry.find("faults", plain, beside=beside, others=own)
    if aim is not None:
        return replace(found, reference=f"{found.reference}@{aim}", value=aimed(found.value, system, aim))
    claim = "kill" if found.value is Stop else plain
    roles = () if claim in own else _tolerating(system, claim, on_disk=hits_disks(found.value))
    if 0 < len(roles) < len(system.roles):
        return replace(found, value=among(found.value, system, roles))
    return found


def hits_disks(fault: type[Fault]) -> bool:
    """Return whether a fault acts on the files of its targets."""
    return issubclass(fault, PowerCut) or not {"disks", "full-disk", "files"}.isdisjoint(fault.asks)


def roles_to_hit(system: type[System]) -> tuple[str, ...]:
    """Return the roles of an adapter that tolerate any fault. Other systems don't tell their roles apart."""
    return _tolerating(system, "")


def _tolerating(system: type[System], fault: str, *, on_disk: bool = False) -> tuple[str, ...]:
    """Return the roles that tolerate a fault, or else those that tolerate any. Only an adapter's differ."""
    if not issubclass(system, Servers):
        return ()
    claims = {
        name: role.tolerates or ()
        for name, role in roles_of(system).items()
        if role.keeps_data or not on_disk
    }
    return tuple([name for name in claims if fault in claims[name]] or filter(claims.get, claims))


def beyond_roles(system: type[System], records: Iterable[FaultRecord], members: Sequence[Member]) -> str:
    """Return a sentence if a fault hit a role that doesn't tolerate it, although another one does."""
    if len(system.roles) == 1:
        return ""
    role_of = {member.name: member.role for member in members}
    # A network fault is left out: its links have two ends, and the record may name either.
    claimed = set(system.tolerated()).difference(own_faults(system)).intersection(registry.names("faults"))
    claimed = {
        name for name in claimed if {*LINK_CAPABILITIES}.isdisjoint(registry.find("faults", name).value.asks)
    }
    for record in records:
        tolerant = _tolerating(system, record.fault) if record.fault in claimed else ()
        if tolerant and record.nodes and not any(role_of.get(node) in tolerant for node in record.nodes):
            why = f"{role_of.get(record.nodes[0])} doesn't tolerate {record.fault}"
            return f"{BEYOND_THE_MODEL} {system.name}: {why}."
    return ""
