"""Compares the Python packages that the nodes of a remote host would import with the controller's.

They are installed, and not uploaded, since they may have compiled parts. `backends/hosts/supplies.py` chooses
which.
"""

from __future__ import annotations

import hashlib
import json
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from .digests import digest_of_file
from .launch import LaunchError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence


def digest_of_package(name: str) -> str | None:
    """Return a digest of a package's Python source, or None if it is not installed as files.

    Compiled modules are left out, since they differ between platforms.
    """
    spec = find_spec(name)
    if spec is None:
        return None
    return digest_of_source(Path(spec.origin or ""), spec.submodule_search_locations or ())


def digest_of_source(origin: Path, folders: Iterable[str | Path]) -> str | None:
    """Return that digest for a module, or for a package's `__init__.py` and its folders."""
    files = [origin, *(file for folder in folders for file in sorted(Path(folder).rglob("*.py")))]
    digests = [digest_of_file(file) for file in files if file.suffix == ".py" and file.is_file()]
    if not digests:
        return None
    return hashlib.sha256("".join(digests).encode()).hexdigest()


def check_packages(digests: Mapping[str, str], command: Sequence[str]) -> None:
    """Raise LaunchError if a node would import another version of a package. `command` runs the archive."""
    if not digests:
        return
    done = subprocess.run([*command, "packages", *digests], capture_output=True, text=True, check=False)  # noqa: S603  our own archive
    if done.returncode:
        error = done.stderr.strip().rpartition("\n")[2]
        raise LaunchError(f"The host's Python can't look for the packages {', '.join(digests)}: {error}.")
    for name, found in json.loads(done.stdout.splitlines()[-1]).items():
        if found not in (None, digests[name]):
            raise LaunchError(
                f"The host's package {name} differs from yours. Install the same version for {command[0]} "
                "there."
            )


def main() -> None:
    """Print the digests of the packages that the arguments name, as a node finds them."""
    json.dump({name: digest_of_package(name) for name in sys.argv[2:]}, sys.stdout)
