"""Pauses Python's cyclic garbage collector while millions of small objects are built."""

from __future__ import annotations

import gc
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

RARELY = 2_000_000


@contextmanager
def collection_paused() -> Iterator[None]:
    """Disable the collector, whose repeated scans take up to half of the time."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


@contextmanager
def collection_rare() -> Iterator[None]:
    """Collect only after each `RARELY` new objects. Unlike a pause, this suits code that may make cycles."""
    usual = gc.get_threshold()
    if not 0 < usual[0] < RARELY:
        yield
        return
    gc.set_threshold(RARELY, *usual[1:])
    try:
        yield
    finally:
        gc.set_threshold(*usual)
