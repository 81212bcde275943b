"""Checks that workers wrote as often as the operations predict.

The first, quick run of trials without faults (`lessons.py`) doesn't wait for the background after each call.
So it can't tell which call a worker's write belongs to. But it shows what each operation causes on a fresh
key, and how often each one did its work. If the run has as many writes as that predicts, they are repetitions
of steps. Otherwise some call has caused more or fewer, and the thorough run has to find out which.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...faults.trials import NAMES_OTHER_KEY, REQUEST_NAMES_KEY
from .lessons import Purpose

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...faults.trials import MessagePoint
    from ...runner.trials.idle import Polling
    from ...spec.trial_log import TrialLog
    from .operation_runs import OperationRun
    from .scenarios import Lessons, Scenario


def background_writes_add_up(log: TrialLog, lessons: Lessons, on_fresh_keys: Iterable[Scenario]) -> bool:
    """Return whether a run has each write of the background as often as its operations predict."""
    predicted: Counter[MessagePoint] = Counter()
    for scenario in on_fresh_keys:
        times = _times_at_work(scenario, lessons.runs)
        for step, writes in scenario.steps.items():
            # A poll that finds work is not counted. The writes that follow it are.
            if writes and step.kind in scenario.background and not step.is_known_by_reply:
                predicted[step.kind] += times
    seen = _count_writes(log, lessons.polling)
    return all(seen[kind] == count for kind, count in predicted.items())


def _times_at_work(scenario: Scenario, runs: Sequence[OperationRun]) -> int:
    """Return how many calls of an operation made the writes that it waits for on a fresh key."""
    name = scenario.script.operation
    usual = {step.kind for step, writes in scenario.steps.items() if writes} & scenario.awaited
    at_work = {
        run: usual
        <= {message.kind for message in run.messages if message.may_write and run.may_await(message)}
        for run in runs
        if run.script.operation == name
    }
    # The calls before and after an operation have no record. Each is taken to do what it did in the trial of
    # the same sequence of calls, or else to do its work.
    by_calls = {
        (*run.script.before, name): has_worked
        for run, has_worked in at_work.items()
        if run.purpose in (Purpose.ALONE, Purpose.AFTER)
    }
    times = sum(at_work.values())
    for run in runs:
        calls = (*run.script.before, run.script.operation, *run.script.then)
        others = (
            place for place, call in enumerate(calls) if call == name and place != len(run.script.before)
        )
        times += sum(by_calls.get(calls[: place + 1], True) for place in others)
    return times


def _count_writes(log: TrialLog, polling: Polling) -> Counter[MessagePoint]:
    """Count the writes of each kind. One that the idle system sends too counts only if it names a key."""
    in_trials = (message for record in log.trials for message in (*record.messages, *record.others))
    return Counter(
        message.kind
        for message in (*log.between, *in_trials)
        if message.may_write
        if not polling.has(message.kind) or {REQUEST_NAMES_KEY, NAMES_OTHER_KEY}.intersection(message.marks)
    )
