"""Runs the command that builds an adapter's programs, so that a run tests the code as it is now."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from ..errors import UsageError
from ..support.checkouts import without_repository_variables
from .allowed_code import admit_build_command, run_with_copy
from .source_files import source_of

BUILT = "SPLITBRAIN_BUILT"
"""An environment variable with the adapters that were built, which a search's runs don't build again."""
QUOTED_LINES = 15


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
        print(f"Building: {command}", file=sys.stderr)  # noqa: T201  it may take minutes
        build(command, adapter.parent)
        mark_as_built(adapter)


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
