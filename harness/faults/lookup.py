"""Finds a fault by name, first among the system's own faults and then in the registry."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from .. import parts
from ..backends.capabilities import RUNNING_SYSTEM, can, is_adapter
from ..errors import UsageError, meant
from ..plugins import registry
from .aimed import among, steered
from .kinds.process import Stop
from .steering import read_steering
from .targets import split_aim

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.systems.system import System

    from .base import Fault


def find_fault(system: type[System], name: str, *, beside: type | Path | None = None) -> registry.Plugin:
    """Look a fault up by name, among the system's own faults and then in the registry.

    The name may steer the fault, as in `kill@worker`. `beside` is passed to `registry.find`.

    Raises:
        UsageError: there is no such fault, or it can't be restricted like that.
    """
    plain, aim = split_aim(name)
    if "=" in plain.rpartition(":")[2]:
        raise UsageError(
            f"{name!r} is not the name of a fault. Put a colon before each parameter, as in slow:delay=0.2."
        )
    if aim == "":
        raise UsageError(f"{name} names no target; write one after the @, as in {plain}@leader.")
    adapters_faults = parts.faults_of_servers(system) if is_adapter(system) else {}
    if plain in adapters_faults:
        found = registry.Plugin(plain, plain, None, adapters_faults[plain])
    elif can(system, RUNNING_SYSTEM):
        raise UsageError(
            f"A running system has only the faults that you define, and {plain!r} is none"
            f"{meant(plain, adapters_faults)}; add --begin '{plain}=COMMAND'."
        )
    else:
        found = registry.find("faults", plain, beside=beside, others=adapters_faults)
    value = found.value
    is_own = plain in adapters_faults and value is not Stop
    steering = read_steering(name)
    if value.is_final and any(steering.timing):
        raise UsageError(
            f"{name}: its nodes never come back, so it takes no `for` and no `off`; leave them out."
        )
    if not (is_own or steering.target) and len(roles := roles_exposed_to(system, plain, value)) < len(
        system.roles
    ):
        value = among(value, system, roles)
    if aim is None:
        return replace(found, value=value)
    return replace(
        found, reference=found.reference + name.removeprefix(plain), value=steered(value, system, name)
    )


def roles_exposed_to(system: type[System], name: str, fault: type[Fault]) -> tuple[str, ...]:
    """Return the roles that a fault may hit if its name doesn't restrict it to one, as `kill@worker` does.

    For an adapter these are the roles that tolerate the fault, if any do. Otherwise they are all roles.
    """
    if not is_adapter(system):
        return tuple(system.roles)
    claim = "kill" if fault is Stop else name
    if claim not in system.tolerated():
        claim = fault.implied_by or claim
    return parts.roles_that_tolerate(system, claim, on_disk=hits_disks(fault)) or tuple(system.roles)


def hits_disks(fault: type[Fault]) -> bool:
    """Return whether a fault acts on the files of its targets."""
    return fault.cuts_power or not {"disks", "full-disk", "files"}.isdisjoint(fault.asks)


def roles_to_hit(system: type[System]) -> tuple[str, ...]:
    """Return the roles of an adapter that tolerate at least one fault, or () if the system is no adapter."""
    return parts.roles_that_tolerate(system, "") if is_adapter(system) else ()
