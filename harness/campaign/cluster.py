"""Carries runs out on the workers of a Dask cluster (https://distributed.dask.org).

Each worker has one handful of simulated runs at a time, or each host one real run, whose latencies are
measured. Where a worker is gone, its runs are given to another; one that joins gets some. Run directories
come back packed, so the machines need no common disk. They do need the same code: this very version of
splitbrain, and the files that the plan names, at the same place.
"""

from __future__ import annotations

import io
import shutil
import tempfile
import zipfile
from collections import Counter, deque
from contextlib import suppress
from dataclasses import replace
from functools import cache
from hashlib import sha256
from itertools import islice
from pathlib import Path
from socket import gethostname
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from ..allowed_code import code_files, digest
from ..errors import UsageError
from ..source_files import package_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from types import TracebackType
    from typing import Self

    from distributed import Client, Future

    from .journal import Run
    from .plan import Test
    from .runs import Runs

HANDFUL = 8
"""Simulated runs that a worker gets at once, so that it never waits for long."""
LONGEST_WAIT = 1.0
"""Seconds until it is looked again which workers there are."""
TRIES = 3
"""Workers that a run may lose until it counts as the reason."""
PATIENCE = 30
"""Seconds in which the first worker has to be there."""


class Cluster:
    """A context manager, used as `ThisMachine` is."""

    def __init__(self, runs: Runs, address: str) -> None:
        """Connect to a scheduler such as tcp://scheduler:8786.

        Raises:
            UsageError: Dask is not installed, nobody is there, or there are no workers.
        """
        try:
            from distributed import Client  # noqa: PLC0415  an extra
        except ImportError as error:
            raise UsageError("`--cluster` needs Dask: pip install 'splitbrain[dask]'.") from error
        self._runs, self._address, self._code = runs, address, code_of(runs.tests)
        try:
            self._client: Client = Client(address, timeout=PATIENCE)
            self._client.wait_for_workers(1, timeout=PATIENCE)
        except (OSError, ValueError, TimeoutError) as error:
            raise UsageError(f"There is no Dask cluster with workers at {address}: {error}.") from error
        self.cores, self.machines = len(self._workers()), len(self._hosts())

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Leave the cluster; what its workers are at is of no use any more."""
        self._client.close()

    def simulated(self, numbers: Iterable[int]) -> Iterator[Run]:
        """Yield simulated runs as they end."""
        return self._carry_out(numbers, self._workers, HANDFUL)

    def real(self, numbers: Iterable[int]) -> Iterator[Run]:
        """Yield real runs as they end."""
        return self._carry_out(numbers, self._hosts, 1)

    def _workers(self) -> list[str]:
        return sorted(self._client.scheduler_info(n_workers=-1)["workers"])

    def _hosts(self) -> list[str]:
        """Return one worker of each host."""
        workers = self._client.scheduler_info(n_workers=-1)["workers"]
        return sorted({worker["host"]: address for address, worker in sorted(workers.items())}.values())

    def _carry_out(self, numbers: Iterable[int], there: Callable[[], list[str]], most: int) -> Iterator[Run]:
        from distributed import wait  # noqa: PLC0415  as above

        rest, again = iter(numbers), deque[int]()
        lost: Counter[int] = Counter()
        busy: dict[str, tuple[Future[Any], list[int]]] = {}
        while True:
            workers = there()
            for worker in workers:
                # One by one where a worker was lost, since one of them may have been why.
                given = [] if worker in busy else [again.popleft()] if again else [*islice(rest, most)]
                if given:
                    future = self._client.submit(
                        carry_out, self._runs, self._code, given, workers=[worker], pure=False
                    )
                    busy[worker] = future, given
            if not busy and not again:
                return
            with suppress(TimeoutError):
                wait([future for future, _ in busy.values()], LONGEST_WAIT, "FIRST_COMPLETED")
            for worker, (future, given) in [*busy.items()]:
                if future.status == "pending" and worker in workers:
                    continue
                del busy[worker]
                if future.status == "finished" or _is_mistake(future):
                    yield from map(self._unpack, future.result())
                    continue
                future.cancel()
                lost.update(given)
                again += [number for number in given if lost[number] < TRIES]
                for number in given:
                    if lost[number] == TRIES:
                        yield self._runs.begun(number, f"It was given to {TRIES} workers, and each was lost.")

    def _unpack(self, done: Done) -> Run:
        """Return a run; one that is kept has its directory on this machine then."""
        if not done.files:
            return done.run
        folder = self._runs.work / f"{done.run.number}"
        shutil.rmtree(folder, ignore_errors=True)
        with zipfile.ZipFile(io.BytesIO(done.files)) as packed:
            packed.extractall(folder)
        return msgspec.structs.replace(done.run, where=str(folder / (done.run.where or "")))


def _is_mistake(future: Future[Any]) -> bool:
    """Tell whether a worker refused what it was given, which is to be raised here."""
    return future.status == "error" and isinstance(future.exception(), UsageError)


class Done(NamedTuple):
    """A run that is over; `where` is the place of its directory among the packed files."""

    run: Run
    files: bytes


# What follows runs on the workers.

ONE = Lock()
"""A worker with several threads gains nothing by simulating in all of them."""


def carry_out(runs: Runs, code: str, numbers: Iterable[int]) -> list[Done]:
    """Carry out runs on this worker.

    Raises:
        UsageError: it has other code than the machine that asks.
    """
    with ONE:
        if _code_here(runs.tests) != code:
            raise UsageError(
                f"The worker {gethostname()} has another version of splitbrain, or of a file that the plan "
                "names; give all machines the same."
            )
        with tempfile.TemporaryDirectory(prefix="splitbrain-") as folder:
            here = replace(runs, work=Path(folder))
            return [_carried_out(here, number) for number in numbers]


def _carried_out(runs: Runs, number: int) -> Done:
    try:
        return _packed(runs.carry_out(number), runs.work)
    except Exception as error:  # noqa: BLE001  whatever it is, it is a line of the journal
        return Done(runs.begun(number, f"{type(error).__name__}: {error}"), b"")


def _packed(run: Run, work: Path) -> Done:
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
    files = {Path(word.rpartition(":")[0]) for word in named if "/" in word}
    roots = [Path(__file__).parents[1], *sorted({package_of(file)[0] for file in files})]
    known = sha256()
    for root in roots:
        for file in code_files(root):
            known.update(
                f"{file.relative_to(root.parent)} {digest(file) if file.is_file() else ''}\n".encode()
            )
    return known.hexdigest()


_code_here = cache(code_of)
