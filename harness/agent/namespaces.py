"""Wrappers for Linux's namespace calls, which Python has only since 3.12."""

from __future__ import annotations

import os
from pathlib import Path

from .libc import call

NETWORK = 0x40000000
"""CLONE_NEWNET."""

MOUNTS = 0x00020000
"""CLONE_NEWNS."""


USERS = 0x10000000
"""CLONE_NEWUSER."""


def leave(kind: int) -> None:
    """Move this thread into a new namespace of that kind. Raises OSError if that isn't allowed."""
    call("unshare", kind)


def become_root() -> None:
    """Move this single-threaded process into a new user namespace, as root and its only user.

    Its privileges apply only to namespaces that it creates afterwards. Raises OSError if that isn't allowed.
    """
    become(0, 0)


def become(user: int, group: int) -> None:
    """Move this process, which has one thread, into a user namespace where it has these ids."""
    users = f"{user} {os.getuid()} 1"
    groups = f"{group} {os.getgid()} 1"
    leave(USERS)
    for name, text in (("setgroups", "deny"), ("uid_map", users), ("gid_map", groups)):
        Path("/proc/self", name).write_text(text, encoding="ascii")


def enter(namespace: int, kind: int) -> None:
    """Move this thread into the namespace of a descriptor. Raises OSError if that isn't allowed."""
    call("setns", namespace, kind)
