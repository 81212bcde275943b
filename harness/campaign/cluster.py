"""Executes runs on the workers of a Dask cluster (https://distributed.dask.org).

Each worker has one batch of simulated runs at a time. For real runs, whose latencies are measured, each host
has one at a time. The runs of a lost worker are reassigned, and a worker that joins gets new ones. Without
any worker, or without the scheduler, the campaign waits for a while and then stops so that it can be resumed.

Run directories come back zipped, so the machines need no shared disk. They do need the same version of
splitbrain, and the files that the plan names at the same paths.
"""

from __future__ import annotations

import io
import logging
import shutil
import tempfile
import zipfile
from asyncio import CancelledError
from collections import Counter, deque
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import islice
from pathlib import Path
from queue import SimpleQueue
from socket import gethostname
from threading import Lock, Thread
from time import monotonic, sleep
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from ..errors import UsageError
from ..report.text import plural
from .code import code_digest

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    from distributed import Client, Future

    from ..store.run_journals import RunResult
    from .plan import Test
    from .runs import Runs

RUNS_PER_BATCH = 8
"""Simulated runs that a worker gets at once, so that it never waits for long."""
POLL_SECONDS = 1.0
"""Seconds between polls of the worker list."""
MAX_LOST_WORKERS = 3
"""Number of workers that a run may lose before it counts as the cause."""
FIRST_WORKER_SECONDS = 30
"""Seconds to wait for the first worker."""
RECONNECT_SECONDS = 60.0
"""Default seconds to wait for a lost scheduler or a new worker."""
SCHEDULER_TIMEOUT_SECONDS = 10.0
"""Seconds after which a scheduler that does not answer counts as lost."""
TRANSFER_SECONDS = 60.0
"""Seconds for fetching finished runs from a worker."""

DASK_LOGS = ("distributed.client", "distributed.batched", "distributed.core", "distributed.comm")
"""Loggers that print tracebacks when a connection breaks. We report that in a sentence."""


class ClusterLostError(Exception):
    """The scheduler or the last worker was lost, and did not come back in time."""


class DaskCluster:
    """Executes runs on a cluster, and is used as `ThisMachine` is."""

    def __init__(
        self,
        runs: Runs,
        address: str,
        wait: float = RECONNECT_SECONDS,
        tell: Callable[[str], object] = lambda _: None,
    ) -> None:
        """Connect to a scheduler such as tcp://scheduler:8786.

        If it or its last worker is lost later, `tell` gets a message, and it is awaited for `wait` seconds.

        Raises:
            UsageError: Dask is not installed, no scheduler answers, or there are no workers.
        """
        try:
            import distributed  # noqa: F401  an extra
        except ImportError as error:
            raise UsageError("`--cluster` needs Dask: pip install distributed.") from error
        for name in DASK_LOGS:
            logging.getLogger(name).setLevel(logging.CRITICAL + 1)
        self._runs, self._address, self._code = runs, address, code_of(runs.tests)
        self._wait, self._tell = wait, tell
        self._client: Client | None = None
        try:
            workers = self._await_workers(FIRST_WORKER_SECONDS)
        except ValueError as error:
            raise UsageError(f"There is no Dask cluster with workers at {address}: {error}.") from error
        if not workers:
            why = "no scheduler answered" if workers is None else "no worker joined"
            self.close()
            raise UsageError(
                f"There is no Dask cluster with workers at {address}: {why} within {FIRST_WORKER_SECONDS} s."
            )
        self.cores, self.machines = len(workers), len(_one_a_host(workers))

    def simulated(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield simulated runs as they end. Raises ClusterLostError."""
        return self._carry_out(numbers, list, RUNS_PER_BATCH)

    def real(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield real runs as they end. Raises ClusterLostError."""
        return self._carry_out(numbers, _one_a_host, 1)

    def close(self) -> None:
        """Disconnect, abandoning any runs in progress."""
        client, self._client = self._client, None
        if client is not None:
            with suppress(Exception):  # a client that is closed while it reconnects raises all sorts
                client.close(timeout=POLL_SECONDS)

    def _ask(self, seconds: float) -> list[str] | None:
        """Return the addresses of the workers; None if the scheduler does not answer in time."""
        try:
            if self._client is None:
                self._client = _connect(self._address, seconds)
            if self._client.status == "running":
                return sorted(self._client.nthreads(callback_timeout=seconds))
        except ValueError:  # the address
            raise
        except Exception:  # noqa: BLE001, S110  a client that loses its connection raises all sorts
            pass
        self.close()
        return None

    def _await_workers(self, seconds: float) -> list[str] | None:
        """Ask until there are workers or the time is over; return the last answer."""
        deadline = monotonic() + seconds
        while not (
            workers := self._ask(min(SCHEDULER_TIMEOUT_SECONDS, max(POLL_SECONDS, deadline - monotonic())))
        ):
            if monotonic() >= deadline:
                break
            sleep(POLL_SECONDS / 5)
        return workers

    def _workers(self) -> list[str]:
        """Return at least one worker. Raises ClusterLostError if none comes in time."""
        workers = self._ask(SCHEDULER_TIMEOUT_SECONDS)
        if workers:
            return workers
        lost = f"The Dask scheduler at {self._address} " + (
            "is lost" if workers is None else "has no workers left"
        )
        self._tell(f"{lost}; waiting up to {self._wait:g} s.")
        workers = self._await_workers(self._wait)
        if not workers:
            raise ClusterLostError(f"{lost}, and no worker was back within {self._wait:g} s")
        self._tell(f"Continuing with {plural(len(workers), 'worker')}.")
        return workers

    def _carry_out(
        self, numbers: Iterable[int], choose: Callable[[list[str]], list[str]], most: int
    ) -> Iterator[RunResult]:
        rest, again = iter(numbers), deque[int]()
        lost: Counter[int] = Counter()
        busy: dict[str, _Task] = {}
        while True:
            workers = self._workers()
            for worker in choose(workers):
                # Retry the runs of a lost worker one by one, since one of them may be the cause.
                given = [] if worker in busy else [again.popleft()] if again else [*islice(rest, most)]
                if given:
                    busy[worker] = _Task(self._client, worker, self._runs, self._code, given)
            if not busy and not again:
                return
            _wait_for_any(busy.values())
            for worker, task in [*busy.items()]:
                if task.is_pending and task.client is self._client and worker in workers:
                    continue
                del busy[worker]
                if (done := task.result()) is not None:
                    yield from map(self._unpack, done)
                    continue
                lost.update(task.numbers)
                again += [number for number in task.numbers if lost[number] < MAX_LOST_WORKERS]
                for number in task.numbers:
                    if lost[number] == MAX_LOST_WORKERS:
                        why = f"{MAX_LOST_WORKERS} Dask workers in turn were lost during this run."
                        yield self._runs.begun(number, why)

    def _unpack(self, done: Done) -> RunResult:
        """Return the run, after extracting its directory on this machine if it is kept."""
        if not done.files:
            return done.run
        folder = self._runs.work / f"{done.run.number}"
        shutil.rmtree(folder, ignore_errors=True)
        with zipfile.ZipFile(io.BytesIO(done.files)) as packed:
            packed.extractall(folder)
        return msgspec.structs.replace(done.run, where=str(folder / (done.run.where or "")))


def _connect(address: str, seconds: float) -> Client:
    """Return a new client, or raise. Dask's timeout doesn't cover a scheduler that accepts and hangs."""
    from distributed import Client

    outcome: SimpleQueue[Client | Exception] = SimpleQueue()

    def attempt() -> None:
        try:
            outcome.put(Client(address, timeout=seconds))
        except Exception as error:  # noqa: BLE001  raised by the caller
            outcome.put(error)

    Thread(target=attempt, daemon=True).start()
    client = outcome.get(timeout=seconds + POLL_SECONDS)
    if isinstance(client, Exception):
        raise client
    return client


def _one_a_host(workers: Iterable[str]) -> list[str]:
    from distributed.comm.addressing import get_address_host

    return sorted({get_address_host(worker): worker for worker in workers}.values())


class _Task:
    """Runs that one worker was given. No method waits without a limit, whatever happens to the cluster."""

    def __init__(self, client: Client | None, worker: str, runs: Runs, code: str, numbers: list[int]) -> None:
        assert client is not None
        self.client, self.numbers = client, numbers
        self.future: Future[list[Done]] | None = None
        try:
            self.future = client.submit(carry_out, runs, code, numbers, workers=[worker], pure=False)
        except Exception:
            if client.status == "running":
                raise

    @property
    def is_pending(self) -> bool:
        return self.future is not None and self.future.status == "pending"

    def result(self) -> list[Done] | None:
        """Return the runs; None if they were lost. Raises UsageError if the worker refused them."""
        future = self.future
        if future is None:
            return None
        try:
            if future.status not in ("finished", "error"):
                return None
            # `Future.result` has no limit on the transfer, which hangs if the worker is lost right now.
            done: list[Done] = self.client.sync(self.client.gather, future, callback_timeout=TRANSFER_SECONDS)
        except UsageError:
            raise
        except (Exception, CancelledError):  # noqa: BLE001  whatever broke, the runs are done again
            return None
        finally:
            future.release()
        return done


def _wait_for_any(tasks: Collection[_Task]) -> None:
    """Wait until one of the tasks is over, or it is time to look at the cluster again."""
    from distributed import wait

    if all(task.is_pending for task in tasks):
        with suppress(Exception, CancelledError):  # timeout or disconnect; the next poll finds out
            wait([task.future for task in tasks], POLL_SECONDS, "FIRST_COMPLETED")


class Done(NamedTuple):
    """A finished run. `where` is the path of its directory within the zipped files."""

    run: RunResult
    files: bytes


# What follows runs on the workers.

SIMULATION_LOCK = Lock()
"""A worker with several threads gains nothing by simulating in all of them."""


def carry_out(runs: Runs, code: str, numbers: Iterable[int]) -> list[Done]:
    """Carry out runs on this worker.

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
            here = replace(runs, work=Path(folder))
            return [_carried_out(here, number) for number in numbers]


def _carried_out(runs: Runs, number: int) -> Done:
    try:
        return _packed(runs.carry_out(number), runs.work)
    except Exception as error:  # noqa: BLE001  any error becomes a line of the journal
        return Done(runs.begun(number, f"{type(error).__name__}: {error}"), b"")


def _packed(run: RunResult, work: Path) -> Done:
    if run.where is None:
        return Done(run, b"")
    place = Path(run.where).relative_to(work)
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as packed:
        for path in Path(run.where).rglob("*"):
            packed.write(path, path.relative_to(work))
    return Done(msgspec.structs.replace(run, where=str(place)), buffer.getvalue())


def code_of(tests: Iterable[Test]) -> str:
    """Return a digest of all code that runs are made of: this package, and the files that tests name."""
    named = {word for test in tests for word in (test.system, test.workload, *(test.faults or ())) if word}
    named |= {promise for test in tests for promise in test.promises}
    return code_digest(Path(word.rpartition(":")[0]) for word in named if "/" in word)


_code_here = cache(code_of)
