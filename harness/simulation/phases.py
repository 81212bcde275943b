"""The operations of a simulated run, phase by phase, as in a real one (`runner/real_phases.py`)."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

from msgspec import UNSET

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators.timing import PAIR_PERIOD, with_pairs
from ..judging.gather import claims_of
from ..judging.rules.thresholds import WAIT_FACTOR, simulated_patience
from ..runner.loop import FINAL_PHASE_TIMEOUT_NS, paced_operations
from ..runner.read_back import Round, visit_keys
from ..spec.run_spec import is_quick
from .bursts import Bursty

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from splitbrain.systems.promise import NodeNote

    from ..generators import Liftable
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

PAUSE_SECONDS = 0.001
"""Before the final operations. When they are listed in a script, their times tell them from earlier ones."""


class Load:
    """The generators of one run. One workload makes all, since its last operations depend on the others."""

    def __init__(self, case: RunSpec, resolved: Resolved) -> None:
        self._case = case
        self._resolved = resolved
        self._workload = resolved.workload_for(case)
        self._heard: dict[str, int] = {}
        """By node, how many of its notes the workload has been offered."""

    def main(self) -> Liftable:
        """Return the operations that go on during the faults and the recovery."""
        case = self._case
        paced = paced_operations(case, self._workload)
        if case.rate and case.bursts:
            return Bursty(gen.lift(paced), round(1 / case.rate * SECOND), case.bursts)
        return with_pairs(PAIR_PERIOD, paced) if case.mix and case.mix.sparse else paced

    def final(self, lines: Sequence[Mapping[str, Any]]) -> Liftable:
        """Return the final operations and the reads of every key. `lines` is the growing history."""
        case = self._case
        workload = self._workload
        options = workload.settle(case.workload_options)
        random = Random(f"{case.seed}/final")
        if case.mix is UNSET:  # such a stored run had final operations that knew nothing of the others
            return self._resolved.workload().final_generator(options, random)
        workload.catch_up_seconds = self._resolved.system.recovery
        final = workload.final_generator(options, random)

        def read_back(_context: gen.Context) -> Liftable:
            keys = {
                repr(line["key"]): line["key"] for line in lines if "key" in line and line["type"] == "ok"
            }
            readable = [key for key in keys.values() if workload.read_back(key, options)]
            if not readable:
                return None
            visits = Round(
                lambda key: workload.read_back(key, options) or {},
                control=readable[-1],
                patience=simulated_patience(self._resolved.system.recovery),
                is_service_owed=lambda: False,  # the check of liveness has seen to that
                is_divided=False,
                needs_ok=True,
            )
            nodes = len(self._resolved.served(case))
            return visit_keys(readable, visits, concurrency=case.concurrency, nodes=nodes)

        rounds = [_Once(read_back)] if case.mix.is_wide else []
        return gen.phases(gen.sleep(PAUSE_SECONDS), final, *rounds) if rounds or final is not None else None

    def pass_on(self, notes: Mapping[str, Sequence[NodeNote]]) -> None:
        """Tell the workload the notes that it awaits, as far as they are new."""
        if self._workload.awaited_notes:
            for node, node_notes in notes.items():
                for note in node_notes[self._heard.get(node, 0) :]:
                    if note.kind in self._workload.awaited_notes:
                        self._workload.take_note(node, note.kind, note.fields)
                self._heard[node] = len(node_notes)


@dataclass(frozen=True, slots=True)
class _Once(gen.Generator):
    """The generator that `make` returns when its first operation is wanted."""

    make: Callable[[gen.Context], Liftable]

    def op(self, context: gen.Context) -> gen.Answer:
        return gen.lift(self.make(context)).op(context)


def final_timeout(case: RunSpec, resolved: Resolved) -> int:
    """Return the nanoseconds that final operations may take. They may wait for jobs, or for a key."""
    if case.mix is UNSET:
        return FINAL_PHASE_TIMEOUT_NS
    for_jobs: int = claims_of(case, resolved).get("job_patience", 0) if resolved.workload.awaited_notes else 0
    return FINAL_PHASE_TIMEOUT_NS + WAIT_FACTOR * max(for_jobs, simulated_patience(resolved.system.recovery))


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
