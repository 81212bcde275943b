"""Runs a `splitbrain` subcommand in a process of its own, with a time limit, and reads its verdict.

Campaigns, the bug matrix and searches on real processes use it, so that a system that hangs or crashes costs
them one result and no more.
"""

from __future__ import annotations

import json
import math
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from time import monotonic, sleep
from typing import IO, TYPE_CHECKING, Any

from .python import python_command

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    Main = Callable[[Sequence[str]], int]

GRACE_SECONDS = 300.0
"""Time allowed beyond a command's own, for imports, starting a cluster and checking."""
SHUTDOWN_SECONDS = 30.0
"""Time that an interrupted command has to tear its cluster down, before it is killed."""
QUOTED_LOG_LINES = 3
POLL_SECONDS = 0.01


class Subcommand:
    """A child process that runs `splitbrain ... --store STORE --json`, and is expected to take `seconds`.

    If it is overdue or prints no verdict, its verdict has `"error": "harness"` and says so in `reason`.

    With `main`, the function behind the command, it runs in a fork of this process if that is safe. A fork
    has all our modules already, and so saves a second of processor time.
    """

    def __init__(
        self,
        words: Iterable[str],
        store: Path,
        seconds: float,
        main: Main | None = None,
        *,
        takes_store: bool = True,
    ) -> None:
        self.store = store
        self._limit = seconds + GRACE_SECONDS
        self._deadline = monotonic() + self._limit
        self._output = tempfile.TemporaryFile()  # noqa: SIM115  `stop` closes it
        self._log = tempfile.TemporaryFile()  # noqa: SIM115  as above
        words = [*words, *(["--store", str(store)] if takes_store else []), "--json"]
        self._process: subprocess.Popen[bytes] | _Fork
        with _lock_to_pass_on(store) as locks:
            if main is not None and _has_one_thread():
                self._process = _Fork(partial(main, words), self._output, self._log)
                return
            self._process = subprocess.Popen(  # noqa: S603  this very program
                python_command("-m", "splitbrain", *words, is_sent_path=False),
                stdin=subprocess.DEVNULL,
                stdout=self._output,
                stderr=self._log,
                pass_fds=locks,
                start_new_session=True,  # we pass interrupts on, and its workers can be killed with it
            )

    def poll(self) -> dict[str, Any] | None:
        """Return the verdict, or None while the command is running and within its time."""
        is_running = self._process.poll() is None
        return None if is_running and monotonic() < self._deadline else self.wait()

    def wait(self) -> dict[str, Any]:
        """Wait for the verdict. An exception in this process, such as an interrupt, stops the command."""
        try:
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(max(0.0, self._deadline - monotonic()))
            is_overdue = self._process.poll() is None
        finally:
            self.interrupt()
            verdict = self.stopped_verdict()
        if is_overdue and not verdict.get("violations"):
            verdict |= {
                "reason": f"The command did not end within {self._limit:.0f} s. {verdict['reason']}",
                "error": "harness",
            }
        return verdict

    def stopped_verdict(self) -> dict[str, Any]:
        """Wait for an interrupted command as `stop` does, and return its verdict."""
        output, log = self.stop()
        try:
            verdict = dict(json.loads(output[-1]))
        except (ValueError, TypeError, IndexError):
            reason = f"The command printed no verdict (exit code {self._process.returncode})."
            verdict = {"valid": "unknown", "reason": reason, "error": "harness"}
        if verdict.get("error") == "harness" and log:
            verdict["reason"] += f" Its output ends with: {' '.join(log[-QUOTED_LOG_LINES:])}"
        return verdict

    def interrupt(self) -> None:
        """Ask the command to end its faults and tear its cluster down."""
        self._process.terminate()  # SIGINT is ignored if a shell started us in the background

    def stop(self) -> tuple[list[str], list[str]]:
        """Wait for an interrupted command, or kill it. Return the lines of its standard output and error."""
        try:
            self._process.wait(SHUTDOWN_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
        return _lines(self._output), _lines(self._log)


class _Fork:
    """Runs a function in a forked process with its own session, and offers a part of `Popen`'s methods."""

    def __init__(self, function: Callable[[], int], output: IO[bytes], log: IO[bytes]) -> None:
        def run() -> None:
            os.setsid()
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            os.dup2(output.fileno(), 1)
            os.dup2(log.fileno(), 2)
            sys.stdout, sys.stderr = (
                os.fdopen(each, "w", encoding="utf-8", closefd=False) for each in (1, 2)
            )
            sys.exit(function())

        self._process = multiprocessing.get_context("fork").Process(target=run)
        self._process.start()
        self.pid = self._process.pid or 0
        self.terminate = self._process.terminate

    @property
    def returncode(self) -> int | None:
        return self._process.exitcode

    def poll(self) -> int | None:
        return self.returncode

    def wait(self, timeout: float | None = None) -> None:
        deadline = monotonic() + (math.inf if timeout is None else timeout)
        while self.returncode is None:  # `join` would also wait for the children that it has left behind
            if monotonic() >= deadline:
                raise subprocess.TimeoutExpired("splitbrain", timeout or 0.0)
            sleep(POLL_SECONDS)


@contextmanager
def _lock_to_pass_on(store: Path) -> Iterator[list[int]]:
    """Lock a store, and yield the lock's file descriptors for a child process to inherit.

    If this process is killed, the lock tells others that the child is still working there.
    """
    import fcntl

    descriptors = []
    with suppress(OSError):  # the command says why it can't use its store
        store.mkdir(0o700, parents=True, exist_ok=True)
        descriptors.append(os.open(store, os.O_RDONLY))
        fcntl.flock(descriptors[0], fcntl.LOCK_EX | fcntl.LOCK_NB)
    try:
        yield descriptors
    finally:
        for descriptor in descriptors:
            os.close(descriptor)


def _has_one_thread() -> bool:
    """Return whether this process is known to have only one thread, so that it is safe to fork.

    A fork has none of the other threads, but inherits any lock that one of them held.
    """
    return len(list(Path("/proc/self/task").glob("*"))) == 1


def _lines(file: IO[bytes]) -> list[str]:
    if file.closed:
        return []
    with file:
        file.seek(0)
        return [line.decode(errors="replace") for line in file.read().splitlines()]
