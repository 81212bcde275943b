"""Runs root commands that change a host, and journals how to undo them.

Changes outside the run's folder (a firewall table, a queueing discipline, a mount) outlive its processes. So
the undo command is first written to a journal in the run's folder. The journal is executed when the run ends:
by the agent, by its guard, or by `splitbrain hosts clean` weeks later.
"""

from __future__ import annotations

import json
import os
import subprocess
from contextlib import suppress
from typing import TYPE_CHECKING

from .time_limits import stretched

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

JOURNAL = "undo.jsonl"
"""One command a line, in the run's folder."""

DELETE_IF_EMPTY = "delete-nftables-table-if-empty"
"""Stands in the journal like a command, with the family and the name of a table. No tool has that option."""

WHERE = "/usr/sbin:/sbin"
"""The folders of administrative commands. Over ssh, they are not on every user's PATH."""

COMMAND_TIMEOUT_SECONDS = 10.0
"""Seconds that a command may take: each needs some milliseconds."""


def run(command: Sequence[str], text: str = "", *, as_root: bool = True) -> str:
    """Run a command with `text` as its input, and return its output.

    Raises:
        OSError: it is missing or failed. The message includes its output.
    """
    rights = ["sudo", "-n"] if as_root and os.geteuid() != 0 else []
    environment = {**os.environ, "PATH": f"{os.environ.get('PATH', '')}:{WHERE}"}
    timeout = stretched(COMMAND_TIMEOUT_SECONDS)
    try:
        done = subprocess.run(  # noqa: S603  a list of arguments, made here
            [*rights, *command],
            env=environment,
            input=text,
            capture_output=True,
            text=True,
            timeout=timeout,
            check=False,
        )
    except FileNotFoundError as error:
        raise OSError(f"{error.filename} is not installed on this host.") from None
    except subprocess.TimeoutExpired:
        raise OSError(f"{command[0]} timed out after {timeout:.0f} s.") from None
    if done.returncode:
        said = (done.stderr or done.stdout).strip().splitlines()
        if f"sudo: {command[0]}: command not found" in said:
            raise OSError(f"{command[0]} is not installed on this host.")
        if said and said[0].startswith("sudo:"):
            raise OSError(
                f"{command[0]} needs root, and sudo doesn't let it run without a password ({said[0]}). Allow "
                "that in /etc/sudoers.d, or log in as root."
            )
        why = said[0].removesuffix(".") if said else f"exit status {done.returncode}"
        raise OSError(f"{' '.join(command)} failed: {why}.")
    return done.stdout


class UndoJournal:
    """The commands that undo a run's changes to this host."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / JOURNAL
        self._written: set[tuple[str, ...]] = set()

    def add(self, undo: Sequence[str]) -> None:
        """Durably record how to undo a command that is about to run, unless that is recorded already.

        Raises:
            OSError: it can't be written, so the command must not be run.
        """
        if tuple(undo) in self._written:
            return
        with self._path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(list(undo)) + "\n")
            file.flush()
            os.fsync(file.fileno())
        self._written.add(tuple(undo))


def undo_all(folder: Path) -> None:
    """Execute a run's journal in reverse order. Failures are ignored: a change may be undone already."""
    try:
        lines = (folder / JOURNAL).read_text(encoding="utf-8").splitlines()
    except FileNotFoundError:
        return
    for line in reversed(lines):
        with suppress(OSError, ValueError):  # a torn last line was written for a command that never ran
            name, *arguments = json.loads(line)
            if name == DELETE_IF_EMPTY:
                _delete_if_empty(*arguments)
            else:
                run([name, *arguments])


def _delete_if_empty(family: str, table: str) -> None:
    """Delete a table unless somebody has given it a rule, a chain of their own or a policy meanwhile."""
    listing = json.loads(run(["nft", "-j", "list", "table", family, table]))["nftables"]
    contents = [entry for entry in listing if not entry.keys() & {"metainfo", "table"}]
    if all(entry.get("chain", {}).get("policy") == "accept" for entry in contents):
        run(["nft", "delete", "table", family, table])
