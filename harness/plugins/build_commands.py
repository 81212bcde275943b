"""Runs the command that builds an adapter's programs, so that a run tests the code as it is now.

A build may delete a program that another run has yet to restart. So runs share a lock on the adapter's
folder, and a build waits until it has that lock alone. Meanwhile it locks the adapter's file, at which new
runs wait, or a search would keep it out for ever.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import UsageError
from ..support.checkouts import without_repository_variables
from .allowed_code import admit_build_command, run_with_copy
from .source_files import source_of

if TYPE_CHECKING:
    from collections.abc import Iterator

BUILT = "SPLITBRAIN_BUILT"
"""An environment variable with the adapters that were built, which a search's runs don't build again."""
QUOTED_LINES = 15

_claimed: set[Path] = set()
"""The folders whose lock this process holds. It must not wait for itself."""


def build_command_of(system: type) -> tuple[str, Path] | None:
    """Return a system's build command and the file that names it, if it has one."""
    owner = next((each for each in system.__mro__ if "build_command" in vars(each)), None)
    command = getattr(system, "build_command", None)
    return (
        (command, Path(source_of(owner)).resolve())
        if owner and isinstance(command, str) and command
        else None
    )


def build_once(system: type) -> None:
    """Build a system's programs, unless this command has built them already or they are a run's copies.

    Raises:
        UsageError: the build is not allowed, or fails.
    """
    if (found := build_command_of(system)) is None:
        return
    command, adapter = found
    if not run_with_copy(adapter) and str(adapter) not in os.environ.get(BUILT, "").splitlines():
        admit_build_command(adapter, command)
        with _claim(adapter, is_building=True):
            _say(f"Building: {command}")
            build(command, adapter.parent)
        mark_as_built(adapter)


@contextmanager
def using_build(system: type) -> Iterator[None]:
    """Keep other commands from building a system's programs during the block."""
    with ExitStack() as claim:
        if found := build_command_of(system):
            claim.enter_context(_claim(found[1], is_building=False))
        yield


@contextmanager
def _claim(adapter: Path, *, is_building: bool) -> Iterator[None]:
    folder = adapter.parent
    with ExitStack() as held:
        if folder not in _claimed:
            other = "run that uses" if is_building else "command that builds"
            notice = f"Waiting for another {other} the programs in {folder}."
            with _locked(adapter, notice, is_alone=is_building):
                held.enter_context(_locked(folder, notice, is_alone=is_building))
            _claimed.add(folder)
            held.callback(_claimed.discard, folder)
        yield


@contextmanager
def _locked(path: Path, notice: str, *, is_alone: bool) -> Iterator[None]:
    with ExitStack() as opened:
        with suppress(OSError, ImportError):  # not every file system has locks
            import fcntl

            descriptor = os.open(path, os.O_RDONLY)
            opened.callback(os.close, descriptor)
            kind = fcntl.LOCK_EX if is_alone else fcntl.LOCK_SH
            try:
                fcntl.flock(descriptor, kind | fcntl.LOCK_NB)
            except BlockingIOError:
                _say(notice)
                fcntl.flock(descriptor, kind)
            opened.callback(fcntl.flock, descriptor, fcntl.LOCK_UN)  # a fork may still have the descriptor
        yield


def _say(sentence: str) -> None:
    print(sentence, file=sys.stderr)  # noqa: T201  what follows may take minutes


def mark_as_built(adapter: Path) -> None:
    """Keep this process and its children from building an adapter's programs."""
    os.environ[BUILT] = "\n".join(dict.fromkeys([*os.environ.get(BUILT, "").splitlines(), str(adapter)]))


def build(command: str, folder: Path) -> None:
    """Run a build command in a shell. Raises UsageError, with the end of its output, if it fails."""
    done = subprocess.run(  # noqa: S602  the user's own command, which they have allowed
        command,
        shell=True,
        cwd=folder,
        env=without_repository_variables(),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
    )
    if done.returncode:
        lines = done.stdout.decode(errors="replace").splitlines()[-QUOTED_LINES:]
        indented = "".join(f"\n  {line}" for line in lines)
        raise UsageError(
            f"The build `{command}` failed in {folder}, with exit code {done.returncode}.{indented}"
        )
