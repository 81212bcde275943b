"""Caches files that are built for upload to hosts: the packed Python, and the library that fakes clocks."""

from __future__ import annotations

import atexit
import hashlib
import os
import shutil
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ...agent.bootstrap import ARCHIVE_TTL_SECONDS
from ...support.state import cache_folder

if TYPE_CHECKING:
    from collections.abc import Callable


def cached_file(kind: str, sources: object, make: Callable[[], bytes]) -> Path:
    """Return the path of a cached file with the bytes that `make` returns.

    The cache key is `kind` and the `repr` of `sources`. `make` is called only if there is no such file yet.
    """
    folder = _folder()
    file = folder / f"{kind}-{hashlib.sha256(repr(sources).encode()).hexdigest()[:16]}"
    with suppress(FileNotFoundError):
        os.utime(file)
        return file
    for earlier in folder.iterdir():
        with suppress(OSError):
            if earlier.stat().st_mtime < time.time() - ARCHIVE_TTL_SECONDS:
                earlier.unlink()
    content = make()
    with tempfile.NamedTemporaryFile(dir=folder, delete=False) as unfinished:
        unfinished.write(content)
        unfinished.flush()
        os.fsync(unfinished.fileno())
    return Path(unfinished.name).replace(file)


def _folder() -> Path:
    """Return the cache folder, or a temporary one for this process if the user's cache is not writable."""
    with suppress(OSError, RuntimeError):
        folder = cache_folder() / "hosts"
        folder.mkdir(parents=True, exist_ok=True)
        if os.access(folder, os.W_OK):
            return folder.absolute()
    folder = Path(tempfile.mkdtemp(prefix="splitbrain-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder
