"""Tells whether a rival really ran against the held operation. One that is refused at once tests no race.

A program may rightly refuse a rival while the held operation has a lock. It may also refuse it only for a
moment, as a guard against double clicks does. So the rival gets a second try, later in the hold. Those that
still fail are counted. If a rival failed in all its races with an operation, the sweep is UNKNOWN.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...faults.trials import FIRST_TWO_NODES, STALL
from .grid import Result
from .message_faults import script_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...faults.trials import MessagePoint
    from ...spec.trial_log import TrialRecord
    from .grid import Experiment
    from .operation_runs import OperationRun
    from .scenarios import Scenario

LATE_RIVAL_SECONDS = 0.5


class Races:
    """What rivals do when nothing is in their way, from the `runs` of a lesson and its `scenarios`."""

    def __init__(self, runs: Sequence[OperationRun] = (), scenarios: Sequence[Scenario] = ()) -> None:
        self._may_fail = {
            run.script.operation
            for run in runs
            if run.record.outcome != "ok" and run.script.nodes == FIRST_TWO_NODES
        }
        self._usual: dict[str, set[MessagePoint]] = {}
        """What an operation waits for: by a scenario's title, and by its own name on a fresh key."""
        for scenario in scenarios:
            kinds = {step.kind for step in scenario.steps} & scenario.awaited
            self._usual.setdefault(scenario.script.operation, kinds)
            self._usual.setdefault(scenario.title, kinds)

    def is_turned_away(self, experiment: Experiment, record: TrialRecord) -> bool:
        """Return whether the rival ended during a short hold, with an error or without its usual requests."""
        script = script_of(experiment)
        if script.rival is None or record.rival_waited or experiment.fault == STALL:
            return False
        # An operation that is its own rival meets the state that the scenario has set up.
        usual = self._usual.get(experiment.group if script.rival == script.operation else script.rival, set())
        sent = {message.kind for message in (*record.messages, *record.others) if message.side == "rival"}
        return record.rival_outcome == "info" or self.has_failed(experiment, record) or not usual <= sent

    def has_failed(self, experiment: Experiment, record: TrialRecord) -> bool:
        """Return whether the rival did not succeed, although it always does without faults."""
        return record.rival_outcome in ("fail", "info") and script_of(experiment).rival not in self._may_fail


def doubts_on_rivals(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Yield a sentence for each rival that failed in all its races with an operation."""
    pairs = defaultdict(list)
    for experiment in experiments:
        script = replace(script_of(experiment), nodes=FIRST_TWO_NODES)  # a node may refuse a second request
        if script.rival is not None:
            pairs[script.operation, script.named_rival].append(experiment)
    for (operation, rival), own in pairs.items():
        if all(experiment.result is Result.OK and experiment.rival_failed for experiment in own):
            yield (
                f"The rival {rival} failed at every step of {operation}, so the two never raced. See that "
                "each node serves it, and switch off whatever limits the rate of requests."
            )


def remarks_on_rivals(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Count the trials that passed with a rival that failed."""
    if count := sum(experiment.result is Result.OK and experiment.rival_failed for experiment in experiments):
        yield (
            f"In {count:,} of the trials that passed, the rival failed while the message was held. If a "
            "lock that expires turned it away, sweep with the fault stall, and its seconds as --lease."
        )
