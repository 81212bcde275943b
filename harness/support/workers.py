"""The worker pool, whose results are streamed as they finish. `resources.workers` gives its size.

A worker takes a batch of tasks at a time and sends each result at once. So the parent always knows which task
a worker was running when it died, and for how long. By default workers are spawned, so that each has its own
hash seed and a result depends on its task alone. Workers ignore interrupts, and the parent ends them.

A worker starts only when there is a task for it. One that is killed, as by the kernel for lack of memory, is
not replaced: the pool goes on with fewer, and tries its task once more.
"""

from __future__ import annotations

import contextlib
import gc
import multiprocessing
import signal
import sys
import traceback
from collections import deque
from itertools import islice
from multiprocessing import connection
from time import monotonic
from typing import TYPE_CHECKING, Any, Literal, Protocol, Self

from ..errors import HarnessError
from .python import end_safe_spawning, safe_spawning
from .terminal import filter_output

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable, Iterator
    from multiprocessing.connection import Connection
    from multiprocessing.process import BaseProcess

TASKS_PER_BATCH = 8
"""Number of tasks that a worker gets at a time."""

TASKS_QUEUED_PER_WORKER = 3
"""Tasks that `in_order` keeps at each worker, so that none waits for the parent to be scheduled."""

COLLECTION_INTERVAL_SECONDS = 0.5

TASK_TIMEOUT_SECONDS = 300.0
"""Seconds after which an unfinished task counts as hung."""

WAITING_NOTICE_SECONDS = 5.0
"""Seconds without a result after which the `waiting` callback is called."""

FOR_MEMORY = "probably for lack of memory"


class Job(Protocol):
    """The job of a worker: plain data that can be pickled."""

    def prepare(self) -> Callable[[Any], Any]:
        """Build, in the worker, what all tasks share; return the function from a task to its result."""


def results(job: Job, numbers: Iterable[int], jobs: int) -> Generator[tuple[int, Any], None, None]:
    """Yield (number, result) as they come; closing the iterator ends the workers.

    With one job everything runs in this process, in order.

    Raises:
        HarnessError: a task failed, its worker died, or it does not end; the sentence names the number.
    """
    if jobs == 1:
        task = job.prepare()
        for number in numbers:
            yield number, task(number)
        return
    with Pool(job, jobs) as pool:
        yield from pool.results(numbers)


def in_order(job: Job, tasks: Iterable[Any], jobs: int, ahead: int = 4096) -> Generator[Any, None, None]:
    """Yield the results in the order of their tasks; closing the iterator ends the workers.

    Task `n` is taken from `tasks` only after result `n - ahead` was yielded, so it may depend on that.

    Raises:
        HarnessError: a task failed, its worker died, or it does not end.
    """
    if jobs == 1:
        yield from map(job.prepare(), tasks)
        return
    rest = iter(tasks)
    waiting = deque[Any]()
    done = dict[Any, Any]()
    with Pool(job, jobs) as pool:
        while True:
            for task in islice(
                rest, min(TASKS_QUEUED_PER_WORKER * jobs - len(waiting) + len(done), ahead - len(waiting))
            ):
                pool.queue(task)
                waiting.append(task)
            if not waiting:
                return
            done.update(pool.collect(1.0))
            while waiting and waiting[0] in done:
                yield done.pop(waiting.popleft())


class Pool:
    """A pool of worker processes that can be given one series of tasks after another.

    Args:
        job: what the workers do.
        jobs: how many there are at most.
        lost: makes the result of a task that failed, from the task and a sentence. A worker that died, or
            whose task does not end, is then replaced. Without it, such a task raises.
        start: "fork" copies this process, so the job need not be pickled and nothing is imported again.
        handful: tasks that a worker gets at a time.
        longest: seconds that a task may take; None is no limit.
    """

    def __init__(
        self,
        job: Job,
        jobs: int,
        *,
        lost: Callable[[int, str], Any] | None = None,
        start: Literal["spawn", "fork"] = "spawn",
        handful: int = TASKS_PER_BATCH,
        longest: float | None = TASK_TIMEOUT_SECONDS,
    ) -> None:
        self._job = job
        self._lost = lost
        self._start = start
        self._handful = handful
        self._longest = longest
        self._size = jobs
        self._workers: list[_Worker] = []
        self._tried_again: list[Any] = []

    def _has_room(self) -> bool:
        return len(self._workers) < self._size or not all(worker.open for worker in self._workers)

    def _give(self, tasks: list[Any]) -> None:
        """Give tasks to an idle worker, or else to a new one, or else to the one that has the fewest."""
        if len(self._workers) < self._size and all(worker.open for worker in self._workers):
            self._workers.append(_Worker(self._start, self._job, [worker.pipe for worker in self._workers]))
        min(self._workers, key=lambda worker: len(worker.open)).give(tasks)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        """Terminate the workers, even busy ones."""
        for worker in self._workers:
            worker.end()

    def results(
        self, numbers: Iterable[int], waiting: Callable[[], None] | None = None
    ) -> Iterator[tuple[int, Any]]:
        """Yield (number, result) as they come. `waiting` is called after each `WAITING_NOTICE_SECONDS`.

        Raises:
            HarnessError: a task was lost, and there is no `lost`.
        """
        rest = iter(numbers)
        heard = monotonic()
        while True:
            while self._has_room() and (handful := list(islice(rest, self._handful))):
                self._give(handful)
            if not any(worker.open for worker in self._workers):
                return
            for result in self.collect(1.0):
                yield result
                heard = monotonic()
            if waiting is not None and monotonic() - heard > WAITING_NOTICE_SECONDS:
                waiting()
                heard = monotonic()

    def offer(self, task: Any) -> bool:
        """Give one task to an idle worker, and return whether there was one."""
        if has_room := self._has_room():
            self._give([task])
        return has_room

    def queue(self, task: Any) -> None:
        """Give one task to the worker that has the fewest unfinished tasks."""
        self._give([task])

    def collect(self, timeout: float | None) -> Iterator[tuple[Any, Any]]:
        """Yield (task, result) from each worker that has one, after waiting for the first.

        Raises:
            HarnessError: a task was lost, and there is no `lost`.
        """
        busy = {worker.pipe: worker for worker in self._workers if worker.open}
        ready = connection.wait(list(busy), timeout) if busy else []
        for pipe, worker in busy.items():
            if pipe in ready:
                yield from self._take(worker)
            elif self._longest is not None and monotonic() - worker.since > self._longest:
                yield self._replace(worker, worker.late(self._longest))

    def _take(self, worker: _Worker) -> list[tuple[int, Any]]:
        """Return the next result of a worker, or nothing if it was killed and its task is tried again."""
        number = worker.open[0]
        try:
            return [worker.take()]
        except WorkerDiedError as error:
            if not worker.was_killed or number in self._tried_again:
                return [self._replace(worker, error)]
        except HarnessError as error:
            if self._lost is None:
                raise
            return [(number, self._lost(number, str(error)))]
        self._tried_again.append(number)
        self._size = max(1, len(self._workers) - 1)
        print(f"A worker process was killed, {FOR_MEMORY}. Going on with {self._size}.", file=sys.stderr)  # noqa: T201  any command may have a pool
        self._dismiss(worker)
        return []

    def _replace(self, worker: _Worker, error: HarnessError) -> tuple[int, Any]:
        """Abandon a worker's current task, and give its remaining tasks to another process."""
        if self._lost is None:
            raise error
        number = worker.open.popleft()
        self._dismiss(worker)
        return number, self._lost(number, str(error))

    def _dismiss(self, worker: _Worker) -> None:
        worker.end()
        self._workers.remove(worker)
        if worker.open:
            self._give([*worker.open])


class WorkerDiedError(HarnessError):
    """A worker process ended during a task."""


class _Worker:
    """A process, the pipe to it, and its unfinished tasks."""

    def __init__(self, start: str, job: Job, others: list[Connection]) -> None:
        context: Any = multiprocessing.get_context(start)
        self.pipe: Connection
        self.pipe, there = context.Pipe()
        inherited = [*others, self.pipe] if start == "fork" else []
        self.process: BaseProcess = context.Process(target=_work, args=(there, job, inherited), daemon=True)
        with safe_spawning():
            self.process.start()
        there.close()
        self.open: deque[Any] = deque()
        self.since = monotonic()

    @property
    def was_killed(self) -> bool:
        return hasattr(signal, "SIGKILL") and self.process.exitcode == -signal.SIGKILL

    def give(self, handful: list[Any]) -> None:
        if not self.open:
            self.since = monotonic()
        self.open.extend(handful)
        if handful:
            with contextlib.suppress(ConnectionError):  # it died, which shows when it is read from
                self.pipe.send(handful)

    def take(self) -> tuple[int, Any]:
        """Receive a result.

        Raises:
            WorkerDiedError: the worker died.
            HarnessError: its task failed.
        """
        try:
            failure, result = self.pipe.recv()
        except (EOFError, ConnectionResetError) as error:
            self.process.join(timeout=5.0)
            how = f"died (exit code {self.process.exitcode})"
            how = f"was killed, {FOR_MEMORY}" if self.was_killed else how
            raise WorkerDiedError(f"The worker process for task {self.open[0]} {how}.") from error
        number = self.open.popleft()
        self.since = monotonic()
        if failure is not None:
            raise HarnessError(f"Task {number} failed: {failure}")
        return number, result

    def late(self, longest: float) -> HarnessError:
        """Return the error for a task that does not end."""
        return HarnessError(
            f"Task {self.open[0]} has not finished after {longest:g} s of real time. A node may be setting "
            "zero-delay timers forever."
        )

    def end(self) -> None:
        """Terminate the process, even if it is busy or stopped."""
        self.pipe.close()
        self.process.kill()
        self.process.join()


def _work(pipe: Connection, job: Job, inherited: list[Connection]) -> None:
    """Run a worker process: receive tasks and send back their results until the parent closes the pipe."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if hasattr(signal, "SIGHUP"):
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
    end_safe_spawning()
    filter_output()
    for each in inherited:
        each.close()  # the parent's ends: while they are open here, no worker notices that it is gone
    task: Callable[[Any], Any] | None = None
    # A run allocates many objects but hardly any cycles, so collecting during it is wasted.
    gc.disable()
    collected = monotonic()
    with contextlib.suppress(EOFError, BrokenPipeError, ConnectionResetError):
        while True:
            numbers = pipe.recv()
            if monotonic() - collected > COLLECTION_INTERVAL_SECONDS:
                gc.collect()
                collected = monotonic()
            for number in numbers:
                try:
                    if task is None:
                        task = job.prepare()
                        gc.freeze()
                    result = task(number)
                except HarnessError as error:
                    pipe.send((str(error), None))
                except Exception as error:  # noqa: BLE001  every error is reported to the parent
                    trace = "".join(traceback.format_exception(error)[-4:])
                    pipe.send((f"{type(error).__name__}: {error}.\n{trace}", None))
                else:
                    pipe.send((None, result))
