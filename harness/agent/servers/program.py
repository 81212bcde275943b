"""Finds a server's program on its host, and asks it for its version."""

from __future__ import annotations

import glob
import os
import re
import shutil
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .. import process_tree

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

SBIN = ("/usr/local/sbin", "/usr/sbin", "/sbin")
VERSION_TIMEOUT_SECONDS = 5.0
MAX_VERSION_CHARACTERS = 200


def search_path(patterns: Sequence[str]) -> str:
    """Return the PATH for an adapter's `path`. Of the folders that a pattern matches the newest is first."""
    folders = []
    for pattern in patterns if "$PATH" in patterns else (*patterns, "$PATH"):
        if pattern == "$PATH":
            folders.append(os.environ.get("PATH", os.defpath))
        else:
            folders += sorted(glob.glob(pattern), key=_version_order, reverse=True)  # noqa: PTH207  absolute patterns
    return os.pathsep.join([*folders, *SBIN])


def _version_order(folder: str) -> str:
    return re.sub(r"\d+", lambda number: number[0].zfill(20), folder)


def check_installed(server: Mapping[str, Any], path: str) -> None:
    """Check that the programs and files that a server needs are there.

    Raises:
        OSError: one is missing; the text is a sentence.
    """
    programs = [command[0] for command in (*server["prepare"], server["start"]) if "/" not in command[0]]
    for program in (*server["packages"], *programs):
        if not (Path(program).exists() if "/" in program else shutil.which(program, path=path)):
            package = server["packages"].get(program)
            if package is None:
                raise OSError(f"{program} is not on the PATH; install it, or name its folder in `path`.")
            how = package if " " in package else f"the Debian package {package} (apt install {package})"
            raise OSError(f"{program} is not installed; install {how}.")


def identify(config: Mapping[str, Any], enter: Callable[[], None]) -> dict[str, str]:
    """Return the `path` and `version` of a launcher's server. `enter` runs in the child before its exec."""
    name = config["command"][0]
    path = shutil.which(name, path=config["environment"]["PATH"]) or name
    command = config["version_command"]
    if command is None:
        # A script that is named by its path is the user's own, and may start the server whatever it is given.
        command = [name, "--version"] if "/" not in name or _is_binary(path) else []
    return {"path": path, "version": _first_line(command, config, enter) if command else ""}


def _is_binary(path: str) -> bool:
    with suppress(OSError), Path(path).open("rb") as file:
        return file.read(4) == b"\x7fELF"
    return False


def _first_line(command: Sequence[str], config: Mapping[str, Any], enter: Callable[[], None]) -> str:
    """Return the first line with a digit that a command prints, or "" if it fails."""
    with tempfile.TemporaryFile() as output, suppress(OSError, subprocess.SubprocessError):
        try:
            subprocess.run(  # noqa: S603  the adapter's own program
                command,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd=config["home"],
                env=config["environment"],
                preexec_fn=enter,
                timeout=VERSION_TIMEOUT_SECONDS,
                check=True,
            )
        finally:
            process_tree.kill(os.getpid())  # whatever it started
        output.seek(0)
        lines = output.read(1 << 16).decode(errors="replace").splitlines()
        return next((line.strip() for line in lines if re.search(r"\d", line)), "")[:MAX_VERSION_CHARACTERS]
    return ""
