"""Checks convergence: once the system is quiet, all replicas hold the newest values.

The replicas' state is known from the final reads, which begin at least `CONVERGENCE_NS` after the last fault
and the last write have ended. The workload ends with such reads on every thread, since each thread prefers a
different replica (`harness/workloads/sessions.py`). The final reads of one key must

- all return the same value;
- not return a value after which an acknowledged write or delete began. So deleted keys stay deleted.

A write of unknown outcome may replace any other one, and a read of null may come from any delete.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Broken, ClientOperation, Property, Run

from ..values import freeze, name_of_key, show
from .accesses import READS, WRITES, accesses, written

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


KIND = "CONV"

CONVERGENCE_NS = 3 * SECOND
"""The least time that replicas get to agree. The workload waits for a longer `recovery` too."""


class Convergence(Property):
    """All replicas end with the newest value of each key."""

    name: ClassVar[str] = "convergence"
    summary: ClassVar[str] = "replicas agree on the newest values once writes and faults have stopped"
    method: ClassVar[str] = "operations"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield a violation for each key that has not converged."""
        writes: dict[Any, list[ClientOperation]] = defaultdict(list)
        for each in accesses(run.operations):
            if each.f in WRITES:
                writes[freeze(each.key)].append(each)
        for key, reads in last_reads(run).items():
            broken = _disagreement(reads) or _replaced(reads[0], writes[key])
            if broken is not None:
                yield broken

    def untested(self, run: Run) -> str:
        """Require final reads, without which the replicas' state is unknown."""
        if last_reads(run):
            return ""
        if any(each.f == "add" for each in run.operations):
            return (
                "The workloads `set` and `set-full` compare the replicas themselves, so leave `convergence` "
                "out of `checked_properties`. It checks reads and writes of keys, and this run had none"
            )
        return (
            "`convergence` needs the final reads of the workload `sessions`. For a set, use `set-full`. "
            f"No key was read {CONVERGENCE_NS // SECOND} s or more after the last write and fault"
        )


def last_reads(run: Run) -> dict[Any, list[ClientOperation]]:
    """Return for each key the reads that should all see its last value."""
    ends = [each.ended for each in run.faults]
    ends += [each.end_time for each in run.operations if each.f not in READS]
    found: dict[Any, list[ClientOperation]] = defaultdict(list)
    if None not in ends:
        last_change = max((end for end in ends if end is not None), default=0)
        since = _end_of_pause(run, last_change) or last_change + CONVERGENCE_NS
        for each in accesses(run.operations):
            if each.f in READS and each.time is not None and each.time >= since:
                found[freeze(each.key)].append(each)
    return found


def _end_of_pause(run: Run, since: int) -> int | None:
    """Return when the clients went on after their first long pause from `since` on, if they made one.

    The workload pauses for as long as the replicas may take. A read of the load before that may be stale.
    """
    busy_until = since
    for each in run.operations:
        if each.time is not None and each.time >= busy_until + CONVERGENCE_NS:
            return each.time
        busy_until = max(busy_until, each.end_time or 0)
    return None


def _disagreement(reads: Sequence[ClientOperation]) -> Broken | None:
    one = reads[0]
    other = next((each for each in reads if freeze(each.result) != freeze(one.result)), None)
    if other is None:
        return None
    sentence = (
        f"Replicas disagree about {name_of_key(one.key)} though nothing has changed for "
        f"{CONVERGENCE_NS // SECOND} s: {_found(one)}, and {_found(other)}."
    )
    return Broken(KIND, sentence, ((one, f"it reads {_value(one)}"), (other, f"it reads {_value(other)}")))


def _replaced(read: ClientOperation, writes: Sequence[ClientOperation]) -> Broken | None:
    """Return a violation if a final read returned a value that an acknowledged write had replaced.

    That write must have begun after every write that can be the source of the value had ended.
    """
    sources = [each for each in writes if freeze(written(each)) == freeze(read.result)]
    last = max((each for each in writes if each.status == "ok"), key=lambda each: each.invoke, default=None)
    if last is None or any(each.complete is None or each.status == "info" for each in sources):
        return None  # a write of unknown outcome may have come last
    if any(each.complete > last.invoke for each in sources if each.complete is not None):
        return None
    if not sources and read.result is not None:
        return None  # never written, so not a question of staleness
    what = "was deleted" if written(last) is None else f"was set to {show(written(last))}"
    sentence = (
        f"{name_of_key(last.key)} {what} by process {last.process}, and nothing newer was written, but in "
        f"the end {_found(read)}."
    )
    return Broken(KIND, sentence, ((last, "nothing newer was written"), (read, f"it reads {_value(read)}")))


def _found(read: ClientOperation) -> str:
    return f"process {read.process} reads {_value(read)}"


def _value(read: ClientOperation) -> str:
    return "nothing" if read.result is None else show(read.result)
