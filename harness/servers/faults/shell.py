"""The faults of a system that is already running: the user's own commands (`running/`).

splitbrain has not started such a system, so it can't kill or partition its nodes by itself. The user gives a
command that begins a fault, and may give one that ends it and a probe, whose output shows whether the fault
is on. The nodes are the system's endpoints, the URLs that the user has named.

Like any fault, a `ShellFault` only describes what to do. `draw` chooses its target for a random plan, and
`begin` returns the actions that begin and end it.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, ClassVar

from ...backends.base import RunCommand
from ...faults.base import Draw, Fault, Injection, Room
from ...faults.evidence import Evidence, Observation
from ...faults.targets import ClusterView, resolve

if TYPE_CHECKING:
    from collections.abc import Sequence
    from random import Random

    from ...faults.plan import PlannedFault


class ShellFault(Fault):
    """Run one command to begin the fault, and a second one, if given, to end it.

    That a command succeeded shows nothing. The fault took effect if its probe's answer changed. Otherwise
    that is left open, for the judge to see whether clients noticed it (`running/rules.py`).
    """

    overlaps = False  # nobody knows what two of them do to each other
    is_slow_to_begin = True
    role: ClassVar[str]
    """The role of the running system's endpoints."""
    is_aimed: ClassVar[bool]
    """Whether the fault hits a single endpoint. If not, all endpoints count as hit."""

    def draw(self, random: Random, room: Room) -> Draw:
        del random
        return Draw(f"one of {self.role}" if room.aim else "one", {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        node, *_ = resolve(entry, view, random, default=1)
        begin, end = (RunCommand(node, entry.id, self.name, step) for step in ("begin", "end"))
        nodes = (node,) if self.is_aimed else tuple(view.cluster.sets.get(self.role, view.nodes))
        # `lost` says that these nodes may fail to answer while the fault is on.
        return Injection(nodes, (begin,), (end,), took_effect=Evidence(_probe_changed), lost=nodes)


def _probe_changed(observations: Sequence[Observation]) -> bool | None:
    """Return True if the probe's answer changed, and otherwise None: the effect is not known."""
    return any(seen.outcome.get("changed") for seen in observations) or None


@cache
def shell_fault(name: str, role: str, *, is_aimed: bool) -> type[ShellFault]:
    """Return a subclass of `ShellFault` for one of the user's faults. Equal arguments give the same class."""
    attributes = {"name": name, "summary": "your own commands", "role": role, "is_aimed": is_aimed}
    return type(ShellFault.__name__, (ShellFault,), {**attributes, "__module__": __name__})
