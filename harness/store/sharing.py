"""The files of a run that are passed on, in a bug report or as a download."""

from __future__ import annotations

import io
from typing import TYPE_CHECKING
from zipfile import ZIP_DEFLATED, ZipFile

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

SHARED = ("*", "certificates/*", "nodes/*", "nodes/*/*")
DERIVED = ("*.html", "*.tar", "*.md", "plan.json", "simulated-*", "shrunk-*", "*.shrunk.*")
"""Files that are made from a run, or are too large to share."""


def files_to_share(run: Path) -> Iterator[Path]:
    """Yield what the commands read of a run, by its path in the run. The nodes' data is no part of that."""
    records = (file for pattern in SHARED for file in run.glob(pattern) if not any(map(file.match, DERIVED)))
    code = (file for file in run.glob("code/**/*") if "__pycache__" not in file.relative_to(run).parts)
    for file in sorted((*records, *code)):
        path = file.relative_to(run)
        if file.is_file() and file.resolve() == run.resolve() / path:  # a link may lead to any file of ours
            yield path


def zipped(run: Path, name: str) -> bytes:
    """Return a zip file that has a run in a folder of that name."""
    buffer = io.BytesIO()
    with ZipFile(buffer, "w", ZIP_DEFLATED, strict_timestamps=False) as archive:
        for path in files_to_share(run):
            archive.write(run / path, f"{name}/{path}")
    return buffer.getvalue()
