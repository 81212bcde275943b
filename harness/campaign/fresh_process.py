"""The process in which a Dask worker makes the runs of one campaign (`worker.py`).

A worker lives for weeks, and would keep the code of its first night. It also runs its tasks in threads, where
the simulator's watchdog can't stop a node that loops. So each campaign gets a process of its own there.

It is started with `subprocess`: Dask's workers are daemons, which `multiprocessing` allows no children.
`FreshProcess` is the worker's end of a pipe, and `serve` runs at the other:

    worker sends            process answers
    (sys.path, identity)    nothing. At the first request it refuses if it has other code
    (runs, work)            a `Done` for each run as it ends; then None, or the text of a refusal
    STOP                    nothing. It stops the slice that is running

`runs` describes all runs that the campaign could have. `work` is the number of one simulated run, or a
`Slice`: a limited part of one test's search on real processes.

A worker needs the secrets of a campaign's settings, and may have its own. It writes none into its state
folder, and masks all in what it answers, since the campaign's machine can't mask those that it doesn't know.
"""

from __future__ import annotations

import gc
import io
import multiprocessing
import subprocess
import sys
import tempfile
import zipfile
from contextlib import suppress
from dataclasses import replace
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from socket import gethostname
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from msgspec import structs

from ..errors import HarnessError, UsageError
from ..plugins.loaded_code import keep_one_version
from ..spec.code_identity import CodeIdentity, difference
from ..spec.sharing import mask_records
from ..support.child import SHUTDOWN_SECONDS
from ..support.kept_secrets import borrow, known_secrets
from ..support.python import python_command
from ..support.workers import TASK_TIMEOUT_SECONDS
from .code import identity_of
from .real import Searches, Slice

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..store.run_journals import RunResult
    from .runs import Runs

POLL_SECONDS = 0.2
STOP = "stop"
QUOTING = ("reason", "doubt", "divergence", "alarm", "cleared_outage")
"""The fields of a run's result that may quote what its nodes or its adapter have said."""
OTHER_CODE = "The worker {worker} has another version of {part}; give all machines the same."


class Done(NamedTuple):
    """A finished run, and its directory (`run.where`) as a zip file.

    For the directory `/tmp/a/b/c`, the paths in the zip file begin with `b/c/`.
    """

    run: RunResult
    files: bytes


class FreshProcess:
    """A subprocess of a Dask worker that loads the code under test and makes a campaign's runs.

    It exits when this object is closed, or when the worker exits.
    """

    def __init__(self, code: CodeIdentity) -> None:
        self._pipe, there = multiprocessing.Pipe()
        with there:
            self._process = subprocess.Popen(  # noqa: S603  this very module
                python_command("-c", f"from {__name__} import serve; serve({there.fileno()})"),
                stdin=subprocess.DEVNULL,
                pass_fds=[there.fileno()],
                start_new_session=True,  # so that it can tear its clusters down after a Ctrl-C
            )
        self._pipe.send((sys.path, code))

    @property
    def is_alive(self) -> bool:
        return self._process.poll() is None

    def simulate(self, runs: Runs, number: int) -> Done:
        """Make a simulated run. Raises UsageError if it is refused, and HarnessError if the process dies."""
        deadline = monotonic() + TASK_TIMEOUT_SECONDS

        def kill_if_late() -> None:
            if monotonic() > deadline:
                self._process.kill()

        (done,) = self._ask(runs, number, kill_if_late)
        return done

    def run_slice(self, runs: Runs, piece: Slice, is_stopped: Callable[[], bool]) -> Iterator[Done]:
        """Make a batch of real runs, and yield each as it ends. Raises the same errors as `simulate`."""

        def pass_stop_on() -> None:
            if is_stopped():
                self._pipe.send(STOP)

        return self._ask(runs, piece, pass_stop_on)

    def close(self) -> None:
        self._pipe.close()
        try:
            self._process.wait(SHUTDOWN_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _ask(self, runs: Runs, work: int | Slice, waiting: Callable[[], object]) -> Iterator[Done]:
        """Ask the subprocess to make a simulated run or a batch of real runs, and yield each as it ends.

        `waiting` is called whenever `POLL_SECONDS` pass without an answer.
        """
        try:
            self._pipe.send((runs, work))
            while True:
                while not self._pipe.poll(POLL_SECONDS):
                    waiting()
                if not isinstance(answer := self._pipe.recv(), Done):
                    break
                yield answer
        except (EOFError, OSError) as error:
            self.close()
            raise HarnessError(
                f"The process for this run on {gethostname()} died or hung (exit code "
                f"{self._process.returncode})."
            ) from error
        if answer is not None:
            self.close()  # the next request may find the right files
            raise UsageError(answer)


def serve(descriptor: int) -> None:
    """Answer the worker's requests until it closes the pipe."""
    # All runs test the code as it is first loaded, even if its files are edited later.
    keep_one_version()
    searches = Searches()
    is_checked = False
    with Connection(descriptor) as pipe, suppress(EOFError, ConnectionError):
        sys.path[:], code = pipe.recv()
        while True:
            if (request := pipe.recv()) == STOP:
                continue  # its slice has ended meanwhile
            runs, work = request
            borrow(runs.secrets)
            if not is_checked and (refusal := _refusal(runs, code)):
                pipe.send(_masked(refusal))
                return
            if not is_checked:
                gc.freeze()  # or each collection would go through all modules
            is_checked = True
            with tempfile.TemporaryDirectory(prefix="splitbrain-") as folder:
                pipe.send(_carry_out(replace(runs, work=Path(folder)), work, searches, pipe))


def _refusal(runs: Runs, code: CodeIdentity) -> str:
    """Return why this machine can't make the runs, or "" if it has the same code."""
    try:
        part = difference(code, identity_of(runs.tests, with_splitbrain=True))
    except UsageError as error:
        return f"On the worker {gethostname()}: {error}"
    return OTHER_CODE.format(worker=gethostname(), part=part) if part else ""


def _carry_out(runs: Runs, work: int | Slice, searches: Searches, pipe: Connection) -> str | None:
    """Make the requested runs and send each through the pipe. Return an error message, or None."""
    if isinstance(work, Slice):
        try:
            # During a slice the worker sends nothing but STOP, so anything in the pipe means that.
            searches.run_slice(runs, work, report=partial(_send, pipe), is_stopped=pipe.poll)
        except UsageError as error:
            return _masked(str(error))
        return None
    try:
        run = runs.carry_out(work)
    except Exception as error:  # noqa: BLE001  any error becomes a line of the journal
        run = runs.begun(work, f"{type(error).__name__}: {error}")
    _send(pipe, run)
    return None


def _masked(text: str) -> str:
    return known_secrets().mask(text) if text else text


def _send(pipe: Connection, run: RunResult) -> None:
    buffer = io.BytesIO()
    run = structs.replace(run, **{name: _masked(getattr(run, name)) for name in QUOTING})
    if run.where is not None:
        mask_records(Path(run.where))
        with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as packed:
            for path in Path(run.where).rglob("*"):
                packed.write(path, path.relative_to(Path(run.where).parents[1]))
    pipe.send(Done(run, buffer.getvalue()))
