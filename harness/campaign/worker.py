"""The tasks of a Dask worker (`cluster.py`). It hands the runs on to a process of theirs."""

from __future__ import annotations

import atexit
from dataclasses import dataclass, field
from math import inf
from threading import Lock
from time import monotonic
from typing import TYPE_CHECKING

from ..errors import HarnessError
from .fresh_process import Done, FreshProcess

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from ..spec.code_identity import CodeIdentity
    from .real import Slice
    from .runs import Runs

ABANDONED_SECONDS = 90.0
"""A slice ends if its campaign has not asked for its runs for so long."""
MAX_PROCESSES = 3
"""So many campaigns can share a worker without ending each other's processes."""

SIMULATION_LOCK = Lock()
"""A worker has one core to give, however many threads it has."""


@dataclass
class _Outbox:
    """The finished runs of a slice. Its campaign fetches them while the slice goes on."""

    runs: list[Done] = field(default_factory=list)
    asked_at: float = field(default_factory=monotonic)

    def is_abandoned(self) -> bool:
        return monotonic() - self.asked_at > ABANDONED_SECONDS


_OUTBOXES: dict[str, _Outbox] = {}
_PROCESSES: dict[tuple[Path, str], FreshProcess] = {}
"""By the folder of their campaign and the digest of its code. The one that was used last comes last."""


def carry_out(runs: Runs, code: CodeIdentity, numbers: Iterable[int]) -> list[Done]:
    """Simulate some runs. Raises UsageError if this worker has other code."""
    with SIMULATION_LOCK:
        return [_simulate(runs, code, number) for number in numbers]


def run_slice(runs: Runs, code: CodeIdentity, piece: Slice, ticket: str) -> list[Done]:
    """Run a slice, and return all its runs. Raises UsageError if this worker has other code."""
    outbox = _OUTBOXES[ticket] = _Outbox()
    try:
        with SIMULATION_LOCK:
            for done in _process_for(runs, code).run_slice(runs, piece, outbox.is_abandoned):
                outbox.runs.append(done)  # at once, since another thread hands them out
    except HarnessError:
        if not outbox.runs:
            raise  # the campaign counts the slice as lost; otherwise it goes on after the last run
    finally:
        del _OUTBOXES[ticket]
    return outbox.runs


def finished_runs(ticket: str, fetched: int) -> list[Done]:
    """Return the runs of a slice that is under way, but for those that were `fetched` before."""
    outbox = _OUTBOXES.get(ticket, _Outbox())
    outbox.asked_at = monotonic()
    return outbox.runs[fetched:]


def stop_slice(ticket: str) -> None:
    """Let a slice tear its clusters down and end."""
    _OUTBOXES.get(ticket, _Outbox()).asked_at = -inf


def _simulate(runs: Runs, code: CodeIdentity, number: int) -> Done:
    try:
        return _process_for(runs, code).simulate(runs, number)
    except HarnessError as error:
        return Done(runs.begun(number, str(error)), b"")


def _process_for(runs: Runs, code: CodeIdentity) -> FreshProcess:
    process = _PROCESSES.pop((runs.work, code.digest), None)
    if process is None or not process.is_alive:
        process = FreshProcess(code)
    _close_all_but(MAX_PROCESSES - 1)
    _PROCESSES[runs.work, code.digest] = process
    return process


def _close_all_but(newest: int) -> None:
    while len(_PROCESSES) > newest:
        _PROCESSES.pop(next(iter(_PROCESSES))).close()


atexit.register(_close_all_but, 0)
