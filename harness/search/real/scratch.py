"""Tells from a run's temporary store how far the run has got, since it is made by another process."""

from __future__ import annotations

from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from ...judging.second_runs import FILE as SECOND_RUN_FILE
from ...runner.run import FAILED_START
from ...runner.unfinished import runs_in
from ...store.directory import RunDirectory

if TYPE_CHECKING:
    from ...store.stored_verdict import StoredVerdict


def what_is_left(verdict: StoredVerdict, store: Path) -> Path | None:
    """Return the folder that a finished run has left in its temporary `store`, or None.

    That is the run's directory, or the folder with its logs if the cluster did not start.
    """
    if verdict.run:
        return Path(verdict.run)
    return next(chain(store.glob(f"*/{FAILED_START}"), (run.path for run in runs_in(store))), None)


def is_at_work(store: Path) -> bool:
    """Return whether the run in the temporary `store` has begun to send operations."""
    with suppress(OSError):  # a run that fails to start removes its folder
        return any(history.stat().st_size for history in store.glob("*/latest/history.jsonl"))
    return False


def has_begun_its_control(store: Path) -> bool:
    """Return whether the run in the temporary `store` has ended, and is made once more without its faults."""
    return any(store.glob(f"*/latest/{SECOND_RUN_FILE}"))


def is_torn_down(store: Path) -> bool:
    """Return whether the run in the temporary `store` has stopped its cluster, and only has to be checked."""
    run = next(store.glob("*/latest"), None)
    return run is not None and (run / "history.jsonl").exists() and not RunDirectory(run).is_going_on()
