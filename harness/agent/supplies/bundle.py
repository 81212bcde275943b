"""The uploaded files on a host.

The cache has each file once, under the digest of its contents, so an unchanged file is not sent again. A
file gets there only by a rename, once it is whole. A run's bundle is a new folder with copies of its files,
each below the path that it has on the controller. Every copy is checked against its digest. So nothing that
an earlier run, a broken upload or another controller has done can reach the nodes, and no lock is needed.

Only the login can enter the cache, and only the server's user the bundle.
"""

from __future__ import annotations

import base64
import errno
import hashlib
import os
import re
import shutil
import tempfile
import zlib
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ..bootstrap import CACHE, MIN_FREE_BYTES, let_others_pass
from ..digests import digest_of_file
from ..leftovers import BUNDLE

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

MAX_CACHE_BYTES = 2_000_000_000
"""The size limit of a host's cache of uploads, beyond which the least recently used files are deleted.

A bisection uploads many builds.
"""
CHUNK_BYTES = 1 << 20
SPARE_FOLDERS = ("/var/tmp", "/tmp", "~", "/run", "/dev/shm")  # noqa: S108  each gets a new private folder
"""Where a bundle goes if our own folder forbids programs, or a server's user can't enter it."""


class BundledFile(NamedTuple):
    """A file of the controller, by its absolute path there."""

    path: str
    digest: str
    size: int
    is_executable: bool


class HostBundle:
    """The bundle of the run in the folder `run`. `show_life` is called often while files are copied."""

    def __init__(self, run: Path, show_life: Callable[[], None], *, for_another_user: bool) -> None:
        self._cache = run.parent / CACHE
        self._incoming = run / "incoming"
        self._show_life = show_life
        self._wanted: dict[str, list[BundledFile]] = defaultdict(list)
        self._files: list[BundledFile] = []
        self.is_for_another_user = for_another_user and os.geteuid() == 0
        if self.is_for_another_user:
            let_others_pass(run.parent)
        self.place = _new_folder(run, for_another_user=self.is_for_another_user)
        (run / BUNDLE).symlink_to(self.place)

    def lay_out(
        self,
        files: Sequence[BundledFile],
        folders: Sequence[str],
        copies: Sequence[BundledFile],
        links: Sequence[tuple[str, str]] = (),
    ) -> list[str]:
        """Fill the run's folder of uploaded files from this host's cache, and return the missing digests.

        Each of the `copies` is taken from the same path on this host if it is equal, and else left out.
        `links` has the path and the target of each symbolic link. No other path leads through one.
        """
        self._cache.mkdir(0o700, exist_ok=True)
        for folder in folders:
            Path(f"{self.place}{folder}").mkdir(parents=True, exist_ok=True)
        for file in map(BundledFile._make, copies):
            self._copy(Path(file.path), file)
        for path, target in links:
            Path(f"{self.place}{path}").parent.mkdir(parents=True, exist_ok=True)
            Path(f"{self.place}{path}").symlink_to(target)
        self._files = list(map(BundledFile._make, files))
        for file in self._files:
            with suppress(FileNotFoundError):
                os.utime(self._cache / file.digest)
            if not self._copy(self._cache / file.digest, file):
                self._wanted[file.digest].append(file)
        self._make_room(sum(alike[0].size * (1 + len(alike)) for alike in self._wanted.values()))
        return list(self._wanted)

    def receive(self, digest: str, data: str) -> None:
        """Take the next piece of a file: zlib in base64, or "" at its end."""
        with self._incoming.open("ab") as incoming:
            if data:
                incoming.write(zlib.decompress(base64.b64decode(data)))
                return
        for file in self._wanted.pop(digest):
            if not self._copy(self._incoming, file):
                raise OSError(f"{file.path} changed while it was uploaded")
        self._incoming.replace(self._cache / digest)

    def differing_in(self, folder: str) -> list[str]:
        """Return the uploaded files of a folder of which this host has another version at the same path."""
        differing = []
        for file in (file for file in self._files if file.path.startswith(f"{folder}/")):
            self._show_life()
            with suppress(OSError):
                if Path(file.path).is_file() and digest_of_file(Path(file.path)) != file.digest:
                    differing.append(file.path)
        return differing

    def _copy(self, source: Path, file: BundledFile) -> bool:
        """Copy `source` into the run's folder as `file` if its digest matches, and return whether it did."""
        if not os.access(source, os.R_OK):
            return False
        target = Path(f"{self.place}{file.path}")
        digest = hashlib.sha256()
        target.parent.mkdir(parents=True, exist_ok=True)
        # Another run may trim the cache at any moment.
        with suppress(FileNotFoundError), source.open("rb") as original, target.open("wb") as copy:
            while chunk := original.read(CHUNK_BYTES):
                digest.update(chunk)
                copy.write(chunk)
                self._show_life()
        if digest.hexdigest() != file.digest:
            target.unlink(missing_ok=True)
            return False
        target.chmod(0o700 if file.is_executable else 0o600)
        return True

    def _make_room(self, size: int) -> None:
        """Raise OSError if an upload would fill the disk, even without what earlier runs have uploaded."""
        for allowed in (MAX_CACHE_BYTES, 0):
            _trim(self._cache, allowed)
            free = shutil.disk_usage(self._cache).free
            if not size or free >= size + MIN_FREE_BYTES:
                return
        why = f"{free // 10**6:,} MB are free, and the run needs {(size + MIN_FREE_BYTES) // 10**6:,}"
        raise OSError(errno.ENOSPC, why, str(self._cache.parent))


def _trim(cache: Path, allowed_bytes: int) -> None:
    """Delete the files that were used longest ago, until the others fit into a size."""
    with suppress(FileNotFoundError):  # another run is doing the same
        statuses = {file: file.stat() for file in cache.iterdir()}
        for file, status in sorted(statuses.items(), key=lambda entry: -entry[1].st_mtime):
            allowed_bytes -= status.st_size
            if allowed_bytes < 0:
                file.unlink()


def _new_folder(run: Path, *, for_another_user: bool) -> Path:
    """Make a private folder in the first place that allows programs."""
    places = [run, run.parent, *(Path(os.path.expanduser(name)) for name in SPARE_FOLDERS)]  # noqa: PTH111  unlike Path's, it never raises
    # A blank or a colon would split the path in LD_PRELOAD, the PATH, or a script's command.
    for place in (place for place in map(Path.resolve, places) if re.fullmatch(r"[\w/.@+-]+", str(place))):
        with suppress(OSError):
            is_open = all(folder.stat().st_mode & 0o001 for folder in (place, *place.parents))
            if not os.statvfs(place).f_flag & os.ST_NOEXEC and (is_open or not for_another_user):
                return Path(tempfile.mkdtemp(prefix="splitbrain-bundle-", dir=place))
    raise OSError(f"{run.parent} is mounted noexec, and none of {', '.join(SPARE_FOLDERS)} can replace it")
