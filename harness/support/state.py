"""The user's folders for state and caches, which outlive a command and belong to no store."""

from __future__ import annotations

import os
from pathlib import Path


def state_folder() -> Path:
    """Return splitbrain's folder for the user's state, which may not exist yet.

    Raises RuntimeError if the user has no home.
    """
    return _base_folder("XDG_STATE_HOME", ".local/state") / "splitbrain"


def cache_folder() -> Path:
    """Return splitbrain's folder for the user's caches, which may not exist yet.

    Raises RuntimeError if the user has no home.
    """
    return _base_folder("XDG_CACHE_HOME", ".cache") / "splitbrain"


def undo_folder() -> Path:
    """Return where runs against running systems note what they have to undo (`running/undo.py`)."""
    return state_folder() / "visits"


def _base_folder(variable: str, in_home: str) -> Path:
    """Return the folder that a variable names. The XDG specification says to ignore a relative path."""
    chosen = Path(os.environ.get(variable, ""))
    return chosen if chosen.is_absolute() else Path.home() / in_home
