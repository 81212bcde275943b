"""Measures how long each operation takes without faults, so that trials can tell slow from blocked."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..faults.trials import KILL
from .baseline import Purpose
from .trials.background import MIN_QUIET_SECONDS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..faults.trials import Trial
    from .baseline import BaselineCall
    from .grid import TrialOutline
    from .scenarios import OperationInState

SECOND_TRY_SECONDS = 0.5
"""A second try allows for an operation that is this much slower than it has ever been."""
RESTART_SECONDS = 1.0


class Pace:
    """How long each operation took without faults, and which operations leave work to the background."""

    def __init__(
        self,
        made: Sequence[BaselineCall] = (),
        scenarios: Sequence[OperationInState] = (),
        *,
        has_jobs: bool = False,
    ) -> None:
        self._warm: dict[str, float] = defaultdict(float)
        self._cold: dict[str, float] = defaultdict(float)
        """The seconds that each operation took on a new cluster."""
        for call in made:
            longest = self._cold if call.purpose is Purpose.FIRST else self._warm
            longest[call.name] = max(longest[call.name], (call.record.completed - call.record.began) / SECOND)
        background = [
            (scenario, step)
            for scenario in scenarios
            for step in scenario.steps
            if step.expected.may_write
            and not step.is_awaited
            and not has_jobs  # each job is waited for anyway
        ]
        self._with_background = {scenario.way.operation for scenario, _ in background}
        self._has_to_settle = any(
            step.point.asker not in scenario.calls[0].rest.workers for scenario, step in background
        )
        """Whether some service keeps working after it has answered a call.

        Trials must then wait, or its messages would be taken for those of the next call.
        """

    def timed(self, trial: Trial, *, is_first: bool = False, is_second_try: bool = False) -> Trial:
        """Return `trial` with its expected duration filled in, and whether to wait for background work."""
        names = {call.f for call in (trial.operation, trial.rival) if call is not None}
        seconds = max(self._warm[name] for name in names)
        if is_first:
            seconds = max(seconds, *(self._cold[name] for name in names))
        if is_second_try:
            seconds += SECOND_TRY_SECONDS
        names.update(call.f for call in trial.before)
        listens = self._has_to_settle or not names.isdisjoint(self._with_background)
        # What a set-up leaves to the background would be taken for the steps of the operation.
        settles = listens and (self._has_to_settle or bool(trial.before))
        return replace(trial, takes=round(seconds, 3), listens=listens, settles=settles)

    def seconds_of(self, script: TrialOutline) -> float:
        """Return about how long a trial takes."""
        per_key = (*script.before, *script.reads, *script.then, *script.reads)
        names = (script.operation, script.rival or "", *per_key * (1 + script.has_two_keys))
        calls = sum(self._warm[name] + MIN_QUIET_SECONDS * (name in self._with_background) for name in names)
        return calls + sum(fault.seconds + RESTART_SECONDS * (fault.fault == KILL) for fault in script.faults)
