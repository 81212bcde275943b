"""The user's state folder, for what has to outlive a command and belongs to no store."""

from __future__ import annotations

import os
from pathlib import Path


def state_folder() -> Path:
    """Return it; it may not exist yet. Raises RuntimeError if the user has no home."""
    home = os.environ.get("XDG_STATE_HOME")
    return (Path(home) if home else Path.home() / ".local" / "state") / "splitbrain"


def undo_folder() -> Path:
    """Return where runs against running systems note what they have to undo (`running/undo.py`)."""
    return state_folder() / "visits"
