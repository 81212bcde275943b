"""Steps that come only on some calls, as when a program fetches numbers in blocks.

Such a step does not follow from its scenario, so a trial on a shared cluster meets it only by chance. If the
operation's first call has it too, there are two ways to it on a new cluster:

- the first call itself;
- the *lead-up*: the calls that a node had got in the lesson, when the step came again.

Neither stands for the other, since only a later call has an old block to fall back on.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from .grid import Script
from .lessons import Purpose
from .message_faults import script_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .calls import Calls
    from .grid import Experiment
    from .operation_runs import OperationRun

CallsByKey = list[list[str]]
"""The names of some calls in their order, with a list for each key."""


class OccasionalSteps:
    """`at_first_calls` are the experiments at those steps of a first call that later calls may lack.

    `runs` are those of the lesson.
    """

    def __init__(
        self, calls: Calls, at_first_calls: Sequence[Experiment] = (), runs: Sequence[OperationRun] = ()
    ) -> None:
        self._calls, self._at_first_calls, self._runs = calls, at_first_calls, runs

    def at_first_call(self, later: Experiment) -> list[Experiment]:
        """Return the experiments at its node's first call, if one of them has its step, fault and rival."""
        script = script_of(later)
        if script.is_first or len(script.faults) > 1:
            return []
        own = [other for other in self._at_first_calls if _place_of(other) == _place_of(later)]
        wanted = later.step, later.fault, later.rival
        return own if any((other.step, other.fault, other.rival) == wanted for other in own) else []

    def lead_up(self, experiment: Experiment) -> list[Script]:
        """Return the trials that bring a new cluster to an occasional step. A first try is left to chance."""
        is_repeated = experiment.attempts or experiment.was_turned_away or experiment.found
        if not is_repeated or not self.at_first_call(experiment):
            return []
        script = script_of(experiment)
        set_up = Counter(script.before * (1 + script.has_two_keys))  # the trial makes these calls itself
        for earlier in self._calls_before_step(script):
            if set_up <= Counter(name for names in earlier for name in names):
                own_node, rivals_node = script.nodes
                scripts = list(self._scripts(_without_last(set_up, earlier), own_node))
                if script.rival is not None and rivals_node != own_node and self._calls.has_several_nodes:
                    scripts += self._scripts(earlier, rivals_node)  # or the rival would not take the step
                return scripts
        return []

    def _calls_before_step(self, script: Script) -> Iterator[CallsByKey]:
        """Yield what a node had been asked, for each later call of the lesson that had a script's step."""
        by_node: dict[int, CallsByKey] = {}
        for run in self._runs:
            earlier = by_node.setdefault(run.script.nodes[0], [])
            if not run.script.goes_on:
                earlier.append([])
            earlier[-1] += run.script.before
            has_step = any(point.kind == script.faults[0].at.kind for point, _ in run.points)
            if has_step and run.script.operation == script.operation and run.purpose is not Purpose.FIRST:
                yield [list(names) for names in earlier]
            earlier[-1] += (run.script.operation, *run.script.then)

    def _scripts(self, by_key: CallsByKey, node: int) -> Iterator[Script]:
        """Yield a trial for each key, unless it has only a set-up that is no operation of the workload."""
        for names in by_key:
            if names and names[-1] in self._calls.names:
                yield Script(names[-1], tuple(names[:-1]), nodes=(node, node))


def _without_last(unwanted: Counter[str], by_key: CallsByKey) -> CallsByKey:
    """Return the calls without the last ones that have these names."""
    rest = [list(names) for names in by_key]
    for name in unwanted.elements():
        next(names for names in reversed(rest) if name in names).remove(name)
    return rest


def _place_of(experiment: Experiment) -> tuple[str, int]:
    """Return the operation and its node. Another node may run other code."""
    script = script_of(experiment)
    return script.operation, script.nodes[0]


def remark_on_occasional_steps(missed: Experiment) -> str:
    return (
        f"Some steps of {script_of(missed).operation} seem to come only now and then, so they are tried on "
        "new clusters: at the first call, and at a later one."
    )
