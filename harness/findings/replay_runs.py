"""Finds the run that goes with a replay file."""

from __future__ import annotations

from pathlib import Path

from ..compat.findings import current_id
from ..store.directory import RunDirectory
from ..store.recognise import RUN_SUFFIX, is_run
from .index_rows import row_of


def run_of_replay(file: Path) -> Path | None:
    """Return the run that a replay file goes with: the one named after it, or the one that it lies in."""
    run = next(filter(is_run, (file.with_suffix(RUN_SUFFIX), file.parent)), None)
    return _run_of_finding(file) if run is None and file.absolute().parent.name == "findings" else run


def _run_of_finding(file: Path) -> Path | None:
    """Return a store's first run with the finding of a replay file, to which earlier releases gave none."""
    store = file.parent.parent if file.parent.name else Path("..")
    runs = sorted(code.parent for code in store.glob("*/*/code") if not code.parent.is_symlink())
    finding = current_id(file.stem)
    return next((run for run in runs if row_of(RunDirectory(run))[0].get("finding") == finding), None)
