"""Saves a server's data folder as each kill or power cut left it.

A server that fails to recover from that folder does so again with no harness and no timing. Which strike
matters is known only when the run has been checked, so all are saved, and the controller deletes the others.
"""

from __future__ import annotations

import subprocess
from collections import deque
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

STRUCK = "struck"
"""The folder of the archives, in a node's folder of the run. Each is named after the pid that was killed."""
MAX_ARCHIVE_BYTES, MAX_TOTAL_BYTES = 64 << 20, 512 << 20
TIMEOUT_SECONDS = 1.0
"""The time limit for archiving a node's data folder, during which the node stays down.

After one folder that is too large or too slow, no more are saved.
"""


class StruckFolders:
    """The archives of one node. `data` is the real folder under its disk."""

    def __init__(self, data: Path, node_folder: Path) -> None:
        self.archives: deque[Path] = deque()
        self._data = data
        self._target = node_folder / STRUCK
        self._gave_up = False

    def save(self, pid: int) -> bool:
        """Archive the folder of a dead server, and return whether that worked. The oldest may have to go."""
        import resource

        if self._gave_up:
            return False
        archive = self._target / f"{pid}.tar"
        try:
            self._target.mkdir(parents=True, exist_ok=True)
            with archive.open("wb") as file:
                subprocess.run(
                    ["tar", "--create", "--sparse", "--file=-", "."],  # noqa: S607  wherever the host has it
                    cwd=self._data,
                    stdout=file,
                    stderr=subprocess.DEVNULL,
                    timeout=TIMEOUT_SECONDS,
                    check=True,
                    preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (MAX_ARCHIVE_BYTES,) * 2),
                )
            self.archives.append(archive)
            while sum(kept.stat().st_size for kept in self.archives) > MAX_TOTAL_BYTES:
                self.archives.popleft().unlink()
        except (OSError, subprocess.SubprocessError):
            archive.unlink(missing_ok=True)
            self._gave_up = True
        return not self._gave_up
