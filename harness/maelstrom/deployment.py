"""Decides how the processes of Maelstrom programs are started (see `runner/deployment.py`)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.systems.program import Program

from ..backends.capabilities import (
    OWN_FILES,
    SUPERVISED,
    can,
    is_simulated,
)
from ..errors import UsageError
from ..plugins import registry
from ..plugins.allowed_code import admit_program
from ..runner.deployment import SteppedNodes
from .system import check_executable, executable_of
from .workloads import MaelstromWorkload

if TYPE_CHECKING:
    from pathlib import Path

    from ..agent.launch import Launch
    from ..backends.parts import Placement, Setup
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

OF_THE_SUPERVISOR = ("args", "latency", "latency_dist", "init_timeout")
"""Settings that take effect only where the supervisor runs programs directly."""
NEED_THE_RUNTIME = ("clock-skew", "clock-jump", "hostile-clients")
"""Faults that are injected through the Python runtime around a node."""


class Programs(SteppedNodes):
    """Starts Maelstrom programs as children of the supervisor process.

    The supervisor then acts as their network, and provides Maelstrom's services.
    """

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        if executable := executable_of(self.resolved.system):
            check_executable(executable)
            admit_program(executable, self.spec.settings.get("args", ()))
        return super().check()

    def setup(self, placement: Placement) -> Setup:
        from ..backends.client_connections import NodeClients
        from ..backends.parts import Setup

        resolved = self.resolved
        spec = self.spec
        workload = self.resolved.workload
        settings = _program_settings(resolved, {**resolved.system.settings, **spec.settings})
        classes: Any = resolved.classes
        launches: dict[str, Launch] = {
            name: {
                "name": name,
                "role": role,
                "protocol": "maelstrom",
                "startup": settings.get("init_timeout", 30),
                "start": [*map(str, classes[role].command), *settings.get("args", ())],
            }
            for name, role, _ in spec.members
        }
        config = {
            "names": list(placement.homes),
            "setup": setup_requests(resolved, spec),
            "strict": issubclass(workload, MaelstromWorkload),
            "latency": settings.get("latency", 0) / 1000,
            "distribution": settings.get("latency_dist", "constant"),
        }
        return Setup(launches, NodeClients(), registry.Shipment("", None), config)


def launches_of_programs(resolved: Resolved, spec: RunSpec) -> SteppedNodes:
    """Return the object that starts a run's Maelstrom programs.

    That is `Programs` if the supervisor can run them directly. Otherwise each is wrapped in splitbrain's node
    runtime.

    Raises:
        UsageError: the run needs programs to be run directly, and its nodes or faults don't allow that.
    """
    why_not = _why_not_direct(resolved, spec)
    needy = _needs_the_supervisor(resolved, spec)
    if why_not and needy:
        raise UsageError(f"{needy} {why_not}.")
    # A class is evaluated on its host if it can be, since its command may name that host's own paths.
    return (SteppedNodes if why_not or (spec.hosts and not needy) else Programs)(resolved, spec)


def _why_not_direct(resolved: Resolved, spec: RunSpec) -> str:
    """Return why the supervisor can't run these nodes directly, or "" if it can."""
    if is_simulated(spec.on):
        return ""  # the simulator has all that the supervisor has
    for node in resolved.classes.values():
        is_plain = (
            issubclass(node, Program)
            and isinstance(getattr(node, "command", None), tuple | list)
            and all(getattr(node, name) is getattr(Program, name) for name in ("__init__", "step", "launch"))
        )
        if not is_plain:
            return "needs nodes that are all programs, with no Python code of their own"
    return next((f"can't have the fault {name}" for name in NEED_THE_RUNTIME if name in spec.faults), "")


def _needs_the_supervisor(resolved: Resolved, spec: RunSpec) -> str:
    """Return a phrase for the part of a run that needs the supervisor to run the programs directly, or "".

    An example is "The workload broadcast".
    """
    if can(resolved.system, OWN_FILES):
        return f"The executable {resolved.system.name}"
    if setup_requests(resolved, spec):
        return f"The workload {resolved.workload.name}"
    changed = _program_settings(resolved, spec.settings)
    return next((f"The setting {name}" for name in OF_THE_SUPERVISOR if name in changed), "")


def setup_requests(resolved: Resolved, spec: RunSpec) -> Any:
    """Return the requests that each node gets after `init`."""
    workload = resolved.workload
    if not issubclass(workload, MaelstromWorkload):
        return ()
    return workload.setup(spec.names, workload().settle(spec.workload_options))


def _program_settings(resolved: Resolved, settings: Any) -> Any:
    """Return the settings if they are Maelstrom's: a custom system may use these names for something else."""
    return settings if can(resolved.system, SUPERVISED) else {}
