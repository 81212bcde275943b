"""Validation and backend selection for runs whose nodes are Maelstrom programs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import UsageError
from ..faults.kinds.process import PowerCut
from ..maelstrom.cluster import ProgramCluster, why_not_direct
from ..maelstrom.system import Executable, ProgramSystem, check_executable
from ..maelstrom.workloads import Converging, MaelstromWorkload
from ..plugins.allowed_code import admit_program

if TYPE_CHECKING:
    from ..backends.base import Backend
    from .resolve import Resolved
    from .spec import RunSpec

OF_THE_SUPERVISOR = ("args", "latency", "latency_dist", "init_timeout")
"""Settings that take effect only where the supervisor runs the programs directly."""


def runs_directly(spec: RunSpec, resolved: Resolved) -> bool:
    """Return whether the supervisor runs the nodes directly, with Maelstrom's network and services."""
    return not why_not_direct(spec.on, resolved.classes.values(), spec.faults)


def check_programs(spec: RunSpec, resolved: Resolved) -> None:
    """Validate a run that uses programs or Maelstrom's workloads.

    Raises:
        UsageError: the run is unsupported, or the user has not allowed the executable.
    """
    system, workload = resolved.system, resolved.workload
    if issubclass(system, Executable):
        check_executable(system.path)
        admit_program(system.path, spec.settings.get("args", ()))
    why = why_not_direct(spec.on, resolved.classes.values(), spec.faults)
    if why and (needy := _needs_the_supervisor(spec, resolved)):
        raise UsageError(f"{needy} {why}.")
    nodes = len(system.served_by(resolved.members(spec)))
    if issubclass(workload, Converging) and spec.concurrency < nodes:
        raise UsageError(
            f"The workload {workload.name} ends with a read of every node, so --concurrency must be at least "
            f"{nodes}, not {spec.concurrency}."
        )


def _needs_the_supervisor(spec: RunSpec, resolved: Resolved) -> str:
    """Name the part of a run that works only where the supervisor runs the programs directly."""
    system, workload = resolved.system, resolved.workload
    if issubclass(system, Executable):
        return f"The executable {system.name}"
    if issubclass(workload, MaelstromWorkload) and workload.setup(spec.names, workload.options):
        return f"The workload {workload.name}"
    changed = spec.settings if issubclass(system, ProgramSystem) else {}
    return next((f"The setting {name}" for name in OF_THE_SUPERVISOR if name in changed), "")


def program_cluster(spec: RunSpec, resolved: Resolved, *, needs: frozenset[str], **options: Any) -> Backend:
    """Return the cluster of a run whose programs run directly."""
    system = resolved.system
    cuts_power = any(isinstance(each, PowerCut) for each in resolved.faults.values())
    return ProgramCluster(
        resolved.classes,
        resolved.members(spec),
        workload=resolved.workload,
        workload_options=resolved.workload().settle(spec.workload_options),
        # A custom system may use these names for something else.
        settings={**system.settings, **spec.settings} if issubclass(system, ProgramSystem) else {},
        # A program writes ordinary files, so only our file system can lose what it has not synced.
        needs=needs | {"disks"} if issubclass(system, Executable) and cuts_power else needs,
        **options,
    )
