"""What the clients of a simulated run send: the operations that its case lists, or else its workload's.

The workload's operations are paced at the case's rate. A workload may wait for nodes' notes, such as the end
of a job, and `Load.pass_on` hands those over. A case is the `RunSpec` of one simulated run, and a note is an
event that a node records.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET

from splitbrain.systems.contract import SECOND

from ..generators import Liftable, lift
from ..generators.timing import PAIR_PERIOD, with_pairs
from ..runner.loop import paced_operations
from ..runner.script import script
from ..spec.run_spec import is_quick
from .bursts import Bursty

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

    from ..runner.fact_recorder import FactRecorder
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec


class Load:
    """Supplies the operations that the clients send in one simulated run.

    It holds a single workload object for the whole run, since the final operations depend on the earlier
    ones.
    """

    def __init__(self, case: RunSpec, resolved: Resolved, recorder: FactRecorder) -> None:
        self.workload = resolved.workload_for(case)
        self._case = case
        self._recorder = recorder
        self._notes_passed_on: dict[str, int] = {}
        """By node, how many of its notes the workload has been offered."""

    def operations(self) -> Liftable:
        """Return the generator of the run's operations, not including the final ones after the faults.

        They are those that the case lists, or else the workload's, paced at the case's rate.
        """
        case = self._case
        if case.operations is not None:
            return script(case.operations, case.concurrency)
        paced = paced_operations(case, self.workload)
        if case.rate and case.bursts:
            return Bursty(lift(paced), round(1 / case.rate * SECOND), case.bursts)
        # At a low rate, operations would seldom overlap. So now and then two are sent at the same moment.
        return with_pairs(PAIR_PERIOD, paced) if case.mix and case.mix.sparse else paced

    def pass_on(self, notes: Mapping[str, Sequence[NodeNote]]) -> None:
        """Pass the nodes' new notes to the workload and the recorder, if the workload awaits their kind."""
        has_final_operations = self._case.operations is None or self._case.closing
        if not (self.workload.awaited_notes and has_final_operations):
            return
        for node, node_notes in notes.items():
            for note in node_notes[self._notes_passed_on.get(node, 0) :]:
                if note.kind in self.workload.awaited_notes:
                    self.workload.take_note(node, note.kind, note.fields)
                    self._recorder.take_note(node, note.kind, note.fields, note.time)
            self._notes_passed_on[node] = len(node_notes)


def why_answers_may_lack(case: RunSpec, resolved: Resolved) -> str:
    """Return why a correct system may leave a request unanswered in this case, apart from planned faults.

    An example is "nodes crash at chosen steps". Some workloads treat each missing answer as a violation,
    unless the history shows a fault. For such a workload, the caller writes this reason into the history. The
    result is "" for other workloads, or if there is no such reason.
    """
    if case.mix is UNSET or not resolved.workload.needs_every_answer:  # cases from before 0.8.0 have no mix
        return ""
    if case.crash_points:
        return "nodes crash at chosen steps"
    if not is_quick(case):
        return "the network or the disks are slow, or lose messages"
    if case.operation_timeout < resolved.system.defaults.get("operation_timeout", 0):
        return f"clients wait for only {case.operation_timeout:g} s"
    return ""
