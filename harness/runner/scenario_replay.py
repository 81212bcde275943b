"""Takes the recorded steps of a real scenario again, without its test.

Three things differ from one real run to the next, and a replay follows them as the test would have:

    timing    a step waits for its milestones (`spec/scenario.py`), and no less than the test did
    leaders   if another node leads where the test waited for a leader, the two swap their parts
    results   a value that the test had got from the system, such as a lease's ID, is replaced by the new one

If a step can't be taken, the run is recorded as cut short, so that it doesn't pass for a fix.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..errors import UsageError
from ..spec.scenario import BeginStep, EndStep, InvokeStep, LeaderStep
from .scenario_stage import OPEN_END, end_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..spec.run_spec import RunSpec
    from ..spec.scenario import Step
    from .scenario_stage import Stage

LEAST_PATIENCE = 30 * SECOND
"""How much longer than the original test a replay waits for an event, unless the liveness timeout is more."""


class _OffCourseError(Exception):
    """Raised when a replay can't repeat a recorded step of a scenario. The message says why."""


class RecordedSteps:
    """Replays the recorded steps of a test on real processes, in place of the test itself."""

    needs = ()

    def __init__(self, spec: RunSpec) -> None:
        self._spec = spec
        self._steps = spec.scenario or ()
        self._entries = {entry.id: entry for entry in spec.plan.faults}
        """The plan's faults by id.

        A shrunk plan may lack some that the steps name. Those steps are skipped.
        """
        self._parts = {node: node for node in spec.names}
        """For each node of the recorded run, the node that plays its part in this replay."""
        operations = (step for step in self._steps if isinstance(step, InvokeStep))
        self._needed = {end_of(number): number for number, step in enumerate(operations) if step.must_succeed}

    def recorded(self, spec: RunSpec) -> RunSpec:
        """Return `spec` unchanged, so that the stored replay has the same steps as the original run."""
        return spec

    def direct(self, stage: Stage) -> None:
        self._stage = stage
        for number, step in enumerate(self._steps, start=1):
            try:
                self._wait_for_turn(step)
                self._take(step)
            except (_OffCourseError, UsageError) as error:
                if not stage.is_over:
                    why = str(error).removesuffix(".")
                    stage.run.record(cut=f"its step {number} could not be repeated ({why})")
                return

    def _wait_for_turn(self, step: Step) -> None:
        stage = self._stage
        due = stage.run.now() + step.gap
        for name in step.after:
            is_of_operation = name.startswith("operation ")
            if is_of_operation or name.rpartition(" ")[0] in self._entries:
                due = max(due, self._wait_for_milestone(name, step.gap) + step.rest)
        self._wait(lambda: False, due)

    def _wait_for_milestone(self, name: str, expected: int) -> int:
        """Wait for an event that a step depends on, such as "operation 3 ended", and return its time."""
        stage = self._stage
        self._insist(lambda: name in stage.milestones(), f"it waited in vain until {name}", expected)
        if name in self._needed and (line := stage.completions[self._needed[name]])["type"] != "ok":
            raise _OffCourseError(
                f"a {line['f']} before it had to succeed, but ended with {line.get('error')}"
            )
        return stage.milestones()[name]

    def _take(self, step: Step) -> None:
        if isinstance(step, InvokeStep):
            self._stage.invoke(replace(step, nodes=self._renamed(step.nodes), value=self._value(step)))
        elif isinstance(step, BeginStep) and step.id in self._entries:
            self._begin(step)
        elif isinstance(step, EndStep):
            self._stage.end(self._entries.keys() & step.ids)
        elif isinstance(step, LeaderStep):
            self._follow_leader(step)

    def _value(self, step: InvokeStep) -> Any:
        if step.result_of is None:
            return step.value
        source = self._stage.completions.get(step.result_of, {})
        if source.get("type") != "ok" or type(source["value"]) is not type(step.value):
            raise _OffCourseError(f"operation {step.result_of} did not give the value for its {step.f}")
        return source["value"]

    def _begin(self, step: BeginStep) -> None:
        entry = self._entries[step.id]
        self._stage.begin(
            replace(
                entry,
                lasts=step.seconds or OPEN_END,
                target=self._renamed(entry.target),
                parameters=self._renamed(entry.parameters),
                when=entry.when and replace(entry.when, node=self._renamed(entry.when.node)),
            )
        )
        if entry.when is not None:
            self._insist(lambda: not self._stage.is_arming, f"the trigger of {step.id} could not be set")

    def _follow_leader(self, step: LeaderStep) -> None:
        """Wait for a leader as the test did. If another node leads this time, swap the two in later steps."""
        groups = {member.name: (member.role, member.group) for member in self._spec.members}
        alike = [node for node in step.among if groups[node] == groups[step.found]]

        def found() -> list[str]:
            leading = self._stage.nemesis.leading()[step.kind]
            return [node for node in alike if self._parts[node] in leading]

        self._insist(found, f"none of {', '.join(self._renamed(alike))} became the leader")
        other = found()[0]
        self._parts[step.found], self._parts[other] = self._parts[other], self._parts[step.found]

    def _renamed(self, value: Any) -> Any:
        """Replace each node name in `value` by the name of the node that plays its part in this replay.

        The two differ if another node has become the leader than in the recorded run.
        """
        if isinstance(value, str):
            return self._parts.get(value, value)
        if isinstance(value, list | tuple):
            return type(value)(map(self._renamed, value))
        if isinstance(value, dict):
            return {name: self._renamed(item) for name, item in value.items()}
        return value

    def _insist(self, condition: Callable[[], object], otherwise: str, expected: int = 0) -> None:
        """Wait for a condition, and give up the replay with the message `otherwise` if it never holds.

        `expected` is how long the test had to wait for it.
        """
        run = self._stage.run
        if not condition():
            self._wait(
                condition, run.now() + expected + max(LEAST_PATIENCE, run.facts().longest_liveness_timeout)
            )
        if not condition():
            raise _OffCourseError(otherwise)

    def _wait(self, condition: Callable[[], object], limit: int) -> None:
        stage = self._stage
        stage.run.loop.phase(
            "main", lambda now: stage.is_over or now >= limit or bool(condition()), by=[limit]
        )
        if stage.is_over:
            raise _OffCourseError
