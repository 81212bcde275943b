"""Handles databases that are files. Where possible, a new scratch file is tested in place of the user's."""

from __future__ import annotations

import shutil
import tempfile
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..servers.endpoints import Endpoint
    from .engines import Engine

STAND_IN = "scratch.db"
"""The name of the scratch database file. Its folder is named after the prefix of the run's data."""


def is_temporary(engine: Engine, endpoint: Endpoint) -> bool:
    """Return whether a URL names no database, but asks for a new one, as `sqlite:` does."""
    return engine.in_a_file and not endpoint.host and endpoint.path.lstrip("/") in ("", ":memory:")


def file_of(endpoint: Endpoint) -> Path:
    """Return the file that a URL names. Raises UsageError if its folder doesn't exist."""
    file = Path(endpoint.address + endpoint.path)
    if not file.parent.is_dir():
        raise UsageError(f"Can't open {endpoint}: the folder {file.parent} does not exist.")
    return file


@contextmanager
def located(engine: Engine, endpoint: Endpoint, data_name: str) -> Iterator[Endpoint]:
    """Yield the endpoint to connect to, which for a file database may be a temporary scratch file.

    The scratch file is made beside the user's file if the engine allows it, and is removed afterwards.
    """
    if not engine.in_a_file:
        yield endpoint
        return
    file = None if is_temporary(engine, endpoint) else file_of(endpoint)
    if file is not None and file.exists() and not engine.can_stand_in(file):
        yield replace(endpoint, path=str(file))
        return
    folder = (Path(tempfile.gettempdir()) if file is None else file.parent) / data_name
    try:
        folder.mkdir(0o700)
    except OSError as error:
        raise UsageError(f"Can't create a scratch file in {folder.parent}: {error.strerror}.") from None
    try:
        if file is not None and file.exists():
            engine.make_stand_in(file, folder / STAND_IN)
        yield replace(endpoint, path=str(folder / STAND_IN))
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def is_stand_in(folder: Path) -> bool:
    """Return whether a folder holds only our scratch database file and its journals."""
    return (
        folder.is_dir()
        and not folder.is_symlink()
        and all(each.name.startswith(STAND_IN) for each in folder.iterdir())
    )
