"""Shows a bundle at the paths that its projects have on the controller, to the agent and its nodes alone.

A build holds absolute paths that nobody can rewrite: a binary's RUNPATH, an editable installation, a script.
On a host they lead nowhere, or to an old copy. So an agent with root's rights enters a mount namespace of its
own, and binds each project's part of the bundle over the project's path.

A mount needs a folder. If the host has none there, an empty one is made, and removed after the run. Removing
it would also detach the mounts of other runs, so each run holds a shared lock on it meanwhile.
"""

from __future__ import annotations

import fcntl
import json
import os
import stat
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from .. import namespaces
from ..bootstrap import LOCK_RETRIES
from ..libc import call

if TYPE_CHECKING:
    from collections.abc import Sequence

RECORD = "mounts.json"
"""A file in the run's folder with the source of each mount, by its mount point."""
MADE_BY_US = 0o1755
"""The mode of the folders that were made for a mount. Whichever run ends last knows them by it."""
MS_BIND, MS_REC, MS_SLAVE, MNT_DETACH = 0x1000, 0x4000, 0x80000, 2


def mount_projects(
    run: Path, bundle: Path, projects: Sequence[str], undo: ExitStack, *, for_another_user: bool
) -> list[str]:
    """Mount as many projects as this host allows, and return those. Closing `undo` unmounts them."""
    try:
        _enter_namespace()
    except OSError:
        return []
    needed = [path.resolve() for path in (run, bundle, Path(sys.executable))]
    sources: dict[str, str] = {}
    mounted: list[Path] = []
    for project in sorted(map(Path, projects)):
        with suppress(OSError):
            Path(f"{bundle}{project}").mkdir(parents=True, exist_ok=True)
            if any(map(project.is_relative_to, mounted)):
                continue
            point = _mount_point(project, for_another_user=for_another_user)
            if not any(path.is_relative_to(point.resolve()) for path in needed):
                sources[str(point)] = source = f"{bundle}{point}"
                (run / RECORD).write_text(json.dumps(sources), encoding="ascii")
                undo.callback(os.close, _hold(point))
                _bind(source, str(point))
                undo.callback(_unmount, point)
                mounted.append(point)
    return [project for project in projects if any(map(Path(project).is_relative_to, mounted))]


def mount_again(run: Path) -> None:
    """Give this process the mounts of a run whose agent is gone, if it has the rights."""
    with suppress(OSError):
        for point, source in _recorded(run).items():
            _enter_namespace()
            _bind(source, point)


def remove_mount_points(run: Path) -> None:
    """Remove the empty folders that were made for a run's mounts, unless another run uses them."""
    for point in map(Path, _recorded(run)):
        for folder in (point, *point.parents):
            with suppress(OSError), ExitStack() as opened:
                if stat.S_IMODE(folder.lstat().st_mode) & ~stat.S_ISGID != MADE_BY_US:
                    break
                opened.callback(os.close, descriptor := os.open(folder, os.O_DIRECTORY))
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                folder.rmdir()


def _recorded(run: Path) -> dict[str, str]:
    with suppress(OSError, ValueError):
        return dict(json.loads((run / RECORD).read_bytes()))
    return {}


def _mount_point(project: Path, *, for_another_user: bool) -> Path:
    """Return the project, or a folder above it that the nodes can't enter, such as the host's /root."""
    for folder in filter(Path.exists, reversed(project.parents)):
        if not (folder.stat().st_mode & stat.S_IXOTH if for_another_user else os.access(folder, os.X_OK)):
            return folder
    return project


def _hold(point: Path) -> int:
    """Return a descriptor that keeps other runs from removing a folder. It is made if it is missing."""
    usual_mask = os.umask(0)
    try:
        for _ in range(LOCK_RETRIES):
            with suppress(FileNotFoundError):  # another run has just removed a part of the path
                for folder in (*reversed(point.parents), point):
                    folder.mkdir(MADE_BY_US, exist_ok=True)
                descriptor = os.open(point, os.O_DIRECTORY)
                fcntl.flock(descriptor, fcntl.LOCK_SH)
                if os.fstat(descriptor).st_nlink:
                    return descriptor
                os.close(descriptor)
    finally:
        os.umask(usual_mask)
    raise FileNotFoundError(point)


def _enter_namespace() -> None:
    namespaces.leave(namespaces.MOUNTS)
    call("mount", None, b"/", None, MS_REC | MS_SLAVE, None)  # or our mounts would spread to the host


def _bind(source: str, point: str) -> None:
    call("mount", os.fsencode(source), os.fsencode(point), None, MS_BIND, None)


def _unmount(point: Path) -> None:
    with suppress(OSError):  # someone has removed the folder, and the mount with it
        call("umount2", os.fsencode(point), MNT_DETACH)
