"""Executes runs on the workers of a Dask cluster (https://distributed.dask.org).

Each worker has one batch of simulated runs at a time. For real runs each host has one slice (up to ten
minutes of one test's search) at a time, whose runs are fetched as they end. The other runs of a lost worker
are reassigned, and a worker that joins gets new ones. Without any worker, or without the scheduler, the
campaign waits for a while and then stops so that it can be resumed.

Run directories come back zipped, so the machines need no shared disk. They do need the same code
(`spec/code_identity.py`), and the files that the plan names at the same paths. A worker loads those anew for
each campaign (`fresh_process.py`).
"""

from __future__ import annotations

import io
import logging
import zipfile
from asyncio import CancelledError
from collections import Counter, deque
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from math import inf
from pathlib import Path
from queue import SimpleQueue
from threading import Thread
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any
from uuid import uuid4

import msgspec

from ..errors import UsageError
from ..report.text import plural
from ..search.real.records import moved
from ..support.installing import install_command
from ..support.kept_secrets import to_lend
from .code import from_worker, identity_of
from .fresh_process import OTHER_CODE, Done
from .worker import carry_out, finished_runs, run_slice, stop_slice

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    from distributed import Client, Future

    from ..spec.code_identity import CodeIdentity
    from ..store.run_journals import RunResult
    from .real import Report, Slice
    from .runs import Runs

RUNS_PER_BATCH = 8
"""Simulated runs that a worker gets at once, so that it never waits for long."""
POLL_SECONDS = 1.0
"""Seconds between polls of the worker list."""
MAX_LOST_WORKERS = 3
"""A run during which this many workers were lost is taken to be the cause, and is not tried again."""
LOST = f"{MAX_LOST_WORKERS} Dask workers in turn were lost during this run."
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
    """Executes a campaign's runs on a Dask cluster. It has the same interface as `ThisMachine`."""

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
            raise UsageError(f"`--cluster` needs Dask: {install_command('distributed')}") from error
        for name in DASK_LOGS:
            logging.getLogger(name).setLevel(logging.CRITICAL + 1)
        words = (word for test in runs.tests for word in (*test.settings, *test.workload_options))
        self._runs = replace(runs, secrets=to_lend(words))
        self._address = address
        # Each machine may compile its own programs.
        self._code = msgspec.structs.replace(identity_of(runs.tests, with_splitbrain=True), executed=())
        self._wait = wait
        self.deadline = inf
        """The monotonic time at which the campaign ends, and so does any wait."""
        self._tell = tell
        self._client: Client | None = None
        self._slices: list[_SliceTask] = []
        self._lost_slices: Counter[int] = Counter()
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
        self.cores = len(workers)
        self.machines = len(_one_a_host(workers))

    def simulated(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield simulated runs as they end. Raises ClusterLostError."""
        rest = iter(numbers)
        again = deque[int]()
        lost: Counter[int] = Counter()
        busy: dict[str, tuple[_Task, list[int]]] = {}
        while True:
            workers = self._workers()
            for worker in (worker for worker in workers if worker not in busy):
                # Retry the runs of a lost worker one by one, since one of them may be the cause.
                if given := [again.popleft()] if again else [*islice(rest, RUNS_PER_BATCH)]:
                    busy[worker] = (
                        _Task(self._client, worker, carry_out, self._runs, self._code, given),
                        given,
                    )
            if not busy and not again:
                return
            _wait_for_any([task for task, _ in busy.values()])
            for worker, (task, given) in [*busy.items()]:
                if self._goes_on(task, workers):
                    continue
                del busy[worker]
                if (done := task.result()) is not None:
                    yield from map(self._unpack, done)
                    continue
                lost.update(given)
                again += [number for number in given if lost[number] < MAX_LOST_WORKERS]
                yield from (
                    self._runs.begun(number, LOST) for number in given if lost[number] == MAX_LOST_WORKERS
                )

    def real(self, slices: Iterable[Slice], report: Report) -> Iterator[Slice]:
        """Run batches of real runs (`slices`), one batch on each host, and yield each when it is over.

        A batch is also over if its worker was lost. `report` is called with the result of each run. Raises
        ClusterLostError if the cluster is lost and does not come back.
        """
        rest = iter(slices)
        while True:
            workers = self._workers()
            busy = {_host_of(task.worker) for task in self._slices}
            idle = [worker for worker in _one_a_host(workers) if _host_of(worker) not in busy]
            for worker, piece in zip(idle, rest, strict=False):
                self._slices.append(_SliceTask(self._client, worker, self._runs, self._code, piece))
            if not self._slices:
                return
            _wait_for_any(self._slices)
            for task in list(self._slices):
                goes_on = self._goes_on(task, workers)
                for done in task.new_runs() if goes_on else self._last_runs(task):
                    report(self._with_our_code(self._unpack(done), task.worker))
                if not goes_on:
                    self._slices.remove(task)
                    yield task.piece

    def _with_our_code(self, run: RunResult, worker: str) -> RunResult:
        """Check that a worker's real run used the same source files as this machine, and return its result.

        Raises UsageError if the files differ.
        """
        run, stale = from_worker(run, self._runs.tests[run.number % len(self._runs.tests)])
        if stale:
            raise UsageError(OTHER_CODE.format(worker=_host_of(worker), part=stale))
        return run

    def _last_runs(self, task: _SliceTask) -> list[Done]:
        """Return the runs of a finished Dask task that have not been fetched yet.

        If the task's worker was lost, there are none. But if the same batch keeps losing its worker before it
        has any result, its first run is returned as failed.
        """
        if (done := task.result()) is not None:
            return done[task.fetched :]
        number = task.piece.number
        self._lost_slices[number] += not task.fetched
        return (
            [Done(self._runs.begun(number, LOST), b"")]
            if self._lost_slices[number] >= MAX_LOST_WORKERS
            else []
        )

    def _goes_on(self, task: _Task, workers: Collection[str]) -> bool:
        return task.is_pending and task.client is self._client and task.worker in workers

    def close(self) -> None:
        """Disconnect, abandoning any runs in progress."""
        for task in self._slices:
            task.stop()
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
        """Poll the scheduler until it has workers or the time is over, and return its last answer."""
        deadline = monotonic() + seconds
        while not (
            workers := self._ask(min(SCHEDULER_TIMEOUT_SECONDS, max(POLL_SECONDS, deadline - monotonic())))
        ):
            if monotonic() >= deadline:
                break
            sleep(POLL_SECONDS / 5)
        return workers

    def _workers(self) -> list[str]:
        """Return the addresses of the workers, after waiting for one if there is none.

        Raises ClusterLostError if no worker joins in time.
        """
        workers = self._ask(SCHEDULER_TIMEOUT_SECONDS)
        if workers:
            return workers
        lost = f"The Dask scheduler at {self._address} " + (
            "is lost" if workers is None else "has no workers left"
        )
        wait = max(0.0, min(self._wait, round(self.deadline - monotonic(), 0)))
        self._tell(f"{lost}; waiting up to {wait:g} s.")
        workers = self._await_workers(wait)
        if not workers:
            raise ClusterLostError(f"{lost}, and no worker was back within {wait:g} s")
        self._tell(f"Continuing with {plural(len(workers), 'worker')}.")
        return workers

    def _unpack(self, done: Done) -> RunResult:
        """Return the run, after extracting its directory on this machine if it is kept."""
        if done.run.where is None:
            return done.run
        there = Path(done.run.where)
        folder = self._runs.scratch(done.run.number)
        with zipfile.ZipFile(io.BytesIO(done.files)) as packed:
            packed.extractall(folder)
        here = folder / there.parent.name / there.name
        return msgspec.structs.replace(moved(done.run, there, here), where=str(here))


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
    return sorted({_host_of(worker): worker for worker in workers}.values())


def _host_of(worker: str) -> str:
    from distributed.comm.addressing import get_address_host

    return get_address_host(worker)


class _Task:
    """A Dask task that makes some runs on one worker.

    No method blocks without a time limit, whatever happens to the cluster.
    """

    def __init__(
        self, client: Client | None, worker: str, work: Callable[..., list[Done]], *arguments: object
    ) -> None:
        assert client is not None
        self.client = client
        self.worker = worker
        self.future: Future[list[Done]] | None = None
        try:
            self.future = client.submit(work, *arguments, workers=[worker], pure=False)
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


class _SliceTask(_Task):
    """A task that makes a batch of real runs (a `Slice`) on a worker.

    The runs are fetched as they end, so that finished runs are not lost with the worker.
    """

    def __init__(
        self, client: Client | None, worker: str, runs: Runs, code: CodeIdentity, piece: Slice
    ) -> None:
        self.piece = piece
        self.fetched = 0
        self._ticket = uuid4().hex
        super().__init__(client, worker, run_slice, runs, code, piece, self._ticket)

    def new_runs(self) -> list[Done]:
        """Return the runs that have ended since the last call."""
        done: list[Done] = self._call(TRANSFER_SECONDS, finished_runs, self.fetched) or []
        self.fetched += len(done)
        return done

    def stop(self) -> None:
        self._call(POLL_SECONDS, stop_slice)

    def _call(self, seconds: float, function: Callable[..., Any], *arguments: object) -> Any:
        """Call a function on the worker while the task runs, and return its result.

        If the call fails, the result is None, and the next poll of the cluster finds out why.
        """
        with suppress(Exception, CancelledError):
            answers = self.client.run(
                function, self._ticket, *arguments, workers=[self.worker], callback_timeout=seconds
            )
            return answers[self.worker]
        return None


def _wait_for_any(tasks: Collection[_Task]) -> None:
    """Wait until one of the tasks is over, or it is time to look at the cluster again."""
    from distributed import wait

    if all(task.is_pending for task in tasks):
        with suppress(Exception, CancelledError):  # timeout or disconnect; the next poll finds out
            wait([task.future for task in tasks], POLL_SECONDS, "FIRST_COMPLETED")
