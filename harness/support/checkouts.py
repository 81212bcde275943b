"""Finds the Git checkout that a path lies in, and keeps the environment from choosing another."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

REPOSITORY_VARIABLES = frozenset(
    {
        *("GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_IMPLICIT_WORK_TREE", "GIT_INDEX_FILE"),
        *("GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_QUARANTINE_PATH"),
        *("GIT_GRAFT_FILE", "GIT_SHALLOW_FILE", "GIT_NO_REPLACE_OBJECTS", "GIT_REPLACE_REF_BASE"),
        *(
            "GIT_CONFIG",
            "GIT_PREFIX",
            "GIT_INTERNAL_SUPER_PREFIX",
            "GIT_NAMESPACE",
            "GIT_CEILING_DIRECTORIES",
        ),
    }
)
"""The variables that point Git at a repository, whatever its working directory is.

Git sets some of them for hooks and aliases. Of those that `git rev-parse --local-env-vars` lists, only
settings such as `safe.directory` are passed on.
"""


def without_repository_variables() -> dict[str, str]:
    """Return our environment without the variables that could point Git at another repository."""
    return {name: value for name, value in os.environ.items() if name not in REPOSITORY_VARIABLES}


def checkout_of(path: Path) -> Path | None:
    """Return the top folder of the innermost checkout that holds an absolute path, if there is one."""
    return next((each for each in (path, *path.parents) if os.path.exists(each / ".git")), None)  # noqa: PTH110  it never raises
