"""Recognises run directories. Separate, so that checking a file need not import the rest of the store."""

from __future__ import annotations

from pathlib import Path

SQL_SCRIPT = "witness.sql"
REPLAY = "replay.json"
"""The replay file in the directory of a simulated run."""
RUN_SUFFIX = ".run"
"""The run that goes with a shrunk replay file has the file's name with this suffix."""


def is_sql_witness(path: Path) -> bool:
    """Return whether a run was stored by `splitbrain sql`. It has one script, and no nodes or faults."""
    return (path / SQL_SCRIPT).is_file()


def is_run(path: Path) -> bool:
    if not path.is_dir():
        return False
    if (path / "run.json").is_file():
        return True
    if not (path / "nodes").is_dir():
        return False
    from ..compat.runs import is_old_run  # noqa: PLC0415  few directories come so far

    return is_old_run(path)


def run_of_replay(file: Path) -> Path | None:
    """Return the run that a replay file goes with: the one named after it, or the one that it lies in."""
    run = next(filter(is_run, (file.with_suffix(RUN_SUFFIX), file.parent)), None)
    return _run_of_finding(file) if run is None and file.absolute().parent.name == "findings" else run


def _run_of_finding(file: Path) -> Path | None:
    """Return a store's first run with the finding of a replay file, to which earlier releases gave none."""
    from ..compat.findings import current_id  # noqa: PLC0415  few files come so far
    from .directory import RunDirectory  # noqa: PLC0415  it imports this module
    from .rows import row_of  # noqa: PLC0415  as above

    store = file.parent.parent if file.parent.name else Path("..")
    runs = sorted(code.parent for code in store.glob("*/*/code") if not code.parent.is_symlink())
    finding = current_id(file.stem)
    return next((run for run in runs if row_of(RunDirectory(run))[0].get("finding") == finding), None)


def shrunk_runs(run: Path) -> list[Path]:
    """Return the runs that `splitbrain shrink` has left in a real or simulated run, the newest last."""
    found = filter(is_run, (*run.glob("shrunk-*"), *run.glob(f"*.shrunk{RUN_SUFFIX}")))
    return sorted(found, key=lambda each: each.stat().st_mtime)
