"""The agent's side of the faulty disks (`disk/`), which are mounted over the nodes' data folders.

Each disk is a process of its own. The agent first enters a mount namespace, so no other program sees these
disks, and the kernel unmounts them when the last process of the run has ended.
"""

from __future__ import annotations

import errno
import json
import os
import stat
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .. import namespaces, privileges
from ..commands import run
from ..json_pipe import JsonPipe
from . import fuse

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Sequence

UNAVAILABLE = "Disk faults are not available on this host"
DEVICE = Path(fuse.DEVICE)


class Disk:
    """The disk of one node."""

    def __init__(self, folder: Path, command: Sequence[str], seed: str = "") -> None:
        """Begin to mount it over a folder. `command` starts the disk's process."""
        self._folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self._underneath = os.open(folder, os.O_RDONLY)
        self.real_folder = Path(f"/proc/self/fd/{self._underneath}")
        """The folder under the mount. Walking it costs the disk nothing, and works while that is frozen."""
        self._log = folder.with_name("disk.log")
        self._events, events = os.pipe()
        with self._log.open("wb") as errors, privileges.passed_on():
            self._process = subprocess.Popen(  # noqa: S603  this Python, and our own archive
                [*command, str(folder.absolute()), str(events), seed],
                stdin=subprocess.PIPE,  # it ends with us
                stdout=subprocess.PIPE,
                stderr=errors,
                bufsize=0,
                pass_fds=[events],
                process_group=0,
            )
        os.close(events)
        self._listener: JsonPipe | None = None
        self.pid = self._process.pid

    def wait(self) -> None:
        """Wait until the disk is mounted. Raises OSError if mounting failed."""
        assert self._process.stdout is not None
        if self._process.stdout.readline() != b"mounted\n":
            raise OSError(f"{UNAVAILABLE}: {device_problem() or self._last_words()}.")

    def listen(self, selector: selectors.BaseSelector, on_event: Callable[[dict[str, Any]], None]) -> None:
        """Have the disk's events passed to a function. The end of its process counts as `failed`."""

        def ended() -> None:
            on_event({"failed": f"its process exited ({self._last_words()})"})

        self._listener = JsonPipe(
            selector, os.dup(self._events), os.open(os.devnull, os.O_WRONLY), on_event, ended
        )

    def catch_up(self) -> None:
        """Pass on the events that have arrived."""
        if self._listener is not None:
            self._listener.drain()

    def order(self, name: str, **arguments: Any) -> dict[str, Any]:
        """Call a method of the `FaultyDisk`, and return its result.

        Raises:
            OSError: the disk's process has ended.
        """
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        with suppress(BrokenPipeError):
            self._process.stdin.write(json.dumps([name, arguments]).encode() + b"\n")
        line = self._process.stdout.readline()
        if not line:
            raise OSError(f"the FUSE process of its faulty disk exited ({self._last_words()})")
        result: dict[str, Any] = json.loads(line)
        return result

    def _last_words(self) -> str:
        lines = self._log.read_text(encoding="utf-8", errors="replace").strip().splitlines()
        return lines[-1] if lines else "it gave no reason"

    def remove(self) -> None:
        """Unmount it. The folder keeps what the disk had, durable or not."""
        with suppress(OSError):  # it was never mounted
            fuse.unmount(self._folder)
        self._process.kill()
        self._process.communicate()
        os.close(self._events)
        os.close(self._underneath)


def device_problem() -> str | None:
    """Return why this process can't use the FUSE device, with advice, or None if it can."""
    try:
        os.close(os.open(DEVICE, os.O_RDWR))
    except OSError as error:
        if error.errno == errno.EACCES:
            mode = stat.S_IMODE(DEVICE.stat().st_mode)
            return (
                f"this user may not open {DEVICE} (mode {mode:04o}). "
                f"Run as root, or let root run `chmod 666 {DEVICE}`"
            )
        return (
            f"{DEVICE} can't be opened ({error.strerror}). "
            f"Run `modprobe fuse`, or start the container with `--device {DEVICE}`"
        )
    return None


def enter_mount_namespace(*, allow_user_namespace: bool) -> None:
    """Enter a mount namespace that only this process and its children see.

    That needs root. With `allow_user_namespace`, any other user first enters a user namespace, in which
    `sudo` doesn't work.

    Raises:
        OSError: the host or user lacks permission or support.
    """
    unprivileged = not privileges.is_privileged()
    if unprivileged and not allow_user_namespace:
        raise OSError(
            f"{UNAVAILABLE}: combining them with firewall faults needs root, or a login that may run any "
            "command with sudo."
        )
    try:
        if unprivileged:
            namespaces.become_root()
        namespaces.leave(namespaces.MOUNTS)
    except OSError as error:
        raise OSError(f"{UNAVAILABLE}: a mount namespace can't be created ({error.strerror}).") from None
    run(["mount", "--make-rprivate", "/"])
