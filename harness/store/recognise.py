"""Recognises run directories. Separate, so that checking a file need not import the rest of the store."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


SQL_SCRIPT = "witness.sql"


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
