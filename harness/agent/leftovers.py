"""Cleans up a run's processes, files and host changes. Called by the run's guard, or by any later run.

A run is alive while its `OWNER` file is locked. The kernel guarantees that across user and PID namespaces,
in which one run can't inspect the processes of another.

Every process of a run has the run's folder in its environment, even if it is orphaned. All files are in that
folder, including the journal that undoes other changes (`commands.py`).
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from . import process_tree
from .bootstrap import (
    ARCHIVE,
    CACHE,
    DEFAULT_FOLDER,
    LOCK,
    MARK,
    OWNER,
    RUN,
    brought_pythons,
    expire,
    is_private,
    lock,
    numbered_folder,
    remove,
)
from .commands import undo_all
from .supplies.project_mounts import mount_again, remove_mount_points

if TYPE_CHECKING:
    from collections.abc import Iterator

SERVE = ("serve", "servers")
"""The modes of an agent that serves a run, the second in earlier releases. The others start no node."""

CLOSED = "closed"
"""A file in the folder of a run that its controller has ended."""

OUTSIDE = "outside"
"""A link in the folder of a run, to the folder of its server."""

BUNDLE = "bundle"
"""A link in the folder of a run, to the folder of the run's uploaded files."""

UNDO = "undo-fault-"
"""The prefix of a file that exists while a user's own fault is active, with the command that ends it."""

KILL_TIMEOUT_SECONDS = 5.0
"""Seconds that killed processes may take to be gone."""


def processes_of(run: Path) -> Iterator[int]:
    """Yield the processes of a run, without this one and its parent."""
    mark = os.fsencode(f"{MARK}={run}")
    archive = os.fsencode(run / "agent.pyz")
    pids = {int(entry.name) for entry in Path("/proc").iterdir() if entry.name.isdecimal()}
    for pid in sorted(pids - {os.getpid(), os.getppid()}):
        # The environment of a process in another user namespace can't be read, but its arguments can.
        if mark in _words(pid, "environ") or _arguments(pid)[1:4] == [b"-I", b"-S", archive]:
            yield pid


def owner_of(run: Path) -> str | None:
    """Return the mode of a run's agent, or None if it and its guard have ended."""
    try:
        with (run / OWNER).open(encoding="ascii") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return file.read()
            return None
    except FileNotFoundError:  # the run is deleting its folder, or is one of a release without that file
        commands = (_arguments(pid) for pid in processes_of(run))
        return next((words[4].decode() for words in commands if words[5:6] == [os.fsencode(run)]), None)


def undo(run: Path) -> None:
    """Undo all that a run did to this host. Idempotent."""
    deadline = time.monotonic() + KILL_TIMEOUT_SECONDS
    while (left := list(processes_of(run))) and time.monotonic() < deadline:
        for pid in left:
            if b"launch" in _arguments(pid):
                process_tree.kill(pid)  # servers overwrite their environment to set a process title
        for pid in left:
            with suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.01)
    for order in run.glob(f"{UNDO}*"):
        _end_fault(run, order)
    undo_all(run)
    remove_mount_points(run)
    for link in (OUTSIDE, BUNDLE):
        with suppress(OSError):
            shutil.rmtree((run / link).readlink(), ignore_errors=True)
    shutil.rmtree(run, ignore_errors=True)


def _end_fault(run: Path, order: Path) -> None:
    command = [sys.executable, "-I", "-S", str(run / "agent.pyz"), "launch"]
    pipe = subprocess.PIPE
    mount = partial(mount_again, run)
    with (
        suppress(OSError),
        subprocess.Popen(command, stdin=pipe, stdout=pipe, bufsize=0, preexec_fn=mount) as launcher,  # noqa: S603, PLW1509  our own archive, from a process with one thread
    ):
        assert launcher.stdin is not None
        assert launcher.stdout is not None
        launcher.stdin.write(order.read_bytes() + b"\n")
        launcher.stdout.readline()  # its one message says that the command has ended


def clean(run: Path) -> dict[str, list[str]]:
    """Undo what earlier runs left in our folder; return which were `cleaned`, and which are `going_on`.

    A run whose agent or guard is alive is left alone: without its controller it soon ends by itself.
    """
    report: dict[str, list[str]] = {"cleaned": [], "going_on": []}
    with lock(run.parent):
        _clean_folder(run.parent, run, report)
    for folder in _former_folders(run):
        with suppress(FileNotFoundError), lock(folder):  # its last run may delete it
            _clean_folder(folder, run, report)
            expire(folder)
    return report


def _clean_folder(folder: Path, run: Path, report: dict[str, list[str]]) -> None:
    for other_run in sorted(folder.glob(f"{RUN}*")):
        if other_run.is_dir() and other_run != run:
            mode = owner_of(other_run)
            name = other_run.name.removeprefix(RUN)
            if mode is None:
                report["cleaned"].append(name)
                undo(other_run)
            elif mode in SERVE:
                report["going_on"].append(name)


def _former_folders(run: Path) -> list[Path]:
    """Return the folder that earlier releases used in place of the default one, if this user has it."""
    with suppress(FileNotFoundError):
        if str(run).startswith(DEFAULT_FOLDER) and is_private(numbered_folder()):
            return [numbered_folder()]
    return []


def end(run: Path) -> None:
    """Clean up after a run on this host.

    If the run was not closed in order, also delete the cached archive, since the controller may never return.
    """
    in_order = (run / CLOSED).exists()
    undo(run)
    if not in_order:
        forget(run.parent)


def forget(folder: Path, *, with_uploads: bool = False) -> None:
    """Delete the agent's cached archive, and its folder if that is then empty, unless a run is going on."""
    with suppress(OSError), lock(folder):  # another one may have done it
        if not any(folder.glob(f"{RUN}*")):
            if with_uploads:
                for upload in (folder / CACHE, *brought_pythons(folder)):
                    remove(upload)
                    with suppress(OSError):
                        upload.parent.rmdir()  # if it was made for a Python
            for file in (*folder.glob(f"{ARCHIVE}*"), folder / LOCK):
                file.unlink()
            folder.rmdir()


def _arguments(pid: int) -> list[bytes]:
    """Return a process's command line, without the dynamic loader through which an uploaded Python starts."""
    words = _words(pid, "cmdline")
    return words[5:] if words[3:4] == [b"--argv0"] else words


def _words(pid: int, file: str) -> list[bytes]:
    with suppress(OSError):
        return Path(f"/proc/{pid}/{file}").read_bytes().split(b"\0")
    return []


def main() -> None:
    """Clean up after all earlier runs and this one, and report the result."""
    run = Path(sys.argv[2])
    report = clean(run)
    shutil.rmtree(run)
    # To forget a former folder also deletes the running Python, which a run in today's folder may need.
    former = [] if any(run.parent.glob(f"{RUN}*")) else _former_folders(run)
    for folder in (*former, run.parent):
        forget(folder, with_uploads=True)
    os.write(1, json.dumps({"cleaned": report}).encode() + b"\n")
