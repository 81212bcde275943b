"""Runs the checks of a real or simulated run: client history, node notes, crashes and liveness.

The same function checks the files of a run directory and the in-memory results of a simulated run, so
exploration and real runs use the same criteria.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import cycle, islice
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.liveness import check_liveness
from splitbrain.checkers.models import ModelError, ModelMismatch
from splitbrain.checkers.protocols.assertions import Assertions, has_assertions
from splitbrain.checkers.protocols.promises import decide
from splitbrain.checkers.result import CheckResult
from splitbrain.systems.promise import Disturbance, Exit, FaultSpan, NodeNote, Promise, Run

from ..errors import UsageError
from ..plugins import registry
from ..spec.reach import Reach
from ..spec.resolve import CONSISTENCY, LINEARIZABLE, Resolved
from ..verdict import Cause
from .administration import check_administration
from .catching_up import absent_members, check_catching_up
from .elections import check_elections
from .log_growth import check_log_growth
from .rules.exits import crash
from .rules.healthy_spans import healthy_spans, membership_changes
from .rules.thresholds import simulated_patience
from .simulated_keys import check_keys
from .simulated_nodes import check_nodes, lost_with_their_node
from .symptoms import with_symptoms

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from splitbrain.histories import History
    from splitbrain.systems.contract import Member

    from ..backends.events import NodeExited, NodeGaveUp
    from ..faults.occurrence import FaultRecord


@dataclass(frozen=True)
class RecordedRun:
    """The results of a run. `reach` is the reachability over time, which is `certain` only in simulation."""

    history: History
    members: Sequence[Member]
    notes: Mapping[str, Sequence[NodeNote]]
    records: Sequence[FaultRecord]
    exits: Sequence[NodeExited]
    ended: int
    reach: Sequence[Reach]
    certain: bool = False
    waits: Sequence[str] = ()
    """Descriptions of what each node and client was waiting for at the end."""
    epoch: int | None = None
    """True time when the run began, if that is known."""
    margins: Mapping[str, int] = field(default_factory=dict)
    """The error bound of note times in nanoseconds, for each node on another host."""
    quick: bool = True
    """Whether only faults can have slowed the nodes."""
    settled: int | None = None
    """If not `quick`, the time from which only faults could slow them, if any."""
    excused: Sequence[NodeGaveUp] = ()
    concurrency: int = 0
    """The number of client threads, if each node's service is to be checked."""

    @property
    def errors(self) -> Sequence[Reach]:
        """`reach`, with all members counted as silent while a slow or lossy environment excuses them.

        Every change keeps its entry, since a property may ask what began within some span of time.
        """
        if self.quick:
            return self.reach
        everyone = frozenset(each.name for each in self.members)
        before = [each for each in self.reach if self.settled is None or each.time <= self.settled]
        early = [Reach(0, frozenset(), frozenset()), *before]
        excused = [each._replace(silent=everyone) for each in early]
        if self.settled is None:
            return excused
        return [*excused, early[-1]._replace(time=self.settled), *self.reach[len(before) :]]


def check_run(
    resolved: Resolved, recorded: RecordedRun, *, timeout: float, max_memory_mb: int | None = None
) -> list[CheckResult]:
    """Check every property of the system, the clients' history first."""
    run = as_run(recorded)
    results = [
        with_symptoms(_consistent(name, resolved, recorded.history, timeout, max_memory_mb), recorded.history)
        for name in resolved.of_history
    ]
    results += [_promise(promise, run, certain=recorded.certain) for promise in resolved.promises]
    if has_assertions(run.notes) and all(result.checker != Assertions.name for result in results):
        results.append(_promise(Assertions(), run, certain=recorded.certain))
    results += check_elections(resolved.system, recorded.members, recorded.notes)
    results += check_administration(run, recorded.records)
    results += check_log_growth(resolved.system, run)
    absent = absent_members(recorded.records, recorded.excused)
    results += check_catching_up(resolved.system, run, absent, certain=recorded.certain)
    results.append(_crashes(recorded.exits, recorded.excused))
    return [*results, *_liveness(resolved, recorded)]


def as_run(recorded: RecordedRun) -> Run:
    """Return a run as properties see it."""
    return Run(
        members=recorded.members,
        operations=recorded.history,
        notes=recorded.notes,
        faults=[
            FaultSpan(record.id, record.fault, record.nodes, record.began, record.cleared)
            for record in recorded.records
            if record.began is not None
        ],
        exits=[Exit(each.node, each.status) for each in recorded.exits],
        ended=recorded.ended,
        epoch=recorded.epoch,
        margins=recorded.margins,
        disturbances=[
            Disturbance(each.time, frozenset(each.silent), frozenset(each.impaired))
            for each in recorded.errors
        ],
    )


def _consistent(
    promised: str, resolved: Resolved, history: History, timeout: float, max_memory_mb: int | None
) -> CheckResult:
    workload, model = resolved.workload, resolved.model
    assert model is not None  # without one nothing of this kind is claimed
    options: dict[str, Any] = {} if workload.initial is None else {"initial": workload.initial}
    if promised in CONSISTENCY and promised not in LINEARIZABLE:
        options |= {"consistency": promised, "assume": workload.assume}
    result = _guarded(
        type(model),
        promised,
        lambda: check_history(history, model, timeout=timeout, max_memory_mb=max_memory_mb, **options),
    )
    if result.valid == "unknown" and promised in CONSISTENCY:
        result = replace(result, cause=result.cause or Cause.NOT_DECIDED)
    return replace(result, checker=promised)


def _promise(promise: Promise, run: Run, *, certain: bool) -> CheckResult:
    result = _guarded(type(promise), promise.name, lambda: decide(promise, run))
    if certain or result.valid is not False or any(each.kind != "LIVE" for each in result.violations):
        return result
    # On real nodes, something outside the test may have prevented progress.
    reason = (
        f"{result.reason} On real nodes the cause may lie outside the system, so this is not a violation; a "
        "simulated run could prove one."
    )
    return replace(
        result, valid="unknown", reason=reason, violations=(), certificate=None, cause=Cause.DID_NOT_SERVE
    )


def _guarded(owner: type, name: str, check: Callable[[], CheckResult]) -> CheckResult:
    """Run a check that may be user code. An exception makes it undecided, without affecting the others."""
    try:
        with registry.answering_for(owner):
            return check()
    except (UsageError, ModelError, ModelMismatch) as error:
        return CheckResult(name, "unknown", "none", str(error), cause=Cause.SET_UP)


def _crashes(exits: Sequence[NodeExited], excused: Sequence[NodeGaveUp]) -> CheckResult:
    """Report each node that exited without a fault causing it as a violation."""
    violations = [crash(each.node, each.status, each.log, each.time) for each in exits]
    otherwise = f"No node exited unexpectedly{', except on a faulty disk' if excused else ''}."
    reason = violations[0].summary if violations else otherwise
    return CheckResult("crash", not violations, "exit status", reason, violations)


def _liveness(resolved: Resolved, recorded: RecordedRun) -> list[CheckResult]:
    """Ask whether a simulated system served while it was healthy, if the run was long enough."""
    bound = simulated_patience(resolved.system.recovery)
    if not recorded.certain or recorded.ended < bound:
        return []
    changes = membership_changes(recorded.records, recorded.ended)
    ended = recorded.ended
    spans = healthy_spans(
        recorded.errors, recorded.members, resolved.system, ended, least=bound, membership=changes
    )
    if not spans:
        return []
    result = check_liveness(spans, recorded.history, bound, recorded.waits)
    homes = list(islice(cycle(resolved.system.served_by(recorded.members)), recorded.concurrency))
    if result.valid is False and (lost := lost_with_their_node(recorded.history, homes, recorded.reach)):
        result = check_liveness(spans, recorded.history, bound, recorded.waits, lost=lost)
    if result.valid is True and resolved.workload.model:
        first_fault = next((each.time for each in recorded.errors if each.silent or each.impaired), ended)
        # A span names only those nodes that were healthy throughout, so one that came back needs its own.
        healed = recorded.errors[-1:]
        last_spans = healthy_spans(
            healed, recorded.members, resolved.system, ended, least=bound, membership=changes
        )
        stuck = check_nodes(last_spans, recorded.history, bound, homes=homes, first_fault=first_fault)
        return [result, *(stuck or check_keys(spans, recorded.history, bound))]
    return [replace(result, cause=Cause.TESTED_TOO_LITTLE) if result.valid == "unknown" else result]
