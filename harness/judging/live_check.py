"""Checks a real run in a separate process while it is running: for `--fail-fast`, or to end a long wait.

The controller's thread is busy sending requests, so a `LiveCheckProcess` follows the files that the run
writes anyway: the history and the nodes' notes. After each check it waits three times as long as the check
took, so it uses at most a quarter of a core.

A violation in a prefix is a violation in the whole history (`splitbrain.checkers.linearizability.online`, and
`Property.check_so_far`). The run can therefore be stopped at the first one, and the regular checks reach the
same verdict on the recorded part.

If the process fails or is killed, the run continues and is judged at its end as usual.

Lost queue elements, balance, convergence, timestamps, progress and the properties of background jobs other
than `jobs-run-once` are checked only at the end.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from multiprocessing.connection import Connection, Pipe
from time import monotonic
from typing import TYPE_CHECKING, Any, Self

import orjson

from splitbrain.checkers.linearizability.online import Stream
from splitbrain.checkers.models.predicates import ClosedPredicate
from splitbrain.checkers.protocols.notes import load_notes
from splitbrain.checkers.protocols.reading import UnreadableError, readable
from splitbrain.histories import History, build_history, read_history
from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import NodeNote, Property, Run

from ..errors import UsageError
from ..plugins import registry
from ..spec.record import read_record
from ..spec.resolve import CONSISTENCY, LINEARIZABLE, Resolved, resolve
from ..store.directory import RunDirectory
from ..support.python import python_command
from .checks import check_consistency
from .gather import history_of_workload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

    from splitbrain.systems.contract import Member

    from ..backends.events import HostClock

MIN_WAIT_SECONDS = 0.25
"""The minimum time between two checks, in seconds."""

WAIT_FACTOR = 3
"""The wait after a check, as a multiple of its duration."""

CHECK_TIMEOUT_SECONDS = 5.0
"""The seconds that checking one key or object may take. A slower one is left to the check after the run."""

BLOCK_BYTES = 1 << 20
"""How much of the history is read at a time."""

MAX_DRIFT_NS_PER_SECOND = 500_000
"""The maximum drift of a host's clock in nanoseconds per second, which is NTP's slew limit."""


class LiveCheckProcess:
    """A process that watches a run directory. `violation` returns what it found, if anything.

    Args:
        directory: where the run writes.
        origin: this machine's monotonic time when the run began.
        clocks: the clocks of other hosts at that time.
    """

    def __init__(self, directory: RunDirectory, origin: int, clocks: Sequence[HostClock]) -> None:
        self._pipe, child_end = Pipe()
        self._pipe.send((directory.path, origin, clocks))
        # A process of `multiprocessing` would import the user's script, and so start their test again.
        with child_end:
            self._process = subprocess.Popen(  # noqa: S603  this module
                python_command("-m", __name__, str(child_end.fileno())),
                stdin=subprocess.DEVNULL,
                pass_fds=[child_end.fileno()],
                env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
                start_new_session=True,  # the parent handles interrupts
            )
        self._found: str | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        self._process.kill()
        self._process.wait()
        self._pipe.close()

    def violation(self) -> str | None:
        """Return the summary of the first violation that was found so far."""
        if self._found is None:
            with contextlib.suppress(EOFError, OSError):
                if self._pipe.poll():
                    self._found = self._pipe.recv()
        return self._found


def _watch(pipe: Connection) -> None:
    """Keep checking until a violation is found or the parent is gone."""
    look = watcher(*pipe.recv())
    wait = MIN_WAIT_SECONDS
    with contextlib.suppress(BrokenPipeError, ConnectionResetError):
        # The parent sends nothing more: the pipe is ready only when it was closed.
        while not pipe.poll(wait):
            began = monotonic()
            found = look()
            if found is not None:
                pipe.send(found)
                return
            wait = max(MIN_WAIT_SECONDS, WAIT_FACTOR * (monotonic() - began))


def watcher(directory: Path, origin: int, clocks: Sequence[HostClock]) -> Callable[[], str | None]:
    """Return a function that checks what a running test has added to its history since the last call.

    The function returns the summary of the first violation, or None.
    """
    spec = read_record(RunDirectory(directory)).spec
    resolved = resolve(spec)
    began = origin / SECOND
    path = directory / "history.jsonl"
    checker = LiveChecker(resolved, resolved.members(spec), timeout=CHECK_TIMEOUT_SECONDS, file=path)
    origins = {node: host.origin for host in clocks for node in host.nodes}
    offset = 0

    def look() -> str | None:
        nonlocal offset
        # The first look may come after hours. So check a block at a time, which lets the checker forget the
        # operations that it has decided.
        for lines in _whole_lines(path, offset):
            offset += sum(map(len, lines))
            checker.add([orjson.loads(line) for line in lines])
            if found := checker.look_at_new_operations():
                return found
        drift = round(MAX_DRIFT_NS_PER_SECOND * (monotonic() - began))
        margins = {node: host.margin + drift for host in clocks for node in host.nodes}
        return checker.look(lambda: load_notes(directory, origin, origins), margins)

    return look


def _whole_lines(path: Path, offset: int) -> Iterator[list[bytes]]:
    """Yield in blocks the complete lines that a file has now, from an offset on."""
    size = path.stat().st_size
    with path.open("rb") as file:
        file.seek(offset)
        while file.tell() < size:
            lines = file.readlines(BLOCK_BYTES)
            if not lines[-1].endswith(b"\n"):  # the run is still writing it
                yield lines[:-1]
                return
            yield lines


class LiveChecker:
    """Checks a growing history and the nodes' notes.

    Args:
        resolved: the run's data type and properties.
        members: its nodes.
        timeout: seconds that deciding one object may take; one that takes longer is left to the check
            afterwards.
        file: the file from which the lines come, if any. A check of the whole history then reads it again,
            which needs far less memory than keeping the lines would.
    """

    def __init__(
        self, resolved: Resolved, members: Sequence[Member], *, timeout: float, file: Path | None = None
    ) -> None:
        initial = resolved.workload.initial
        self._stream: Stream | None = None
        has_predicates = isinstance(resolved.model, ClosedPredicate)
        has_no_stream = has_predicates or bool(resolved.max_staleness)
        if resolved.model is not None and not has_no_stream and set(resolved.of_history) & set(LINEARIZABLE):
            self._stream = Stream(resolved.model, **({} if initial is None else {"initial": initial}))
        # Only linearizability has an incremental check, the stream. Isolation levels, bounds on staleness and
        # models with reads by a predicate are checked on the whole prefix each time.
        is_weaker_level = self._stream is None and resolved.model is not None and resolved.model.dependencies
        self._levels = [
            prop for prop in resolved.of_history if (is_weaker_level or has_no_stream) and prop in CONSISTENCY
        ]
        self._resolved = resolved
        # Only a property that overrides `check_so_far` can judge an unfinished run.
        self._properties = [
            prop for prop in resolved.promises if type(prop).check_so_far is not Property.check_so_far
        ]
        self._lines: list[Mapping[str, Any]] = []
        self._file = file
        self._has_lines = False
        self._members = members
        self._timeout = timeout

    def add(self, lines: Sequence[Mapping[str, Any]]) -> None:
        """Append new history lines."""
        self._has_lines |= bool(lines)
        if self._file is None and (self._properties or self._levels):
            self._lines += lines
        if self._stream is not None:
            for line in lines:
                self._stream.add(line)

    def look_at_new_operations(self) -> str | None:
        """Check the operations so far for linearizability, and return a violation's summary or None.

        This check is incremental, so it is cheap. `look` also runs the checks that need the whole history.
        """
        violation = self._stream.look(timeout=self._timeout) if self._stream is not None else None
        return None if violation is None else violation.summary

    def look(
        self, notes: Callable[[], Mapping[str, Sequence[NodeNote]]], margins: Mapping[str, int] | None = None
    ) -> str | None:
        """Return the summary of the first violation, if any.

        `notes` loads the nodes' notes, and is called only if the history has no violation. `margins` are the
        error bounds of the nodes' clocks, in nanoseconds.
        """
        found = self.look_at_new_operations()
        if found or not (self._levels or self._properties):
            return found
        history = self._history_so_far()
        for level in self._levels:
            result = check_consistency(level, self._resolved, history, self._timeout)
            if result.violations:
                return result.violations[0].summary
        if not self._properties:
            return None
        return self._find_violated_property(Run(self._members, history, notes(), margins=margins or {}))

    def _history_so_far(self) -> History:
        if self._file is not None and self._has_lines:
            history = read_history(self._file, format="jsonl", tolerate_torn=True)
            return history_of_workload(history, self._resolved)
        return build_history(self._lines)

    def _find_violated_property(self, run: Run) -> str | None:
        for prop in self._properties:
            try:
                with registry.answering_for(type(prop)):
                    for broken in prop.check_so_far(readable(prop, run)) or ():
                        return broken.sentence
            except UnreadableError:
                continue  # left to the verdict: later notes may show that another protocol wrote this
            except UsageError as error:  # in a custom property; the verdict reports it
                return str(error)
        return None


if __name__ == "__main__":
    _watch(Connection(int(sys.argv[1])))
