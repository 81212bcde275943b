"""Packs what a later night needs of a store: its findings, marks, counts and baseline.

The archive is small enough to be kept for weeks, and to be uploaded when the whole store is too large. It has
the first and the last run of each finding, and those that a command or a mark refers to. Other runs are only
counted, as after `runs prune`. The nodes' data and all pages are left out.
"""

from __future__ import annotations

import shutil
import tarfile
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from ...errors import writing
from ...store.findings.index import INDEX, Query
from ...store.masking import is_data
from ...support.files import replacing
from ...support.outputs import FINDINGS_ARCHIVE, refuse_foreign
from ..journal import fold_journal
from ..pruning import count_removed, runs_beyond_findings
from ..record import finished_campaigns

if TYPE_CHECKING:
    from ...store.findings.index import Index


def pack_findings(index: Index, target: Path) -> int:
    """Write the archive, and return how many runs it has. Raises UsageError if that can't be done."""
    refuse_foreign(target, FINDINGS_ARCHIVE)
    store = index.store
    left_out = set(runs_beyond_findings(index))

    def ignored(folder: str, names: list[str]) -> list[str]:
        paths = (Path(folder, name).relative_to(store) for name in names)
        return [path.name for path in paths if path.as_posix() in left_out or _is_bulk(path)]

    with writing(target), tempfile.TemporaryDirectory() as scratch:
        copy = shutil.copytree(store, Path(scratch, store.resolve().name), symlinks=True, ignore=ignored)
        count_removed(index, left_out, copy)
        for _, folder in finished_campaigns(copy):
            fold_journal(folder)
        with (
            replacing(target) as file,
            tarfile.open(FINDINGS_ARCHIVE.name, "w:gz", file) as archive,  # gzip notes that name
        ):
            archive.add(copy, copy.name)
    return sum(index.count(Query(), "verdict").values()) - len(left_out)


def _is_bulk(path: Path) -> bool:
    if "code" in path.parts:
        return False
    in_runs = (Path(*path.parts[depth:]) for depth in range(2, len(path.parts)))
    return path.suffix in (".html", ".zip") or path.name in (INDEX, "latest") or any(map(is_data, in_runs))
