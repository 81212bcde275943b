"""The defaults that pytest's options set for the test that is running. Importing them needs no pytest."""

from __future__ import annotations

import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator


class Defaults(NamedTuple):
    """The seed of a call that names none, and the folder for its failures."""

    seed: int = 0
    directory: Path | None = None


_stack = [Defaults()]
"""The last entry holds the current defaults. A context variable would not reach a test's other threads."""


@contextmanager
def using(defaults: Defaults) -> Iterator[None]:
    """Use `defaults` as the default seed and failure folder within a `with` block."""
    _stack.append(defaults)
    try:
        yield
    finally:
        _stack.pop()


def first_seed() -> int:
    """Return the seed with which a test begins unless it names one."""
    return _stack[-1].seed


def chosen_folder(directory: Path | str | None) -> Path | None:
    """Return the folder for a failure's files: `directory`, or else that of pytest's option, or None."""
    return Path(directory) if directory else _stack[-1].directory


def failure_folder(directory: Path | str | None) -> Path:
    """Return the folder for a failure's files: `directory`, that of pytest's option, or a temporary one."""
    return chosen_folder(directory) or Path(tempfile.mkdtemp(prefix="splitbrain-"))
