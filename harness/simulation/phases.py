"""The operations of a simulated run, phase by phase, as in a real one (`runner/real_phases.py`)."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from msgspec import UNSET

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..judging.gather import claims_of
from ..judging.rules.thresholds import WAIT_FACTOR
from ..runner.loop import FINAL_PHASE_TIMEOUT_NS, paced_operations
from ..spec.run_spec import is_quick
from .bursts import Bursty

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.promise import NodeNote

    from ..generators import Liftable
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

PAUSE_SECONDS = 0.001
"""Before the final operations. When they are listed in a script, their times tell them from earlier ones."""


class Load:
    """The generators of one run. One workload makes all, since its last operations depend on the others."""

    def __init__(self, case: RunSpec, resolved: Resolved) -> None:
        self._case, self._resolved = case, resolved
        self._workload = resolved.workload_for(case)
        self._heard: dict[str, int] = {}
        """By node, how many of its notes the workload has been offered."""

    def main(self) -> Liftable:
        """Return the operations that go on during the faults and the recovery."""
        case = self._case
        paced = paced_operations(case, self._workload)
        if case.rate and case.bursts:
            return Bursty(gen.lift(paced), round(1 / case.rate * SECOND), case.bursts)
        return paced

    def final(self) -> Liftable:
        """Return the operations that follow once all is quiet. Call it after `main`."""
        case, workload = self._case, self._workload
        options, random = workload.settle(case.workload_options), Random(f"{case.seed}/final")
        if case.mix is UNSET:  # such a stored run had final operations that knew nothing of the others
            return self._resolved.workload().final_generator(options, random)
        workload.catch_up_seconds = self._resolved.system.recovery
        final = workload.final_generator(options, random)
        return None if final is None else [gen.sleep(PAUSE_SECONDS), final]

    def pass_on(self, notes: Mapping[str, Sequence[NodeNote]]) -> None:
        """Tell the workload the notes that it awaits, as far as they are new."""
        for node, own in notes.items() if self._workload.awaited_notes else ():
            for note in own[self._heard.get(node, 0) :]:
                if note.kind in self._workload.awaited_notes:
                    self._workload.take_note(node, note.kind, note.fields)
            self._heard[node] = len(own)


def final_timeout(case: RunSpec, resolved: Resolved) -> int:
    """Return the nanoseconds that final operations may take. A drain of jobs has its own patience."""
    if case.mix is UNSET or not resolved.workload.awaited_notes:
        return FINAL_PHASE_TIMEOUT_NS
    patience: int = claims_of(case, resolved).get("job_patience", 0)
    return FINAL_PHASE_TIMEOUT_NS + WAIT_FACTOR * patience


def excuse_for_silence(case: RunSpec, resolved: Resolved) -> str:
    """Return why a correct system may leave a request unanswered in this case, apart from planned faults.

    It is asked only for a workload that holds a missing answer against the system, unless the history shows
    a fault.
    """
    if case.mix is UNSET or not resolved.workload.needs_every_answer:
        return ""
    if case.crash_points:
        return "nodes crash at chosen steps"
    if not is_quick(case):
        return "the network or the disks are slow, or lose messages"
    if case.operation_timeout < resolved.system.defaults.get("operation_timeout", 0):
        return f"clients wait for only {case.operation_timeout:g} s"
    return ""
