"""A shrinking pass for whole programs that keeps only the witness's operations, and adds one partition.

A program draws its timeouts from one random stream, so removing any operation changes all later elections.
Removing parts one by one then rarely keeps the failure. But most stale reads and lost writes also appear on a
network without jitter, if one node is cut off right after one of the operations that prove them.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import EVEN
from ...faults.base import not_promised
from ...faults.plan import PlannedFault
from ...simulation.edits import operations_of
from ...simulation.programs import has_python_programs
from ...spec.run_spec import with_faults
from .delta_debugging import Steps, under_seeds

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from ...spec.run_spec import RunSpec
    from .remove import Facts

PARTITION = "partition"
CUT_DELAY_SECONDS = 0.06
"""The seconds from an operation to the partition that follows it.

That is enough for the operation and two redirects on a network without jitter, and shorter than most
heartbeats.
"""

SEEDS = 1
MAX_CUT_TIMES = 3


def applies(case: RunSpec, system: type[System]) -> bool:
    """Return whether the shrinker may replace the faults of a case by one partition.

    It may only for a cluster of Python programs, and only if the case already loses messages.
    """
    allowed = PARTITION in case.faults or ("lossy" in case.faults and not not_promised(system, {PARTITION}))
    return allowed and len(case.members) > 1 and has_python_programs(system)


def with_any_partition(case: RunSpec) -> RunSpec:
    """Return the case with a partition added, unless it has one.

    The result is never run. It serves to load every fault that the candidates of shrinking may have.
    """
    if any(fault.fault == PARTITION for fault in case.plan.faults):
        return case
    (partition,) = _with_partition(case, case.names[0], 0).plan.faults
    taken = {fault.id for fault in case.plan.faults}
    unused_id = next(name for number in count(1) if (name := f"{PARTITION}-{number}") not in taken)
    return with_faults(case, (*case.plan.faults, replace(partition, id=unused_id)))


def _with_partition(case: RunSpec, node: str, at: float) -> RunSpec:
    """Return the case with a single fault: a node is cut off from `at` seconds to the end."""
    lasts = round(case.plan.duration - at, 3)
    fault = PlannedFault(f"{PARTITION}-1", PARTITION, lasts, at=round(at, 3), target=(node,))
    return with_faults(replace(case, crash_points=()), [fault])


def one_partition(case: RunSpec, facts: Facts) -> Steps:
    """Try to shrink a case to the operations of its witness and one partition, on a network without jitter.

    Each node is tried as the one that is cut off, just after each of those operations.
    """
    if facts.kind != "LIN" or case.operations is None or not applies(case, facts.outcome.system):
        return
    invocations = [facts.outcome.lines[at] for at in sorted(facts.evidence()[0])]
    evidence = operations_of(invocations, case.concurrency)
    if len(evidence) >= len(case.operations) and case.environment == EVEN and not case.overrides:
        return
    # A client whose node is cut off needs time to try the others.
    timeout = max(case.operation_timeout, len(case.members) * case.settings.get("attempt_timeout", 0))
    quiet = replace(
        case, environment=EVEN, overrides=(), operation_timeout=round(timeout, 3), operations=evidence
    )
    times = [operation.at / SECOND + CUT_DELAY_SECONDS for operation in reversed(evidence[:-1])][
        :MAX_CUT_TIMES
    ]
    cases = (
        _with_partition(quiet, node, at) for at in times if at < case.plan.duration for node in case.names
    )
    yield under_seeds(cases, SEEDS)
