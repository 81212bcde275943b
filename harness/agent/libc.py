"""System calls that Python's `os` module lacks."""

from __future__ import annotations

import ctypes
import os
from functools import cache


@cache
def _library() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: object) -> None:
    """Call a function of the C library that returns 0 on success. Raises OSError otherwise."""
    if getattr(_library(), name)(*arguments):
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
