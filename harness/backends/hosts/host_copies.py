"""Finds where the nodes on a remote host may see other versions of the user's files than this machine has.

If a file that the run needs is known to differ, the run is refused. If it only may differ, the verdict says
so in a remark.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ...support.private_files import with_reasons
from .bundle import COMMON_FOLDER, environment_of
from .failures import HostFailure

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from .bundle import Bundle

MAX_NAMED_FILES = 6


class ProjectView(NamedTuple):
    """Which files the nodes on one host see under the user's project folders: uploaded ones or the host's."""

    mounted: Sequence[str] = ()
    """The project folders at which the nodes see the uploaded files."""
    copies: Mapping[str, Sequence[str]] = {}
    """The project folders at which the nodes see the host's own copy, with the files that differ."""

    def hides(self, path: Path) -> bool:
        return any(map(path.is_relative_to, self.mounted))


def mountable(bundle: Bundle, missing: Collection[str]) -> list[str]:
    """Return the project folders over which the uploaded files can be mounted on a host.

    A folder is left out if it is a common one, or if that would hide a file that the nodes need from the
    host. `missing` has the paths that the host lacks anyway.
    """
    needed = [Path(name) for name in bundle.of_hosts if name not in missing]
    return [
        str(project)
        for project in bundle.used_projects()
        if not COMMON_FOLDER.fullmatch(str(project))
        and not any(path.is_relative_to(project) for path in needed)
    ]


def unusable_environment(bundle: Bundle, view: ProjectView, missing: Collection[str]) -> HostFailure | None:
    """Return a failure if a command names an environment that the host lacks, or that may import old code."""
    for path in sorted(bundle.environments):
        environment = shown([environment_of(path) or path])
        advice = f"List {environment} and your own packages in the adapter's `ship`."
        if view.hides(path) or str(path) in missing:
            if str(path) != sys.executable:  # the host's Python stands in for that
                why = f"{shown([path])} is part of a virtual environment, which was not uploaded"
                return HostFailure(
                    "upload", why, f"{advice} To use the host's own, list {path} in `packages`."
                )
        elif old := [Path(file) for files in view.copies.values() for file in files]:
            why = f"the host's own {environment} may import the host's other version of {shown(old)}"
            return HostFailure("upload", why, "Bring the host's copy of the project up to date.")
    return None


def stale_copy(bundle: Bundle, view: ProjectView) -> HostFailure | None:
    """Return a failure if the nodes would see the host's own, other version of files that were uploaded.

    A program may have the project's path built in, and nothing would show that it has run the old code.
    """
    for project in map(str, bundle.projects):
        if old := sorted(map(Path, view.copies.get(project, ()))):
            why = f"the host has its own copy of {project}, with another version of {shown(old)}"
            advice = "The nodes could run that in place of yours. Remove the copy, or bring it up to date."
            return HostFailure("upload", why, advice)
    return None


def remarks_on_uploads(bundle: Bundle, views: Mapping[str, ProjectView]) -> Iterator[str]:
    """Yield warnings for the verdict about files that may differ on the hosts.

    Two name the hidden and the private files that were not uploaded. The others name hosts on which the
    nodes could see an own, perhaps stale, copy of a project.
    """
    if hidden := bundle.left_out():
        yield (
            f"Hidden files may hold secrets, so the nodes ran without {shown(hidden)}. List in `ship` what "
            "your program reads."
        )
    if remark := remark_on_private_files(bundle):
        yield remark
    for project in map(str, bundle.projects):
        hosts = [host for host, view in views.items() if project in view.copies]
        if hosts and not COMMON_FOLDER.fullmatch(project):
            yield (
                f"On {', '.join(hosts)}, the nodes could see the host's own copy of {project}. "
                "If your program has that path built in, it may have used stale files. Remove the copy to "
                "be sure."
            )


def remark_on_private_files(bundle: Bundle) -> str:
    """Say which private files were not uploaded and how to ship one, or return "" if there are none."""
    private = {shown([file]): why for file, why in sorted(bundle.private.items()) if file not in bundle.files}
    if not private:
        return ""
    return (
        f"Private files were not uploaded: {with_reasons(private)}. List in `ship` what your program needs."
    )


def shown(paths: Sequence[Path]) -> str:
    """Return a short list of paths for a message: the first few, and then how many more there are.

    Paths within the current folder are shown relative to it.
    """
    here = Path.cwd()
    names = [str(path.relative_to(here) if path.is_relative_to(here) else path) for path in paths]
    rest = len(names) - MAX_NAMED_FILES
    return ", ".join(names[:MAX_NAMED_FILES]) + (f" and {rest:,} more" if rest > 0 else "")
