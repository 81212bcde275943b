"""Carries out the orders by which the controller looks at a host, installs packages and uploads files.

    {"supply": {verb: {arguments}}}  ->  {"supplied": {results}}
                                         or {"supplied": {"error": text, "full": bool}}

A verb is a public method of `Depot`. During a long one, the agent says {"supplying": {}} each second.
"""

from __future__ import annotations

import errno
import glob
import os
import platform
import sys
import time
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..bootstrap import PYTHON
from ..servers.builds import SBIN, is_installed, search_path
from .bundle import HostBundle
from .packages import install_packages, package_manager
from .project_mounts import mount_projects

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from contextlib import ExitStack

SIGN_OF_LIFE_SECONDS = 1.0
MAX_LISTED_FILES = 20_000


class Depot:
    """The supplies of the run in the folder `run`. `tell` writes to the controller, and `renew` buys time.

    The caller closes `mounts` before it cleans up.
    """

    _bundle: HostBundle

    def __init__(
        self,
        run: Path,
        tell: Callable[[dict[str, Any]], None],
        renew: Callable[[], object],
        mounts: ExitStack,
    ) -> None:
        self._run = run
        self._tell = tell
        self._renew = renew
        self._last_sign = 0.0
        self._mounts = mounts

    def answer(self, order: Mapping[str, Any]) -> dict[str, Any]:
        """Carry out an order, and return its answer."""
        self._show_life()
        ((verb, arguments),) = order.items()
        try:
            return {"supplied": getattr(self, verb)(**arguments)}
        except OSError as error:
            why = ": ".join(str(part) for part in (error.filename, error.strerror or error) if part)
            return {"supplied": {"error": why, "full": error.errno in (errno.ENOSPC, errno.EDQUOT)}}

    def _show_life(self) -> None:
        if time.monotonic() - self._last_sign >= SIGN_OF_LIFE_SECONDS:
            self._last_sign = time.monotonic()
            self._renew()
            self._tell({"supplying": {}})

    def look(
        self, programs: Sequence[str], path: Sequence[str], copies: Mapping[str, Sequence[str]]
    ) -> dict[str, Any]:
        """Describe this host for the controller, including which of the needed `programs` it lacks.

        `path` has the adapter's folders to search. `copies` maps folders to some of their files. If the host
        has one of those files, the sizes of all files in that folder are reported.
        """
        installed = os.pathsep.join(folder for folder in os.get_exec_path() if PYTHON not in folder)
        folders = os.pathsep.join([search_path(path, installed, glob.glob), *SBIN])
        copied = [folder for folder, files in copies.items() if any(map(os.path.isfile, files))]
        return {
            "machine": platform.machine(),
            "python": sys.executable,
            "manager": package_manager(),
            "is_root": os.geteuid() == 0,
            "missing": [name for name in programs if not is_installed(name, folders)],
            "copies": dict(islice(_sizes_under(copied), MAX_LISTED_FILES)),
        }

    def install(self, packages: Sequence[str]) -> dict[str, Any]:
        """Install packages."""
        install_packages(packages, self._show_life)
        return {}

    def lay_out(self, *, for_another_user: bool, **contents: Any) -> dict[str, Any]:
        """Begin the run's bundle. Say where it is, and the digests of the files that have to be sent."""
        self._bundle = HostBundle(self._run, self._show_life, for_another_user=for_another_user)
        return {"place": str(self._bundle.place), "wanted": self._bundle.lay_out(**contents)}

    def receive(self, pieces: Sequence[tuple[str, str]]) -> dict[str, Any]:
        """Take pieces of files, each with its file's digest."""
        for digest, data in pieces:
            self._bundle.receive(digest, data)
        return {}

    def mount(self, projects: Sequence[str], mountable: Sequence[str]) -> dict[str, Any]:
        """Mount the uploaded files at the original paths of the `mountable` projects. Say which succeeded.

        For each other project that this host has a copy of, list the files that differ from the uploaded.
        """
        bundle = self._bundle
        mounted = mount_projects(
            self._run, bundle.place, mountable, self._mounts, for_another_user=bundle.is_for_another_user
        )
        copied = [name for name in projects if name not in mounted and glob.glob("*", root_dir=name)]  # noqa: PTH207  it never raises
        return {"mounted": mounted, "copies": {name: bundle.differing_in(name) for name in copied}}


def _sizes_under(folders: Sequence[str]) -> Iterator[tuple[str, int]]:
    """Yield the files in some folders, the nearest first. Hidden folders are left out."""
    waiting = [Path(folder) for folder in folders]
    for folder in waiting:
        for entry in folder.glob("*"):
            if os.path.isfile(entry):  # noqa: PTH113  unlike Path's, it never raises
                yield str(entry), entry.stat().st_size
            elif not entry.name.startswith(".") and not os.path.islink(entry):  # noqa: PTH114  as above
                waiting.append(entry)
