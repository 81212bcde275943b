"""Runs a server from the files of an unpacked image (`servers/images.py`), with bubblewrap.

That needs neither root nor runc. With both, and for a compose project, `container.py` does it.

The server stays in the launcher's process tree and network, so faults reach it like any other. Only its
view of the files and its user change. This is no security boundary.

In its user namespace the image's user stands for ours, so it owns every file of the image. The node's own
folder is mounted at the path that it has on the host.
"""

from __future__ import annotations

import glob
import subprocess
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from .account import UNPRIVILEGED_ID

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
MAX_LINKS = 40


class Sandbox:
    """An image: `root` is the folder with its files, `config` its configuration in the OCI format."""

    def __init__(self, root: str, config: Mapping[str, Any]) -> None:
        self._root = Path(root)
        self._config = config
        pairs = (each.partition("=") for each in config.get("Env") or ())
        self.environment = {"PATH": DEFAULT_PATH} | {name: value for name, _, value in pairs}

    def path(self) -> str:
        """Return the image's PATH, with the folder of its entry point added, since that may be all it has."""
        first = [*(self._config.get("Entrypoint") or ()), *(self._config.get("Cmd") or ()), "."][0]
        folder = PurePosixPath("/", self._config.get("WorkingDir") or "", first).parent
        return f"{self.environment['PATH']}:{folder}" if "/" in first else self.environment["PATH"]

    def glob(self, pattern: str) -> list[str]:
        """Return the paths in the image that match an absolute pattern."""
        return [f"/{each}" for each in glob.glob(pattern.lstrip("/"), root_dir=self._root)]  # noqa: PTH207  has root_dir

    def which(self, program: str, path: str) -> str | None:
        """Return where a program is in the image, or None."""
        candidates = [str(PurePosixPath(each, program)) for each in path.split(":")]
        return next((each for each in candidates if self.on_host(each).is_file()), None)

    def on_host(self, path: str) -> Path:
        """Return the file of a path in the image, whose links are relative to the image's root."""
        parts = path.split("/")
        found = self._root
        links = 0
        while parts and links < MAX_LINKS:
            part = parts.pop(0)
            if part == "..":
                found = found if found == self._root else found.parent
            elif (found / part).is_symlink():
                target = str((found / part).readlink())
                links = links + 1
                found = self._root if target.startswith("/") else found
                parts[:0] = target.split("/")
            else:
                found /= part
        return found

    def ids(self, instead_of_root: str | None) -> tuple[int, int]:
        """Return the user and group to run as: the image's, unless that is root and another is named.

        Raises:
            OSError: the image names a user or group that it doesn't have.
        """
        user, _, group = (self._config.get("User") or "0").partition(":")
        if instead_of_root and user in ("0", "root"):
            entry = self._entry("passwd", instead_of_root)
            return (int(entry[2]), int(entry[3])) if entry else (UNPRIVILEGED_ID, UNPRIVILEGED_ID)
        entry = self._entry("passwd", user)
        return self._number("passwd", user), self._number("group", group or (entry[3] if entry else "0"))

    def _number(self, table: str, name: str) -> int:
        if name.isdecimal() or name == "root":
            return 0 if name == "root" else int(name)
        if entry := self._entry(table, name):
            return int(entry[2])
        raise OSError(
            f"The image runs as {self._config.get('User') or 'root'}, but has no {name} in /etc/{table}."
        )

    def groups(self, user: int, added: Sequence[str] = ()) -> list[int]:
        """Return the further groups of a user, with those `added` by name or number."""
        name = (self._entry("passwd", str(user)) or [":"])[0]  # no name has a colon
        own = [int(group[2]) for group in self._entries("group") if name in group[3].split(",")]
        return [*own, *(self._number("group", group) for group in added)]

    def _entry(self, table: str, name: str) -> list[str] | None:
        return next((entry for entry in self._entries(table) if name in (entry[0], entry[2])), None)

    def _entries(self, table: str) -> list[list[str]]:
        file = self.on_host(f"/etc/{table}")
        lines = file.read_text(encoding="utf-8", errors="replace").splitlines() if file.is_file() else ()
        return [entry for line in lines if len(entry := line.split(":")) >= 4 and entry[2].isdecimal()]

    def prefix(self, place: Path, user: str | None) -> list[str]:
        """Return bubblewrap's command for a node whose files are in `place`.

        Raises:
            OSError: bubblewrap doesn't work here.
        """
        uid, gid = self.ids(user)
        command = ["bwrap", "--die-with-parent", "--unshare-user", "--uid", str(uid), "--gid", str(gid)]
        probe = [*command, "--ro-bind", "/", "/"]
        if problem := _problem([*probe, "true"]):
            raise OSError(
                f"Images can't be run on this host, because user namespaces are not available: {problem}."
            )
        overlay = ["--overlay-src", str(self._root), "--tmp-overlay"]
        if _problem([*probe, *overlay, "/sys", "true"]):  # it needs bubblewrap 0.11 and Linux 5.11
            volumes = [each for each in self._config.get("Volumes") or () if self.on_host(each).is_dir()]
            command += ["--ro-bind", str(self._root), "/"]
            command += [word for each in ("/tmp", "/var/tmp", *volumes) for word in ("--tmpfs", each)]  # noqa: S108  private
        else:
            command += [*overlay, "/", "--ro-bind-try", "/etc/hosts", "/etc/hosts"]
        mounts = ["--dev", "/dev", "--proc", "/proc", "--ro-bind", "/sys", "/sys"]
        return [*command, *mounts, "--bind", str(place), str(place)]


def _problem(command: Sequence[str]) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603  made here
    return (done.stderr.strip().rstrip(".") or "bwrap failed") if done.returncode else ""


def in_sandbox(
    prefix: Sequence[str], command: Sequence[str], environment: Mapping[str, str], cwd: str
) -> list[str]:
    """Return the bubblewrap command that runs `command` in a sandbox.

    The `environment` is passed as arguments, so that it doesn't affect bubblewrap itself.
    """
    variables = [word for name, value in environment.items() for word in ("--setenv", name, value)]
    return [*prefix, "--chdir", cwd, *variables, "--", *command]
