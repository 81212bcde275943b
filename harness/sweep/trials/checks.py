"""Checks the history after each trial, to tell which of the trials in a run broke a property.

This check only decides whether the run goes on to its next trial. The run's verdict is computed at its end,
as usual. The check may run the workload's final operations, and keeps those out of the history.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.result import CheckResult
from splitbrain.histories import build_history
from splitbrain.systems.contract import SECOND

from ...judging.checks import RecordedRun, check_run
from ...judging.gather import history_of_workload
from ...judging.rules.exits import crash
from ...judging.rules.judgement import CRASH_CHECK

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...runner.loop import EventLoop
    from ...runner.prepare import Prepared
    from ...workloads.base import Workload
    from .log import TrialRecord
    from .script import KeptHistory

    Lines = Sequence[Mapping[str, Any]]

CHECK_SECONDS = 5.0
"""The time limit for the check after a trial, during which every message of the cluster waits.

A check that takes longer is left to the end of the run.
"""
REHEARSAL_NS = 60 * SECOND


class TrialChecks:
    """Checks the history between the trials of a run.

    Properties that need the nodes' notes are left to the end of the run, since the notes are still on the
    hosts.
    """

    def __init__(self, prepared: Prepared, workload: Workload, loop: EventLoop, history: KeptHistory) -> None:
        resolved, self._spec = prepared.resolved, prepared.spec
        self._workload = workload
        self._loop = loop
        self._history = history
        of_operations = [prop for prop in resolved.promises if not prop.reads]
        self._resolved = replace(resolved, promises=of_operations)
        self._checks_all = len(of_operations) == len(resolved.promises)
        self._broken_keys: list[Any] = []
        self.has_rehearsed = False

    def check(self, record: TrialRecord, own_key: Any) -> bool:
        """Check the history after a trial, and store the result in the trial's record.

        Returns whether the next trial could still be judged, which it can't if the same violation would be
        seen again. `own_key` is a key that no other trial uses, or None.
        """
        rehearsal, is_complete = self._rehearse()
        results = self._results(rehearsal)
        record.broken = _kinds(results)
        record.passed = self._checks_all and is_complete and all(result.valid is True for result in results)
        if not record.broken:
            return True
        if own_key is None or _kinds(self._results(())) != record.broken:
            return False  # an audit found it, and would go on finding it
        self._broken_keys.append(own_key)
        return not _kinds(self._results(rehearsal))

    def _rehearse(self) -> tuple[Lines, bool]:
        """Run the workload's final operations between two trials, without adding them to the history.

        Return their history lines, and whether they ran completely. Final operations that change data are not
        run.
        """
        workload = self._workload
        loop = self._loop
        spec = self._spec
        # An audit can be repeated. A drain, or the final operations of a model, change what they look at.
        if workload.awaited_notes:
            return (), False
        final = workload.final_generator(workload.settle(spec.workload_options), Random(spec.seed))
        if final is None or workload.model:
            return (), final is None
        self.has_rehearsed = True
        deadline = loop.backend.now() + REHEARSAL_NS
        loop.interpreter.longer_timeouts = dict.fromkeys(workload.slow_functions, REHEARSAL_NS)
        with self._history.aside() as lines:
            has_ended = loop.final(final, lambda: deadline)
            loop.act(loop.interpreter.abandon(loop.backend.now()))
        return lines, has_ended and any(line["type"] == "ok" for line in lines[-1:])

    def _results(self, rehearsal: Lines) -> list[CheckResult]:
        kept = (
            line for line in (*self._history.lines, *rehearsal) if line.get("key") not in self._broken_keys
        )
        members = self._resolved.members(self._spec)
        history = build_history({**line, "index": index} for index, line in enumerate(kept))
        recorded = RecordedRun(
            history=history_of_workload(history, self._resolved),
            members=members,
            notes={member.name: [] for member in members},
            records=(),
            exits=self._loop.exits,
            ended=self._loop.backend.now(),
            reach=(),
        )
        results = check_run(self._resolved, recorded, timeout=CHECK_SECONDS)
        crashes = [crash(exited.node, exited.status, exited.log, exited.time) for exited in recorded.exits]
        if crashes:
            results.append(CheckResult(CRASH_CHECK, False, "exit status", crashes[0].summary, crashes))
        return results


def _kinds(results: Sequence[CheckResult]) -> list[str]:
    return sorted({violation.kind for result in results for violation in result.violations})
