"""What runs on the workers of a Dask cluster (`cluster.py`)."""

from __future__ import annotations

import io
import tempfile
import zipfile
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache
from math import inf
from pathlib import Path
from socket import gethostname
from threading import Lock
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ..errors import UsageError
from .code import code_digest
from .real import Searches, Slice

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..store.run_journals import RunResult
    from .plan import Test
    from .runs import Runs

ABANDONED_SECONDS = 90.0
"""A slice ends if its campaign has not asked for its runs for so long."""


class Done(NamedTuple):
    """A finished run. `files` is its zipped directory, under the last two names of its `where`."""

    run: RunResult
    files: bytes


SIMULATION_LOCK = Lock()
"""A worker with several threads gains nothing by simulating in all of them."""


@dataclass
class _Outbox:
    """The finished runs of a slice. Its campaign fetches them while the slice goes on."""

    runs: list[Done] = field(default_factory=list)
    asked_at: float = field(default_factory=monotonic)


_OUTBOXES: dict[str, _Outbox] = {}


def carry_out(runs: Runs, code: str, numbers: Iterable[int]) -> list[Done]:
    """Simulate some runs. Raises UsageError if this worker has other code."""
    with _here(runs, code) as here:
        return [_carried_out(here, number) for number in numbers]


def run_slice(runs: Runs, code: str, piece: Slice, ticket: str) -> list[Done]:
    """Run a slice, and return all its runs. Raises UsageError if this worker has other code."""
    outbox = _OUTBOXES[ticket] = _Outbox()
    try:
        with _here(runs, code) as here:
            _searches_of(runs.work, runs.tests).run_slice(
                here,
                piece,
                report=lambda run: outbox.runs.append(_packed(run)),
                is_stopped=lambda: monotonic() - outbox.asked_at > ABANDONED_SECONDS,
            )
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


@lru_cache(maxsize=1)
def _searches_of(_work: Path, _tests: tuple[Test, ...]) -> Searches:
    """Return the searches of a campaign, which last until another one comes."""
    return Searches()


@contextmanager
def _here(runs: Runs, code: str) -> Iterator[Runs]:
    """Yield the runs with a folder on this machine, once it is their turn.

    Raises:
        UsageError: it has other code than the machine that asks.
    """
    with SIMULATION_LOCK:
        if _code_here(runs.tests) != code:
            raise UsageError(
                f"The worker {gethostname()} has another version of splitbrain, or of a file that the "
                "campaign names; give all machines the same."
            )
        with tempfile.TemporaryDirectory(prefix="splitbrain-") as folder:
            yield replace(runs, work=Path(folder))


def _carried_out(runs: Runs, number: int) -> Done:
    try:
        return _packed(runs.carry_out(number))
    except Exception as error:  # noqa: BLE001  any error becomes a line of the journal
        return Done(runs.begun(number, f"{type(error).__name__}: {error}"), b"")


def _packed(run: RunResult) -> Done:
    if run.where is None:
        return Done(run, b"")
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as packed:
        for path in Path(run.where).rglob("*"):
            packed.write(path, path.relative_to(Path(run.where).parents[1]))
    return Done(run, buffer.getvalue())


def code_of(tests: Iterable[Test]) -> str:
    """Return a digest of all code that runs are made of: this package, and the files that tests name."""
    named = {word for test in tests for word in (test.system, test.workload, *(test.faults or ())) if word}
    named |= {promise for test in tests for promise in test.promises}
    return code_digest(Path(word.rpartition(":")[0]) for word in named if "/" in word)


_code_here = cache(code_of)
