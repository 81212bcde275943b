"""The user's folders for state and caches, which outlive a command and belong to no store.

They follow the XDG specification on every system, and may not exist yet. Each function raises RuntimeError
if the user has no home.
"""

from pathlib import Path

from platformdirs.unix import Unix

_FOLDERS = Unix("splitbrain")


def state_folder() -> Path:
    return _FOLDERS.user_state_path


def cache_folder() -> Path:
    return _FOLDERS.user_cache_path


def undo_folder() -> Path:
    """Return where runs against running systems note what they have to undo (`running/undo.py`)."""
    return state_folder() / "visits"
