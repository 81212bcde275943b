"""The user's code that nodes run besides their class: uploaded to remote hosts, or compared there.

Otherwise a stale copy on a host could pass for a broken program. `agent/user_code.py` is the host's side.

A system's file and a Maelstrom executable are uploaded, with the modules beside them that they import. So is
the `source` folder of a `Service`, up to 50 MB, without hidden files, environments, caches and stored runs.
The user installs the `packages` of a `Service` or `Library`, and copies the files that the commands of an
adapter, a `Program` or a `Lockstep` name; a run is refused if those differ. Installed servers, interpreters
and other libraries are not compared.
"""

from __future__ import annotations

import os
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.external import OWN_PROCESS, WHOLE_PROGRAM, External

from ...agent.user_code import PROGRAMS, digest_of_file, digest_of_package
from ...errors import UsageError
from ..capabilities import can

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

MAX_UPLOAD_BYTES = 50_000_000
"""A larger folder is more likely a home or a whole repository than one program."""

NO_PART_OF_A_PROGRAM = ("pyvenv.cfg", "conda-meta", "CACHEDIR.TAG")
"""A folder with such an entry is an environment or a cache."""

SYSTEM_FOLDERS = ("/usr", "/bin", "/sbin", "/etc", sys.prefix, sys.base_prefix)
"""What is installed here, such as an interpreter, may differ between machines."""


@dataclass
class UserCode:
    """`uploads` has files by their names in the archive, and `order` is for the agents."""

    uploads: dict[str, Path] = field(default_factory=dict)
    order: dict[str, Any] = field(default_factory=dict)


def user_code(classes: Mapping[str, Any], files: Iterable[Path]) -> UserCode:
    """Return the code of the node classes, given by role. `files` are those that their commands use.

    Raises:
        UsageError: a program's folder is too large.
    """
    uploads: dict[str, Path] = {}
    places: dict[Path, str] = {}
    programs, packages = {}, {}
    for role, node in classes.items():
        if can(node, WHOLE_PROGRAM):
            folder = node.source_folder()
            place = places.setdefault(folder, f"{PROGRAMS}/{len(places)}/{folder.name}")
            programs[role] = (str(folder), place)
            uploads |= {f"{place}/{file.relative_to(folder)}": file for file in _program_files(folder)}
        if issubclass(node, External):
            for name in {
                name.partition(".")[0] for name in getattr(node, "packages", ())
            } - sys.stdlib_module_names:
                if digest := digest_of_package(name):
                    packages[name] = digest
    digests = {str(file): digest_of_file(file) for file in files}
    return UserCode(uploads, {"programs": programs, "packages": packages, "files": digests})


def command_files(node: Any) -> Iterator[Path]:
    """Yield the user's files that the command of a node class names."""
    command = getattr(node, "command", None)
    if not isinstance(command, tuple | list):
        return
    folder = node.command_folder() if can(node, OWN_PROCESS) else Path()
    for word in command:
        path = folder / str(word)
        is_installed = any(path.is_relative_to(folder) for folder in SYSTEM_FOLDERS)
        if path.is_absolute() and not is_installed and os.path.isfile(path):  # noqa: PTH113  unlike Path's, it never raises
            yield path


def _program_files(folder: Path) -> Iterator[Path]:
    size = 0
    for file in _files_under(folder, ()):
        size += file.stat().st_size
        if size > MAX_UPLOAD_BYTES:
            raise UsageError(
                f"{folder} has more than {MAX_UPLOAD_BYTES // 1_000_000} MB, which is too "
                "much to upload. Give the program a folder of its own, and name that in `source`."
            )
        yield file


def _files_under(folder: Path, parents: tuple[Path, ...]) -> Iterator[Path]:
    if folder.resolve() in parents:  # a cycle of links
        return
    for entry in sorted(folder.iterdir()):
        if entry.name.startswith(".") or entry.name == "__pycache__" or not os.access(entry, os.R_OK):
            continue
        if entry.is_file():
            yield entry
        elif entry.is_dir() and _may_belong_to_a_program(entry):
            yield from _files_under(entry, (*parents, folder.resolve()))


def _may_belong_to_a_program(folder: Path) -> bool:
    has_stored_runs = (folder / "latest").is_symlink() and any(folder.glob("*/test.json"))
    return not has_stored_runs and not any((folder / name).exists() for name in NO_PART_OF_A_PROGRAM)
