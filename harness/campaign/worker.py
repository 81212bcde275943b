"""The tasks that a Dask worker executes (`cluster.py`). It passes each campaign's runs to a subprocess."""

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
"""A batch of real runs is stopped if its campaign has not asked for results for this many seconds."""
MAX_PROCESSES = 3
"""The most subprocesses that a worker keeps, one for each campaign that uses it."""

SIMULATION_LOCK = Lock()
"""Lets a worker execute one task at a time, since it counts as one core however many threads it has."""


@dataclass
class _Outbox:
    """The finished runs of a batch of real runs, which the campaign fetches while the batch goes on."""

    runs: list[Done] = field(default_factory=list)
    asked_at: float = field(default_factory=monotonic)

    def is_abandoned(self) -> bool:
        return monotonic() - self.asked_at > ABANDONED_SECONDS


_OUTBOXES: dict[str, _Outbox] = {}
_PROCESSES: dict[tuple[Path, str], FreshProcess] = {}
"""The worker's subprocesses, by campaign folder and code digest, the most recently used last."""


def carry_out(runs: Runs, code: CodeIdentity, numbers: Iterable[int]) -> list[Done]:
    """Simulate some runs. Raises UsageError if this worker has other code."""
    with SIMULATION_LOCK:
        return [_simulate(runs, code, number) for number in numbers]


def run_slice(runs: Runs, code: CodeIdentity, piece: Slice, ticket: str) -> list[Done]:
    """Make a batch of real runs, and return them all. Raises UsageError if this worker has other code."""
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
    """Return the finished runs of the batch with the ID `ticket`, except the first `fetched` of them."""
    outbox = _OUTBOXES.get(ticket, _Outbox())
    outbox.asked_at = monotonic()
    return outbox.runs[fetched:]


def stop_slice(ticket: str) -> None:
    """Tell the batch of real runs with the ID `ticket` to tear its clusters down and end."""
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
