"""Tells which capabilities a host lacks, so that a test can go on without the faults that need them."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator


class LackError(OSError):
    """This host can't provide some capabilities (`backends/capabilities.py`). The message says why."""

    def __init__(self, message: str, lacks: Collection[str]) -> None:
        super().__init__(message)
        self.lacks = sorted(lacks)


@contextmanager
def providing(capabilities: Collection[str]) -> Iterator[None]:
    """Turn an `OSError` in the block into a `LackError` that says that this host lacks `capabilities`.

    A `LackError` from an inner block passes unchanged.
    """
    try:
        yield
    except LackError:
        raise
    except OSError as error:
        raise LackError(str(error), capabilities) from error
