"""Lets an ordinary user have containers with several users, by the IDs that /etc/subuid grants."""

from __future__ import annotations

import os
import subprocess
from functools import cache

MAP_ALL = ("unshare", "--user", "--map-auto", "--map-root-user")
"""Maps the user to root, and the subordinate IDs from 1 on, as buildah and Podman do."""


@cache
def with_subordinate_ids() -> tuple[str, ...]:
    """Return a command prefix that runs a command as root of a user namespace with our subordinate IDs.

    It is empty if we are root already, or if the user has no such IDs.
    """
    if os.geteuid() == 0:
        return ()
    try:
        subprocess.run([*MAP_ALL, "true"], capture_output=True, check=True)  # noqa: S603  a constant
    except (OSError, subprocess.CalledProcessError):
        return ()
    return MAP_ALL
