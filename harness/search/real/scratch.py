"""Tells from a run's temporary store how far the run has got, since it is made by another process."""

from __future__ import annotations

from contextlib import suppress
from itertools import chain
from pathlib import Path
from time import time
from typing import TYPE_CHECKING

from ...judging.second_runs import FILE as SECOND_RUN_FILE
from ...runner.unfinished import runs_in
from ...spec.given import FAILED_START
from ...store.directory import RunDirectory

if TYPE_CHECKING:
    from ...store.stored_verdict import StoredVerdict

SET_ASIDE = "beside-another"
"""The folder with a run that another cluster may have made fail (`neighbours.py`)."""
NOT_RUNS = (FAILED_START, SET_ASIDE)
"""The names of the folders that are kept in place of a run."""


def what_is_left(verdict: StoredVerdict, store: Path) -> Path | None:
    """Return the folder that a finished run has left in its temporary `store`, or None.

    That is the run's directory, or the folder with its logs if the cluster did not start.
    """
    if verdict.run:
        return Path(verdict.run)
    others = (folder for name in NOT_RUNS for folder in store.glob(f"*/{name}"))
    return next(chain(others, (run.path for run in runs_in(store))), None)


def is_at_work(store: Path) -> bool:
    """Return whether the run in the temporary `store` has begun to send operations."""
    with suppress(OSError):  # a run that fails to start removes its folder
        return any(history.stat().st_size for history in store.glob("*/latest/history.jsonl"))
    return False


def seconds_of_silence(store: Path) -> float:
    """Return for how long the run in the temporary `store` has written none of its own files."""
    with suppress(OSError):
        return time() - max(file.stat().st_mtime for file in (store, *store.glob("*/latest/*")))
    return 0.0


def has_begun_its_control(store: Path) -> bool:
    """Return whether the run in the temporary `store` has ended, and is made once more without its faults."""
    return any(store.glob(f"*/latest/{SECOND_RUN_FILE}"))


def is_torn_down(store: Path) -> bool:
    """Return whether the run in the temporary `store` has stopped its cluster, and only has to be checked."""
    run = next(store.glob("*/latest"), None)
    return run is not None and (run / "history.jsonl").exists() and not RunDirectory(run).is_going_on()
