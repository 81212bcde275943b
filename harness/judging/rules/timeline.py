"""The timeline of a run: when faults were active.

A *stretch* is the time between two changes (a fault began, ended, or was cleared), so the same nodes and
links are disturbed throughout. A system claims to recover within some seconds of each change. That claim is
checked in stretches that are at least as long, if the system claims to serve with the remaining nodes.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ...spec.reach import Reach
from .healthy_spans import Serving

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from ...faults.occurrence import FaultRecord


class Stretch(NamedTuple):
    """A period from `start` to `end` (nanoseconds), its `active` faults, and whether service is claimed."""

    start: int
    end: int
    active: frozenset[str]
    claimed: bool


def stretches(
    records: Sequence[FaultRecord], end: int, members: Sequence[Member], system: type[System]
) -> list[Stretch]:
    """Cut the run into stretches, up to `end`. Until a fault is cleared it counts as on."""
    times = {0, end}
    for record in records:
        times.update(t for t in (record.began, record.ended, record.cleared) if t is not None and t < end)
    serving = Serving(members, system)
    result = []
    for start, stop in pairwise(sorted(times)):
        on = _active(records, start)
        claimed = bool(serving.sets(disturbed_by(on, start), certain=False))
        result.append(Stretch(start, stop, frozenset(record.id for record in on), claimed))
    return result


def disturbed_by(records: Sequence[FaultRecord], time: int) -> Reach:
    """Return the reachability under these faults, as derived from their actions."""
    silent = {node for record in records for node in record.silent}
    impaired = {link for record in records for link in record.impaired}
    return Reach(time, silent, impaired, {link for record in records for link in record.strained})


def disturbances(records: Sequence[FaultRecord]) -> list[Reach]:
    """Return the reachability over the whole run, as derived from the faults' actions."""
    times = {0}
    for record in records:
        times.update(time for time in (record.began, record.cleared) if time is not None)
    return [disturbed_by(_active(records, time), time) for time in sorted(times)]


def _active(records: Sequence[FaultRecord], time: int) -> list[FaultRecord]:
    begun = [record for record in records if record.began is not None and record.began <= time]
    return [record for record in begun if record.cleared is None or record.cleared > time]
