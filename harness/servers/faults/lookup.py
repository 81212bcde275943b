"""The faults of an adapter, and which of its roles tolerate which."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...agent.network.link_policy import LINK_CAPABILITIES
from ...backends.capabilities import BUILDS, RUNNING_SYSTEM, can
from ...errors import UsageError
from ...faults.base import BEYOND_THE_MODEL, CONNECTION_FAULTS, Fault
from ...faults.kinds.process import Stop
from ...plugins import registry
from ..adapter import Servers
from ..roles import clients_role, command_faults, roles_of
from .administration import command_fault, maintenance_fault
from .membership import ServerMembership
from .shell import shell_fault
from .upgrade import Upgrade

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from ...faults.occurrence import FaultRecord
    from ...judging.draft import Draft, StoredRun


def own_faults(system: type[System]) -> dict[str, type[Fault]]:
    """Return the faults that the methods of an adapter define.

    Raises:
        UsageError: one has the name of a registered fault.
    """
    assert issubclass(system, Servers)
    if can(system, RUNNING_SYSTEM):
        role = next(iter(system.roles))
        commands = getattr(system, "splitbrain_commands", {})
        return {
            name: shell_fault(name, role, is_aimed=command.is_aimed) for name, command in commands.items()
        }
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
    """Return, by name, the faults that only unmodified servers have: `stop`, `upgrade` and an adapter's own.

    If `system` is None, only the first two are returned. A running system has only its own faults, and a
    system that is no adapter has none.
    """
    common: dict[str, type[Fault]] = {Stop.name: Stop, Upgrade.name: Upgrade}
    if system is None:
        return common
    if can(system, RUNNING_SYSTEM):
        return own_faults(system)
    return common | own_faults(system) if can(system, BUILDS) else {}


def roles_that_tolerate(system: type[System], fault: str, *, on_disk: bool = False) -> tuple[str, ...]:
    """Return the roles that tolerate a fault, or else those that tolerate any."""
    assert issubclass(system, Servers)
    claims = {
        name: role.tolerates or ()
        for name, role in roles_of(system).items()
        if role.keeps_data or not on_disk
    }
    return tuple([name for name in claims if fault in claims[name]] or filter(claims.get, claims))


def roles_start_together(system: type[System]) -> bool:
    """Return whether no role of an adapter waits for another before it starts."""
    assert issubclass(system, Servers)
    return not any(role.waits_for or role.once for role in roles_of(system).values())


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
        tolerant = roles_that_tolerate(system, record.fault) if record.fault in claimed else ()
        if tolerant and record.nodes and not any(role_of.get(node) in tolerant for node in record.nodes):
            why = f"{role_of.get(record.nodes[0])} doesn't tolerate {record.fault}"
            return f"{BEYOND_THE_MODEL} {system.name}: {why}."
    return ""


def judge_roles(run: StoredRun, draft: Draft) -> None:
    """Let a verdict say if a fault hit a role that doesn't tolerate it."""
    members = run.resolved.members(run.spec)
    draft.not_promised = draft.not_promised or beyond_roles(run.resolved.system, run.outcome.faults, members)
