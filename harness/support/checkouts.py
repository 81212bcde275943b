"""Finds the Git checkout that a path lies in, without running Git."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


def checkout_of(path: Path) -> Path | None:
    """Return the top folder of the innermost checkout that holds an absolute path, if there is one."""
    return next((each for each in (path, *path.parents) if os.path.exists(each / ".git")), None)  # noqa: PTH110  it never raises
