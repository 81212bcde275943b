"""Builds the clients of a run, real or simulated: what they send, and how they adapt to the answers."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..backends.capabilities import is_simulated
from ..generators.timing import PAIR_PERIOD, with_pairs
from .asking_around import with_asking_around
from .cut_off_reads import with_cut_off_reads
from .every_kind import with_every_kind
from .fresh_clients import FreshClients
from .loop import paced_operations
from .script import script
from .stalled_clients import StalledClients

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..faults.status import PlanStatus
    from ..generators import Liftable
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from ..workloads.base import Workload
    from .fact_recorder import FactRecorder
    from .loop import Watcher


class Clients(NamedTuple):
    """The operations of a run, apart from its final ones, and the watcher for each turn of its loop."""

    operations: Liftable
    watch: Watcher


def clients_of(
    spec: RunSpec,
    resolved: Resolved,
    workload: Workload,
    recorder: FactRecorder,
    *,
    status: Callable[[], PlanStatus],
    watch: Watcher,
) -> Clients:
    """Return the clients of a run. `status` tells them which faults are on, and their watcher calls `watch`.

    They send the operations that the run lists, or else the workload's, which are varied: nodes that are cut
    off are read, some operations go out in pairs, a node that hangs on reads also gets writes, and each kind
    of operation is sent to each node if it fails, and around each fault.
    """
    stalled = StalledClients(spec, resolved, recorder.attempts)
    watch = stalled.watching(FreshClients(spec, resolved, recorder).watching(watch))
    if spec.operations is not None:
        return Clients(script(spec.operations, spec.concurrency), watch)
    operations = paced_operations(spec, workload)
    is_real = not is_simulated(spec.on)
    # A simulated search has thousands of cases, in which chance asks the nodes that are cut off.
    if (is_real and not spec.plan.trials) or any(fault.scene for fault in spec.plan.faults):
        operations = with_cut_off_reads(operations, spec, resolved, workload, status)
    # A quick server, or a low rate, would seldom let two operations overlap.
    if is_real or spec.mix.sparse:
        operations = with_pairs(PAIR_PERIOD, operations)
    operations = stalled.with_writes(operations)
    if not spec.plan.trials:
        operations = with_asking_around(operations, spec, resolved)
    return Clients(with_every_kind(operations, spec, resolved, lambda: status().last_change), watch)
