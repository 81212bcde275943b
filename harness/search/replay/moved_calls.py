"""Re-aims the faults of a recorded plan after a fix has changed the disk calls that they were aimed at.

A shrunk plan strikes at one call, and the usual fix removes that call or adds others around it. The plan
would then never strike, or miss a bug that has only moved. So the replay also strikes before and after each
call that the server now makes, or only at the new ones if the recorded call is still there.

A shrunk plan has only the faults that its failure needs. A fault is injected (it strikes) when its trigger
(`fault.when`) sees a call on the server's disk. A call is named by its `effect`, such as `fsync wal/*.log`,
and by the call that it `follows`. The trigger's `where` may hold:

    follows    the previous call on the file
    phase      whether to strike before or after the call
    recovery   strike while the server restarts, and not while it serves
    failing    the fault makes the call fail, which is possible only before it, and only for `FAILING_CALLS`
    besides    files whose calls don't count

The replay calls `Aims.look` after a run, and `next_aim` and `plan_for` before the next. It counts the
`passes` itself.
"""

from __future__ import annotations

from collections import Counter
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ...agent.disk.crash_points import ANY_POINT, FAILING_CALLS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...backends.events import DiskPoint
    from ...faults.plan import Plan, PlannedFault, Trigger

PASSES_AT_EACH_CALL = 2


class Aim(NamedTuple):
    """Where to inject a fault: `phase` (before or after) a disk call, named with the call it follows."""

    effect: str
    follows: str
    phase: str

    def __str__(self) -> str:
        return f"{self.phase} `{self.effect}`"


class Aims:
    """Chooses the disk calls at which the replays of a real run inject their fault.

    A fix may add or remove disk calls, so the recorded plan alone may no longer test the bug.
    `recorded_calls` are the calls of the run that failed.
    """

    def __init__(self, plan: Plan, recorded_calls: Sequence[DiskPoint]) -> None:
        self._plan = plan
        self._recorded = {(call.effect, call.follows) for call in recorded_calls}
        self._moving = [fault for fault in plan.faults if _aims_at_a_call(fault)]
        """The faults that `plan_for` gives a new aim."""
        self.removed: list[str] = []
        """The calls at which the plan aims, and that the server no longer makes."""
        self.passes: Counter[Aim] = Counter()
        """For each newly chosen disk call, how many runs with a fault at that call have passed."""
        self._has_looked = False

    def look(self, calls: Sequence[DiskPoint], *, has_fired: bool) -> bool:
        """Compare a replay's disk calls with the recorded ones, and return whether faults must aim at others.

        Only the first replay with a verdict is used. `has_fired` says whether all its triggers fired. If one
        didn't although the server still makes its call, that replay teaches nothing, and the next one is
        used.
        """
        missing = [fault for fault in self._moving if not any(_fits(fault.when, call) for call in calls)]
        is_telling = has_fired or missing
        if self._has_looked or not self._moving or not is_telling:
            return False
        self._has_looked = True
        if not has_fired:
            self._moving = missing
            self.removed = sorted({fault.when.effect for fault in missing if fault.when})
        where = self._moving[0].when.where if self._moving[0].when else {}
        for call in calls:
            is_new = (call.effect, call.follows) not in self._recorded
            is_made = call.recovering if where.get("recovery") else call.serving
            can_strike = not where.get("failing") or call.effect.partition(" ")[0] in FAILING_CALLS
            if is_made and can_strike and (is_new or self.removed):
                for phase in ("before",) if where.get("failing") else ("before", "after"):
                    self.passes[Aim(call.effect, call.follows, phase)] = 0
        return bool(self.passes or self.removed)

    def next_aim(self) -> Aim | None:
        """Return the disk call to inject the fault at next, or None if the recorded plan should run.

        It is the call at which the server has survived the fault least often.
        """
        least = min(self.passes, key=self.passes.__getitem__, default=None)
        return least if self.removed or not self.are_covered else None

    @property
    def are_covered(self) -> bool:
        """Whether the server has survived the fault often enough at each newly chosen disk call."""
        return all(passes >= PASSES_AT_EACH_CALL for passes in self.passes.values())

    def plan_for(self, aim: Aim) -> Plan:
        """Return the recorded fault plan with its faults aimed at another disk call."""
        faults = (_aim_fault(fault, aim) if fault in self._moving else fault for fault in self._plan.faults)
        return replace(self._plan, faults=tuple(faults))


def _aims_at_a_call(fault: PlannedFault) -> bool:
    return fault.when is not None and fault.when.on_disk and fault.when.effect != ANY_POINT


def _fits(trigger: Trigger | None, call: DiskPoint) -> bool:
    """Return whether a trigger matches a call that was made. A bare `fsync` matches that of any file."""
    assert trigger is not None
    effect = trigger.effect if " " in trigger.effect else f"{trigger.effect} *"
    is_made = call.recovering if trigger.where.get("recovery") else call.serving
    follows = trigger.where.get("follows", "*")
    return bool(is_made) and fnmatchcase(call.effect, effect) and fnmatchcase(call.follows, follows)


def _aim_fault(fault: PlannedFault, aim: Aim) -> PlannedFault:
    assert fault.when is not None
    where = {**fault.when.where, "follows": aim.follows, "phase": aim.phase}
    where.pop("besides", None)
    return replace(fault, when=replace(fault.when, effect=aim.effect, where=where, skip=0))
