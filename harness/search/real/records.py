"""Where a search makes its runs, and where their results and directories go."""

from __future__ import annotations

import shutil
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Protocol

from msgspec.structs import replace

from ...errors import writing
from ...spec.given import FAILED_START
from ...store.directory import RunDirectory, move_run
from ...store.run_journals import RunResult, record_runs
from .scratch import NOT_RUNS

if TYPE_CHECKING:
    from pathlib import Path

    from ...store.stored_verdict import StoredVerdict


class Records(Protocol):
    """Where a search stores its runs.

    `explore` uses `StoreRecords`. A campaign has its own implementation, since it must be able to resume.
    """

    def scratch(self, seed: int, follow_up: int) -> Path:
        """Return the path of a temporary store, in which one run or one follow-up of this seed is made."""

    def add(
        self, result: RunResult, verdict: StoredVerdict, folder: Path | None, /
    ) -> tuple[RunResult, Path | None]:
        """Record a run, and keep its `folder` if given. Return its journal line and the folder's new path."""


@dataclass
class StoreRecords:
    """Stores the runs of `splitbrain explore`.

    Each run is made in the temporary folder `work`. Its result is added to the journal of `store`, and its
    folder is moved there if the search wants to keep it.
    """

    store: Path
    work: Path
    _is_first: bool = True

    def scratch(self, seed: int, follow_up: int) -> Path:
        first = self.work / f"{seed}-{follow_up}"
        return first.with_name(f"{first.name}-alone") if first.exists() else first

    def add(
        self, result: RunResult, _verdict: StoredVerdict, folder: Path | None, /
    ) -> tuple[RunResult, Path | None]:
        kept = None
        if folder is not None and folder.name in NOT_RUNS:
            # If the first cluster fails, the search ends, and leaves its logs where `run` would.
            is_the_end = self._is_first and folder.name == FAILED_START
            name = folder.name if is_the_end else f"{folder.name}-{result.seed}"
            kept = self.store / folder.parent.name / name
            result = keep_failed_start(result, folder, kept)
        elif folder is not None:
            name = f"{datetime.fromisoformat(result.started):%Y-%m-%dT%H-%M-%S}-{result.seed}"
            kept = move_run(RunDirectory(folder), self.store, name).path
            result = replace(moved(result, folder, kept), where=f"{kept.parent.name}/{name}")
        self._is_first = False
        record_runs(self.store, [result])
        return result, kept


def keep_failed_start(result: RunResult, logs: Path, target: Path) -> RunResult:
    """Move the logs of a cluster that never came up. Raises UsageError if they can't be written."""
    with writing(target):
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.rmtree(target, ignore_errors=True)
        logs.rename(target)
    return moved(result, logs, target)


def moved(result: RunResult, folder: Path, target: Path) -> RunResult:
    """Return `result` with each mention of the path `folder` in its `reason` replaced by `target`."""
    return replace(result, reason=result.reason.replace(str(folder), str(target)))
