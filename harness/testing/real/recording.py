"""Records the steps of a test on real processes, so that `runner/scenario_replay.py` can take them again."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...spec.scenario import InvokeStep

if TYPE_CHECKING:
    from ...faults.plan import PlannedFault
    from ...runner.scenario_stage import Stage
    from ...spec.run_spec import RunSpec
    from ...spec.scenario import Step

SHORTEST_SECONDS = 0.001


class Recording:
    """The steps that a test has taken on real processes. `entries` are the faults that they began."""

    def __init__(self, stage: Stage) -> None:
        self.entries: list[PlannedFault] = []
        self._stage = stage
        self._steps: list[Step] = []
        self._last_step = stage.run.now()
        self._milestones_seen = 0
        self._completions_seen = 0
        self._origins: dict[str, int | None] = {}
        """By `repr`, the operation that first returned each value, or None if the test used it first."""

    def timed(self, step: Step) -> Step:
        """Return a test's next step with its timing, so that a replay can take it at the same point.

        The timing is the time since the previous step, and the events that have happened since.
        """
        now = self._stage.run.now()
        reached = dict(islice(self._stage.milestones().items(), self._milestones_seen, None))
        if isinstance(step, InvokeStep):
            step = replace(step, result_of=self._origin_of(step.value))
        rest = now - max(reached.values(), default=now)
        return replace(step, gap=now - self._last_step, after=tuple(reached), rest=rest)

    def add(self, step: Step) -> None:
        """Record a step that has been taken, as `timed` returned it."""
        self._steps.append(step)
        self._last_step += step.gap
        self._milestones_seen += len(step.after)

    def _origin_of(self, value: Any) -> int | None:
        """Return the number of the earlier operation that returned `value` to the test, or None.

        It is None if the test used the value before any operation returned it, or if the value is neither an
        integer nor a string.
        """
        completions = self._stage.completions
        for number, line in islice(completions.items(), self._completions_seen, None):
            if line["type"] == "ok":
                self._origins.setdefault(repr(line["value"]), number)
        self._completions_seen = len(completions)
        return self._origins.setdefault(repr(value), None) if type(value) in (int, str) else None

    def add_to(self, spec: RunSpec) -> RunSpec:
        """Return a run's specification with the recorded steps, and a plan of the faults as they happened."""
        duration = round(self._last_step / SECOND + 2 * SHORTEST_SECONDS, 3)
        faults = tuple(replace(entry, lasts=self._lasted(entry, duration)) for entry in self.entries)
        return replace(
            spec, scenario=self._as_they_went(), plan=replace(spec.plan, duration=duration, faults=faults)
        )

    def _lasted(self, entry: PlannedFault, duration: float) -> float:
        fault = self._stage.nemesis.status.occurrences[entry.id]
        if fault.began is None or fault.ended is None:
            seconds = min(entry.lasts, duration - entry.instant)
        else:
            seconds = (fault.ended - fault.began) / SECOND
        return max(round(seconds, 3), SHORTEST_SECONDS)

    def _as_they_went(self) -> tuple[Step, ...]:
        """Return the recorded steps. An operation that did not succeed here need not succeed in a replay."""
        steps = list(self._steps)
        places = (place for place, step in enumerate(steps) if isinstance(step, InvokeStep))
        for number, place in enumerate(places):
            if self._stage.completions.get(number, {}).get("type") != "ok":
                steps[place] = replace(steps[place], must_succeed=False)
        return tuple(steps)
