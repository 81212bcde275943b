"""Faults that a server adapter defines: maintenance tasks, and commands on a node."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Annotated, ClassVar

from msgspec import Meta
from msgspec.structs import replace

from ...backends.base import Call, Kill, Maintain, RunCommand
from ...errors import UsageError
from ...faults.base import Draw, Fault, Injection, Room
from ...faults.evidence import Evidence, actions_succeeded
from ...faults.steps import in_steps
from ...faults.targets import Cluster, ClusterView, choose, read_aim, resolve
from ..adapter import MaintenanceTask  # noqa: TC001  a plan's parameters are read by annotation
from ..roles import CommandFault  # noqa: TC001  as above

if TYPE_CHECKING:
    from random import Random

    from ...faults.plan import PlannedFault

TASK_SECONDS = 0.25
"""The seconds between two calls of a maintenance task while a server is being crashed repeatedly."""


@dataclass(frozen=True)
class Maintenance(Fault):
    """Call a `@maintenance` method of the adapter: once, or again `every` seconds after each success.

    It took effect if the method returned at least once, on any target.
    """

    is_maintenance = True
    task: ClassVar[MaintenanceTask]
    role: ClassVar[str] = ""
    """The role on whose nodes the task runs, if the system has several."""
    every: Annotated[float, Meta(gt=0)] | None = None

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose a node for a random plan, and whether the task repeats. A leader's task runs only once."""
        if self.task.on_leader:
            return Draw(None, {})
        repeats = {"every": random.choice([0.1, 0.3, 1.0])} if room.turn % 2 == 0 else {}
        return Draw(f"one of {self.role}" if self.role else "one", repeats)

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Check that a task of the leader aims at no other node."""
        if self.task.on_leader and entry.target not in (None, *cluster.leaders):
            raise UsageError(f"{entry.id}: {self.name} always runs on the leader; leave out the target.")

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Start the task on the target, a random node by default."""
        if self.task.on_leader:  # each attempt looks for the leader anew, so it can begin without one
            of_role = view.cluster.sets.get(self.role, view.nodes)
            leading = tuple(node for node in view.leading[view.cluster.leaders[0]] if node in of_role)
            nodes = leading[:1] or choose(view, random, 1, of_role)
        else:
            nodes = _targets(entry, view, random, self.role)
        tasks = in_steps(entry, view, *(Maintain(node, entry.id, self.name, self.every) for node in nodes))
        undo = (Call(nodes[0], self.task.undo),) if self.task.undo else ()
        return dataclasses.replace(
            tasks,
            end=(*tasks.end, *undo),
            # Each node's task may need its grace period, so they are all stopped at once.
            in_order=bool(undo),
            took_effect=Evidence(actions_succeeded("end")),
            has_ended=Evidence(lambda _: True),
        )


@cache
def maintenance_fault(name: str, task: MaintenanceTask, role: str) -> type[Maintenance]:
    """Return the fault for one task of an adapter."""
    attributes: dict[str, object] = {"name": name, "summary": task.summary, "task": task, "role": role}
    attributes |= {"minimum_nodes": 2 if task.on_leader else 1, "__module__": __name__}
    return type(Maintenance.__name__, (Maintenance,), attributes)


class Command(Fault):
    """Run the command of a `@fault` method on the target, and that of its `undo` at the end.

    It took effect if the command exited with status 0.
    """

    declared: ClassVar[CommandFault]

    def draw(self, random: Random, room: Room) -> Draw:
        """Draw a node of the fault's role."""
        del random
        return Draw(f"one of {self.declared.role}" if self.declared.role else room.target("one"), {})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Check that the target is of the fault's role: other nodes have no command for it."""
        role = self.declared.role
        target = entry.target
        aim = read_aim(target, cluster) if isinstance(target, str) else None
        nodes = target if isinstance(target, tuple) else aim.names if aim else cluster.nodes
        if role and target is not None and not set(nodes) <= set(cluster.sets[role]):
            raise UsageError(
                f'{entry.id}: {self.name} is a fault of the role {role}; aim it at "one of {role}".'
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Run the command on the target, a random node by default."""
        nodes = _targets(entry, view, random, self.declared.role)
        declared = self.declared
        commands = (RunCommand(node, entry.id, self.name, "begin", declared.damages) for node in nodes)
        steps = in_steps(entry, view, *map(Kill, nodes if declared.stopped else ()), *commands)
        # Each node's steps keep their order anyway, and a server may not start until its peers do.
        return dataclasses.replace(steps, in_order=False)


@cache
def command_fault(name: str, declared: CommandFault) -> type[Command]:
    """Return the fault for one `@fault` method of an adapter."""
    attributes = {"name": name, "summary": declared.summary, "declared": declared, "__module__": __name__}
    return type(Command.__name__, (Command,), attributes | {"stops_nodes": declared.stopped})


def _targets(entry: PlannedFault, view: ClusterView, random: Random, role: str) -> tuple[str, ...]:
    if entry.target is None and role:
        return choose(view, random, 1, view.cluster.sets[role])
    return resolve(entry, view, random, default=1)


def throughout(entry: PlannedFault, task: Fault) -> PlannedFault:
    """Return a planned maintenance task changed to repeat frequently on all nodes, or on the leader.

    Any crash during that time may then interrupt it.
    """
    assert isinstance(task, Maintenance)
    everywhere = f"all of {task.role}" if task.role else "all"
    return replace(
        entry, target=None if task.task.on_leader else everywhere, parameters={"every": TASK_SECONDS}
    )
