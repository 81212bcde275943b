"""Keeps a database's freshly initialised folder, so that the next cluster of a sweep only has to copy it.

Any other set-up may have effects that a copy lacks, such as a user on another node. So a folder is kept only
if a known initialiser made it on a node that waits for no other, the commands left the home folder alone,
and no small file names a path of this run.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..bootstrap import MARK

if TYPE_CHECKING:
    from collections.abc import Mapping

INITIALISER = re.compile(r"\b(?:initdb|mysql_install_db|mariadb-install-db)\b")
MAX_SETTINGS_BYTES = 1 << 16


class PreparedFolder:
    """The kept copy of what a node's `prepare` makes. `config` is the launcher's."""

    def __init__(self, config: Mapping[str, Any]) -> None:
        self._folder = Path(config["folder"])
        self._home = Path(config["home"])
        self._in_home = sorted(self._home.rglob("*"))
        self._copy: Path | None = None
        is_alone = not (config["after"] or config["sandbox"] or "container" in config)
        if config.get("prepared") and is_alone and INITIALISER.search(repr(config["prepare"])):
            inputs = [config[name] for name in ("name", "user", "prepare", "files")]
            inputs.append({name: value for name, value in config["environment"].items() if name != MARK})
            text = repr(inputs).replace(str(self._folder.parent), "")
            self._copy = Path(config["prepared"], hashlib.sha256(text.encode()).hexdigest()[:16])

    def restore(self) -> bool:
        """Fill the node's folder from the copy. Return False if there is none.

        Raises:
            OSError: it could not be copied.
        """
        if self._copy is None or not self._copy.is_dir():
            return False
        _copy(self._copy, self._folder)
        return True

    def keep(self) -> None:
        """Keep the folder that has just been prepared, if that is safe. A failure costs only time."""
        if self._copy is None or self._copy.exists() or sorted(self._home.rglob("*")) != self._in_home:
            return
        unfinished = self._copy.with_suffix(f".{os.getpid()}")
        try:
            if not self._names_this_run():
                _copy(self._folder, unfinished)
                unfinished.rename(self._copy)
        except OSError:  # such as when another cluster was first
            shutil.rmtree(unfinished, ignore_errors=True)

    def _names_this_run(self) -> bool:
        place = os.fsencode(self._folder.parent)
        return any(
            path.is_symlink()
            or (path.is_file() and path.stat().st_size < MAX_SETTINGS_BYTES and place in path.read_bytes())
            for path in self._folder.iterdir()
        )


def _copy(source: Path, target: Path) -> None:
    """Copy a folder's contents with their owners and modes, which `shutil` would not keep."""
    done = subprocess.run(["cp", "-a", f"{source}/.", target], capture_output=True, text=True, check=False)  # noqa: S603, S607  our own paths
    if done.returncode:
        raise OSError(f"The prepared folder could not be copied: {done.stderr.strip()}")
