"""The journal of a campaign: one line for each finished run, from which it can resume.

    STORE/campaigns/NAME/
        campaign.json   the plan and the choices fixed at the start (`execute.py`)
        runs.jsonl      one `Run` a line, each appended with a single write when the run ends
        summary.txt, summary.json, junit.xml, report.html   the results
        work/           directories of runs in progress

A run counts as finished once its line is written, so a killed campaign loses none and repeats none.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Mapping
from typing import TYPE_CHECKING

import msgspec

from ..compat.versions import version_of
from ..errors import NO_ROOM, UndecidedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from types import TracebackType
    from typing import Self

VERSION = 1
RUNS = "runs.jsonl"
CAMPAIGNS = "campaigns"
FAILED = "failed"
"""The verdict of a run that the harness could not carry out."""


class Run(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A finished run. Its number determines its test in the plan (`schedule.py`)."""

    number: int
    system: str
    backend: str
    workload: str = ""
    faults: tuple[str, ...] = ()
    seed: int
    bugs: tuple[str, ...] = ()
    verdict: str = FAILED
    """valid, invalid, unknown, or failed: then the harness could not carry it out."""
    kinds: tuple[str, ...] = ()
    findings: tuple[str, ...] = ()
    where: str | None = None
    """Its run directory, within the store, if it was kept."""
    seconds: float = 0.0
    revision: str = ""
    """The revision of the system under test."""
    started: str
    reason: str = ""
    """The reason for the verdict, in a sentence."""
    repeated: bool = True
    """False if its violation did not appear in a second run of the case."""
    divergence: str = ""
    """How it differed in another process. Only the first simulated run of a test is compared."""
    reached: tuple[str, ...] = ()
    """The milestones of the system that a simulated run saw."""
    nodes: int = 0
    states: tuple[int, ...] = ()
    """Digests of the states that a simulated run reached. A line omits those of runs with lower numbers."""
    measured: Mapping[str, float | None] = {}
    """The measurements of a real run."""


class Journal:
    """A campaign's journal, open for appending and locked against other processes."""

    def __init__(self, folder: Path) -> None:
        """Open or begin the journal in a folder.

        Raises:
            UsageError: the folder can't be written, or another process goes on with this campaign.
        """
        self._path = folder / RUNS
        self._first: dict[int, int] = {}
        try:
            folder.mkdir(parents=True, exist_ok=True)
            self._file = os.open(self._path, os.O_CREAT | os.O_RDWR | os.O_APPEND, 0o644)
        except OSError as error:
            raise UsageError(f"{self._path} can't be written: {error.strerror}.") from error
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            os.close(self._file)
            raise UsageError(f"The campaign in {folder} is still going on in another process.") from error
        except OSError:
            pass  # this file system has no locks
        _drop_torn_line(self._file)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        os.close(self._file)

    def append(self, run: Run) -> None:
        """Record a finished run.

        Raises:
            UndecidedError: the disk is full.
        """
        new = tuple(each for each in run.states if run.number <= self._first.get(each, run.number))
        self._first.update(dict.fromkeys(new, run.number))
        run = msgspec.structs.replace(run, states=new)
        line = msgspec.json.encode({"version": VERSION, **msgspec.to_builtins(run)}) + b"\n"
        try:
            written = os.write(self._file, line)
        except OSError as error:
            if error.errno not in NO_ROOM:
                raise
            written = 0
        if written < len(line):
            raise UndecidedError(
                f"The disk of {self._path} is full. Free some room and start again: it goes on."
            )


def read_runs(folder: Path) -> Iterator[Run]:
    """Yield the runs of a campaign in the order in which they ended.

    Raises:
        UsageError: a line is damaged, or of a newer version.
    """
    path = folder / RUNS
    number = 0
    try:
        with path.open("rb") as lines:
            for line in lines:
                number += 1
                if line.endswith(b"\n"):  # the last line may be incomplete
                    document = msgspec.json.decode(line)
                    version_of(document, VERSION, f"{path}, line {number},")
                    yield msgspec.convert(document, Run)
    except FileNotFoundError:
        return
    except msgspec.DecodeError as error:
        raise UsageError(f"{path}, line {number}, is damaged: {error}.") from error


def _drop_torn_line(file: int) -> None:
    """Truncate an incomplete last line, whose run does not count as finished."""
    length = os.fstat(file).st_size
    end = length
    while end:
        begin = max(0, end - 4096)
        found = os.pread(file, end - begin, begin).rfind(b"\n")
        if found >= 0:
            end = begin + found + 1
            break
        end = begin
    if end < length:
        os.ftruncate(file, end)
