"""Digests of the files in a Git checkout as they are now, whether they are committed or not.

Git knows the digest of each file that is as it was added, so only the others are read.

What a test writes must not count, or no two nights would have the same code. So these are left out: what Git
ignores, logs, stores, and the marks of findings. Of the files that Git neither tracks nor ignores, only
source and configuration files count, since reports and redirected output may have any other name.
"""

from __future__ import annotations

import hashlib
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import UsageError
from .revisions import git

if TYPE_CHECKING:
    from collections.abc import Iterator

SOURCE = re.compile(
    r".*\.(py[ix]?|[ch](c|h|pp|xx)?|rs|go|zig|java|kt|scala|cljc?|cs|fs|swift|hs|mli?|[eh]rl|exs?|[cm]?[jt]s"
    r"|rb|php|pl|pm|lua|sh|sql|proto|toml|ya?ml|conf|cfg|cnf|ini|properties)"
)
OUTPUT = re.compile(r"(.*/)?(.*\.(log(\.\d+)?|pyc|baseline\.json)|nohup\.out|(splitbrain-)?findings\.toml)")
INSTALLED = ("site-packages", "node_modules", "__pycache__")
RECORDS = ("run.json", "campaign.json")
"""A folder with such a file is part of a store, and has copies of old code."""
SUBMODULE_MODE = "160000"
GIT_SECONDS = 30.0


def project_files(top: Path) -> dict[str, str]:
    """Return the digest of each file of a checkout by its path in there, or none if Git can't list them."""
    try:
        return dict(_files(top))
    except UsageError:
        return {}


def _files(top: Path) -> Iterator[tuple[str, str]]:
    digests = {}
    for line in _listed(top, "--stage"):
        about, _, name = line.partition("\t")
        mode, digest, _ = about.split()
        if mode == SUBMODULE_MODE and (top / name / ".git").exists():
            yield from ((f"{name}/{inner}", digest) for inner, digest in project_files(top / name).items())
        else:
            digests[name] = digest
    algorithm = "sha256" if len(next(iter(digests.values()), "")) == 64 else "sha1"
    untracked = _listed(top, "--others", "--exclude-standard", *(f"--exclude={name}" for name in INSTALLED))
    new = [name for name in untracked if SOURCE.fullmatch(name) and not _is_in_store(top, name)]
    # Git doesn't look at a file that is marked as skip-worktree (S) or assume-unchanged (a small letter).
    marked = [line[2:] for line in _listed(top, "-v") if line[0] == "S" or line[0].islower()]
    unwatched = [name for name in marked if (top / name).exists()]
    for name in (*_listed(top, "--modified"), *new, *unwatched):
        digests[name] = "" if OUTPUT.fullmatch(name) else _as_git_digests(top / name, algorithm)
    yield from ((name, digest) for name, digest in digests.items() if digest and not OUTPUT.fullmatch(name))


def _listed(top: Path, *options: str) -> list[str]:
    return git(top, "ls-files", "-z", *options, seconds=GIT_SECONDS).split("\0")[:-1]


def _is_in_store(top: Path, name: str) -> bool:
    return any((top / folder / record).exists() for folder in Path(name).parents[:-1] for record in RECORDS)


def _as_git_digests(file: Path, algorithm: str) -> str:
    """Return the digest that a file will have once it is committed, or "" if it was deleted."""
    with suppress(OSError):
        if file.is_symlink() or file.is_file():
            content = os.fsencode(file.readlink()) if file.is_symlink() else file.read_bytes()
            return hashlib.new(algorithm, b"blob %d\0%b" % (len(content), content)).hexdigest()
    return ""
