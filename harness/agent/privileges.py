"""The rights of an agent whose login may use sudo.

Such an agent runs as the login, so its files and its nodes belong to that user. But it has kept a few of
root's capabilities (`bootstrap.py`), with which it mounts disks and holds packets back. Nodes don't get them.
"""

from __future__ import annotations

import os
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING

from .bootstrap import PRIVILEGED, set_capabilities

if TYPE_CHECKING:
    from collections.abc import Iterator


@cache
def _has_capabilities() -> bool:
    return os.environ.get(PRIVILEGED) == str(os.getpid())


def is_privileged() -> bool:
    """Return whether this process is root, or has those of root's rights that faults need."""
    return os.geteuid() == 0 or _has_capabilities()


def withhold() -> None:
    """Keep the capabilities from the programs that this process starts."""
    if _has_capabilities():
        set_capabilities(inherited=False)


def give_up() -> None:
    """Drop the Linux capabilities of a forked child, which keeps the agent's since it has not called exec."""
    if PRIVILEGED in os.environ and os.geteuid() != 0:
        set_capabilities(inherited=False, capabilities=())


@contextmanager
def passed_on() -> Iterator[None]:
    """Give the capabilities to the programs that the block starts."""
    if _has_capabilities():
        set_capabilities(inherited=True)
    try:
        yield
    finally:
        withhold()
