"""`Supplies`: all that remote hosts need for a run besides the agent, which `supplier.py` then brings there.

This module has those of nodes that our runtime or our supervisor runs, and `servers/shipping.py` has those of
servers. A system's own file travels in the agent's archive. The `packages` of a
`Service` or `Library` are installed by the user, and a run is refused if they differ from those here. The
same holds for the project's own packages that a program imports from elsewhere than its folder.
"""

from __future__ import annotations

import os
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.external import OWN_PROCESS, WHOLE_PROGRAM, External

from ...agent.user_code import digest_of_package, digest_of_source
from ...errors import UsageError
from ...plugins.local_files import adapter_files
from ...plugins.source_files import is_ours
from ..capabilities import can
from .bundle import INTERPRETER, Bundle, files_under
from .host_copies import remark_on_private_files
from .project_modules import project_modules

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...agent.launch import Launch
    from .packages import Requirement

MAX_UPLOAD_BYTES = 50_000_000
"""The limit for the folder of a `Service`, which is uploaded even if the user has not named it."""


@dataclass
class Supplies:
    """What the hosts of a run need: the files to upload (`bundle`), and the programs to have installed.

    `launches` and `site` are sent to the agents, and have `ON_HOST` before each path of the bundle.
    """

    bundle: Bundle = field(default_factory=Bundle)
    launches: dict[str, Launch] = field(default_factory=dict)
    site: dict[str, Any] = field(default_factory=dict)
    requirements: dict[str, list[Requirement]] = field(default_factory=dict)
    """By node, what has to be installed on its host."""
    remarks: list[str] = field(default_factory=list)

    def remark_on_private_files(self) -> str:
        """Say which private files were not uploaded, since a node that doesn't start may need one."""
        return remark_on_private_files(self.bundle)


def supplies_of_nodes(system: type, classes: Mapping[str, Any], launches: Mapping[str, Launch]) -> Supplies:
    """Return the files and packages that hosts need for the node classes, which are given by role.

    Raises UsageError if they are too large.
    """
    bundle = Bundle.for_system(system)
    programs = {}
    packages: dict[str, str | None] = {}
    executable = getattr(system, "path", None) if is_ours(system) else None
    if isinstance(executable, Path) and not INTERPRETER.fullmatch(executable.name):
        bundle.add_listed(executable)  # wherever it is installed
    for role, node in classes.items():
        if can(node, WHOLE_PROGRAM):
            _check_size(folder := node.source_folder())
            programs[role] = (str(folder), bundle.add(folder))
        if issubclass(node, External):
            names = {name.partition(".")[0] for name in getattr(node, "packages", ())}
            packages |= {name: digest_of_package(name) for name in names - sys.stdlib_module_names}
        _add_command(bundle, node)
    moved = {name: launch.copy() for name, launch in launches.items()}
    for launch in moved.values():
        if "start" in launch:
            launch["start"] = [bundle.add_word(word) for word in launch["start"]]
    commands = (" ".join(launch["start"]) for launch in launches.values() if "start" in launch)
    folders = {Path(folder) for folder, _ in programs.values()}
    for name, place in project_modules(bundle, commands).items():
        if place.parent not in folders:  # a `Service` imports from its own folder first
            is_package = place.is_dir()
            packages[name] = digest_of_source(
                place / "__init__.py" if is_package else place, [place] * is_package
            )
    compared = {name: digest for name, digest in packages.items() if digest}
    return Supplies(bundle, moved, {"programs": programs, "packages": compared})


def _add_command(bundle: Bundle, node: Any) -> None:
    """Add the files that a node class's `command` names to the upload.

    The command is not rewritten, since the class finds the uploaded copies itself (`systems/external.py`).
    """
    command = getattr(node, "command", None)
    if not isinstance(command, tuple | list):
        return
    for word in map(str, command):
        bundle.add_word(word)
        if can(node, OWN_PROCESS):
            bundle.folders.update(file.resolve().parent for file in adapter_files(node))
            if word and os.path.exists(path := Path(node.command_folder(), word)):  # noqa: PTH110  unlike Path's, it never raises
                bundle.add_word(str(path))


def _check_size(folder: Path) -> None:
    size = 0
    for file in files_under(folder):
        size += file.stat().st_size
        if size > MAX_UPLOAD_BYTES:
            raise UsageError(
                f"{folder} has more than {MAX_UPLOAD_BYTES // 1_000_000} MB, which is too "
                "much to upload. Give the program a folder of its own, and name that in `source`."
            )
