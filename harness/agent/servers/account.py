"""The user that a server runs as. Some servers, such as PostgreSQL, refuse to run as root."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from .. import namespaces

UNPRIVILEGED_ID = 65534
"""The kernel's overflow user and group ID, which owns no files."""


def has_one_user() -> bool:
    """Return whether this process can't become another user: it isn't root, or only of a user namespace."""
    return os.geteuid() != 0 or Path("/proc/self/uid_map").read_text(encoding="ascii").split()[2:] == ["1"]


class Account:
    """A user by name, or None for the agent's own.

    Only real root can become another user. Root of a user namespace has one uid, which it maps to a non-zero
    one in a nested namespace. So does real root with `keeps_owner`, so that a server can read its
    files in an image or a private store. An ordinary user is not changed.

    Raises:
        OSError: root is asked for a user that this host doesn't have.
    """

    def __init__(self, name: str | None, *, keeps_owner: bool = False) -> None:
        import pwd

        self._ids: tuple[int, int] | None = None
        self._mapped = False
        if name is None or os.geteuid() != 0:
            return
        self._mapped = keeps_owner or has_one_user()
        try:
            entry = pwd.getpwnam(name)
        except KeyError:
            if not self._mapped:
                raise OSError(
                    f"There is no user {name!r} to run the server as; change `user` in the adapter."
                ) from None
            self._ids = (UNPRIVILEGED_ID, UNPRIVILEGED_ID)
        else:
            self._ids = (entry.pw_uid, entry.pw_gid)

    def become(self) -> None:
        """Turn this process into the user."""
        if self._ids is None:
            return
        user, group = self._ids
        if self._mapped:
            namespaces.become(user, group)
        else:
            os.setgroups([])
            os.setgid(group)
            os.setuid(user)

    @property
    def is_another_user(self) -> bool:
        """Whether the server runs as a different user than the agent, and can't read its private files."""
        return self._ids is not None and not self._mapped

    @property
    def user(self) -> int:
        """The ID by which the host knows the user."""
        return self._ids[0] if self._ids is not None and not self._mapped else os.geteuid()

    def may_enter(self, folder: Path) -> bool:
        """Return whether the user can pass through a folder that the agent can."""
        if not self.is_another_user:
            return True
        return subprocess.call(["/bin/sh", "-c", 'test -x "$0"', folder], preexec_fn=self.become) == 0  # noqa: S603  it only asks

    def give(self, path: Path) -> None:
        """Make a file or folder the user's."""
        if self._ids is not None and not self._mapped:
            os.chown(path, *self._ids, follow_symlinks=False)

    def make_folder(self, path: Path) -> None:
        """Make a folder of the user's, with its parents."""
        if not path.is_dir():
            self.make_folder(path.parent)
            path.mkdir(0o700)
            self.give(path)

    def write(self, path: Path, text: str) -> None:
        """Write a file of the user's."""
        self.make_folder(path.parent)
        path.write_text(text, encoding="utf-8")
        self.give(path)
