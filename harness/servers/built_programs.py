"""Checks that the nodes ran the program that the adapter built, by the digests of what they executed.

A script can start any program, by a bare name or an absolute path, and we don't know what a build makes. So
a file that a node executed counts as a different program if

- it lies in the project, and this machine has other contents at that path;
- it is a remote host's own version of a library or a script of the project. A script counts only if the node
  ran none of the project's files with that name; or, if the adapter builds,
- the project has another binary or archive of its name. A copy that was installed here after the build
  counts as the same, since an installation may strip it; or
- it is on a remote host, and this machine has no equal at its path or on the PATH. That doesn't apply to
  interpreters, to what `packages` lists, or to the programs of the host's package manager.

A node that was given its program with `--program`, `--upgrade-to` or `--image` need not run the built one.
"""

from __future__ import annotations

import os
import shutil
from functools import cache, cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from ..agent.digests import digest_of_file
from ..agent.servers.builds import is_binary
from ..agent.servers.executed import ARCHIVE_SUFFIXES, CODE_SUFFIXES, library_name
from ..backends.hosts.bundle import INTERPRETER, projects_of
from ..plugins.build_commands import build_command_of
from ..support.distribution import DISTRIBUTION
from .shipping import is_packaged, local_path

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..agent.launch import Launch
    from ..backends.events import ServerProgram

NOT_BUILT_HERE = frozenset({"pyvenv.cfg", "conda-meta", "run.json", "node.log"})
"""Names that mark a folder as an environment or a stored run, which is not searched for built programs."""


class BuiltPrograms:
    """Compares what the nodes of one run executed with this machine's files, as they were at first."""

    def __init__(
        self, system: type, launches: Mapping[str, Launch], *, is_remote: bool, uploads: bool
    ) -> None:
        self._launches = launches
        self._is_remote = is_remote
        self._uploads = uploads
        self._projects = [folder.resolve() for folder in projects_of(system)]
        self._build = (build_command_of(system) or ("",))[0]
        self._digest = cache(_digest)

    def objection(self, programs: Sequence[ServerProgram]) -> str:
        """Return a sentence with advice if some node ran another program than the one built here, or ""."""
        asked = [program for program in programs if self._has_to_run_the_build(program)]
        for program in programs:
            for name, digest in program.executed.items():
                if name not in program.uploaded and (why := self._objection_to(Path(name), digest, program)):
                    return why
        if asked and self._is_remote and not self._uploads and not any(map(self._ran_a_file_of_ours, asked)):
            return (
                f"`{self._build}` builds on this machine, but the nodes ran nothing from it. {self._advice}"
            )
        return ""

    def _objection_to(self, path: Path, digest: str, program: ServerProgram) -> str:
        """Return such a sentence about one file that a node has executed, or ""."""
        launch = self._launches[program.node]
        why = ""
        if self._is_remote and self._is_in_project(path) and self._digest(path) not in ("", digest):
            why = "differs from that file on this machine"
        elif library_name(path.name) and not self._is_in_project(path):
            if ours := self._replaced_library(path, digest, launch):
                return (
                    f"{program.node} loaded its host's own {path} in place of {ours}. Name "
                    f"{ours.parent} in LD_LIBRARY_PATH, in the adapter's `environment`."
                )
        elif ours := self._replaced_script(path, digest, program):
            why = f"differs from {ours}"
        elif self._has_to_run_the_build(program) and not INTERPRETER.fullmatch(path.name):
            why = self._why_not_built(path, digest, launch)
        whose = "its host's own " if self._is_remote else ""
        return f"{program.node} ran {whose}{path}, which {why}. {self._advice}" if why else ""

    @property
    def _advice(self) -> str:
        if not self._is_remote:
            return (
                "In `start`, give the full path of the program that was built, or choose one with --program."
            )
        return (
            "List your program in the adapter's `ship`, and let scripts start it by its name. If the "
            "hosts are meant to have their own, list it in `packages`, or name it with --program."
        )

    def _replaced_library(self, path: Path, digest: str, launch: Launch) -> Path | None:
        """Return the project's library of which a node has loaded another version."""
        if launch["build"] or "upgraded" in launch or str(path) in launch["packages"]:
            return None
        namesakes = [
            file
            for name, files in self._programs_of_project.items()
            if library_name(name) == library_name(path.name)
            for file in files
        ]
        is_current = digest in map(self._digest, (path, *namesakes))
        return None if is_current else max(namesakes, key=_changed_at, default=None)

    def _replaced_script(self, path: Path, digest: str, program: ServerProgram) -> Path | None:
        """Return the project's script of which a remote node has run its host's version, from elsewhere."""
        launch = self._launches[program.node]
        is_hosts_own = self._is_remote and not (self._is_in_project(path) or DISTRIBUTION.match(str(path)))
        # A server that the hosts are meant to have may bring scripts of any name.
        has_hosts_server = not all(INTERPRETER.fullmatch(Path(name).name) for name in launch["packages"])
        is_meant = launch["build"] or "upgraded" in launch or has_hosts_server
        if not is_hosts_own or is_meant or path.suffix not in CODE_SUFFIXES or path.stem == "__init__":
            return None
        namesakes = self._programs_of_project.get(path.name, [])
        has_run_ours = not set(map(self._digest, namesakes)).isdisjoint([digest, *program.executed.values()])
        return None if has_run_ours else max(namesakes, key=_changed_at, default=None)

    def _has_to_run_the_build(self, program: ServerProgram) -> bool:
        return bool(self._build) and program.stage != "new" and not self._launches[program.node]["build"]

    def _is_in_project(self, path: Path) -> bool:
        return any(map(path.is_relative_to, self._projects))

    def _installed_here(self, path: Path, launch: Launch) -> list[Path]:
        found = shutil.which(path.name, path=local_path(launch))
        return [file for file in (path, *([Path(found)] if found else [])) if self._digest(file)]

    def _ran_a_file_of_ours(self, program: ServerProgram) -> bool:
        launch = self._launches[program.node]
        for path, digest in ((Path(name), digest) for name, digest in program.executed.items()):
            ours = [file for file in self._installed_here(path, launch) if not is_packaged(file)]
            is_ours = digest in map(self._digest, (*ours, *self._programs_of_project.get(path.name, ())))
            if (is_ours or path.name in launch["packages"]) and not INTERPRETER.fullmatch(path.name):
                return True
        return "upgraded" in launch

    def _why_not_built(self, path: Path, digest: str, launch: Launch) -> str:
        if self._is_in_project(path) and (not self._is_remote or self._digest(path) == digest):
            return ""
        installed = self._installed_here(path, launch)
        equal = [file for file in installed if self._digest(file) == digest]
        upgrade = launch["upgraded"]["build"].get("program") if "upgraded" in launch else None
        namesakes = self._programs_of_project.get(path.name, [])
        if upgrade and any(file.is_relative_to(upgrade) for file in namesakes):
            return ""  # the build is the new version, and this is the old one
        if digest in map(self._digest, namesakes):
            return ""
        if namesakes and (path.suffix in ARCHIVE_SUFFIXES or path.suffix not in CODE_SUFFIXES):
            built = max(namesakes, key=_changed_at)
            is_installed_build = any(_changed_at(file) >= _changed_at(built) for file in equal)
            return (
                ""
                if is_installed_build
                else f"is not {built}, although the adapter builds with `{self._build}`"
            )
        is_listed = not {path.name, str(path)}.isdisjoint(launch["packages"])
        is_allowed = (
            not self._is_remote
            or equal
            or is_listed
            or (DISTRIBUTION.match(str(path)) and not namesakes and all(map(is_packaged, installed)))
        )
        return "" if is_allowed else f"is not what `{self._build}` has built on this machine"

    @cached_property
    def _programs_of_project(self) -> dict[str, list[Path]]:
        """The binaries, scripts and archives in the project, by name."""
        found: dict[str, list[Path]] = {}
        for project in self._projects:
            for folder, inner, names in os.walk(project):
                if Path(folder) != project and not NOT_BUILT_HERE.isdisjoint([*inner, *names]):
                    inner.clear()
                    continue
                inner[:] = [name for name in inner if name not in (".git", "node_modules")]
                for file in (Path(folder, name) for name in names):
                    if (
                        file.suffix in CODE_SUFFIXES
                        or library_name(file.name)
                        or (os.access(file, os.X_OK) and file.is_file() and is_binary(str(file)))
                    ):
                        found.setdefault(file.name, []).append(file)
        return found


def _digest(file: Path) -> str:
    try:
        return digest_of_file(file) if file.is_file() else ""
    except OSError:
        return ""


def _changed_at(file: Path) -> float:
    try:
        return file.stat().st_ctime
    except OSError:
        return 0.0
