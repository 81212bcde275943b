"""Finds the run directory that belongs to a replay file, the JSON file from which a failure is repeated.

The run is either a directory next to the file and named after it, or the directory that contains the file.
A file `STORE/findings/ID.json` of an earlier release has neither. For such a file, the store's first run is
taken that shows the finding and has a copy of the system's code.
"""

from __future__ import annotations

from pathlib import Path

from ...migrations.findings import current_id
from ..directory import RunDirectory
from ..recognise import RUN_SUFFIX, is_run
from .index_rows import row_of


def run_of_replay(file: Path) -> Path | None:
    """Return the run that a replay file goes with: the one named after it, or the one that it lies in."""
    run = next(filter(is_run, (file.with_suffix(RUN_SUFFIX), file.parent)), None)
    return _run_of_finding(file) if run is None and file.absolute().parent.name == "findings" else run


def _run_of_finding(file: Path) -> Path | None:
    """Return the store's first run that shows the finding after which the file is named."""
    store = file.parent.parent if file.parent.name else Path("..")
    runs = sorted(code.parent for code in store.glob("*/*/code") if not code.parent.is_symlink())
    finding = current_id(file.stem)
    return next((run for run in runs if row_of(RunDirectory(run))[0].get("finding") == finding), None)
