"""The ignore file of a container, which keeps the user's private files out of its build context.

It shuts everything out, and then lets in what the project has now. So a file that appears later at the top of
the project stays out too.
"""

from __future__ import annotations

import re
from pathlib import Path
from stat import S_IROTH

from ...support.private_files import private_files

SUFFIX = ".dockerignore"
"""Docker and Podman look for the ignore file under the name of the container's file, with this suffix."""
HEADER = (
    "# Written by `splitbrain ci container`. To let a file into the image, add a line with ! and its path."
)
NEVER = ("**/.git", "**/.env", "**/.env.*")


def ignore_file(install: str) -> tuple[str, dict[str, str]]:
    """Return the ignore file for the current folder, and what it leaves out there, each with the reason.

    `install` is what pip gets. If that is a file, the user has thereby listed it.
    """
    here = Path.cwd()
    private = _private_below(here)
    entries = sorted(set(here.iterdir()) - private.keys())
    left_out = {path.relative_to(here).as_posix(): why for path, why in private.items()}
    lines = [HEADER, "*", *(f"!{_pattern(entry.name)}" for entry in entries if entry.name != ".git")]
    lines += [*(_pattern(name) for name in left_out if "/" in name), *NEVER]
    if (own := here / SUFFIX).is_file():  # which ours takes the place of
        lines += own.read_text(encoding="utf-8").splitlines()
    if (listed := Path(install.partition("[")[0])).is_file():
        left_out.pop(listed.as_posix(), None)
        lines.append(f"!{_pattern(listed.as_posix())}")
    return "\n".join(lines) + "\n", left_out


def _private_below(top: Path) -> dict[Path, str]:
    """Return the private files and folders below `top`, level by level, without looking into private ones."""
    found: dict[Path, str] = {}
    folders = [top]
    # If others may read any file of the project, then one that they may not read is private.
    files = [each for each in top.glob("*") if each.is_file() and each.stat().st_mode & S_IROTH]
    public = sorted(set(files) - private_files(files, top).keys())
    example = public[0] if public else top
    while folders:
        entries = sorted(entry for folder in folders for entry in folder.glob("*") if entry.name != ".git")
        found |= private_files(entries, example)
        folders = [each for each in entries if each not in found and each.is_dir() and not each.is_symlink()]
    return found


def _pattern(path: str) -> str:
    return re.sub(r"\s", "?", re.sub(r"([*?\[\]\\!#])", r"\\\1", path))
