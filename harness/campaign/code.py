"""A digest of the code that runs depend on, to tell whether other machines or earlier results share it."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING

from ..plugins.allowed_code import code_files, digest
from ..plugins.source_files import roots_of

if TYPE_CHECKING:
    from collections.abc import Iterable


def code_digest(files: Iterable[Path]) -> str:
    """Return a digest of this package, of the user's `files`, and of the code that those import."""
    known = sha256()
    for root in [Path(__file__).parents[1], *sorted({root for file in files for root in roots_of(file)})]:
        for file in code_files(root):
            if file.parent.name == "__pycache__":
                continue  # pytest leaves its own files there, on one machine and not on another
            known.update(
                f"{file.relative_to(root.parent)} {digest(file) if file.is_file() else ''}\n".encode()
            )
    return known.hexdigest()
