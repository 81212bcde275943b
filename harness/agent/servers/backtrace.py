"""Adds the stack of a native crash to a server's log, from its core dump.

That needs elfutils or gdb on the host, and a `kernel.core_pattern` that puts dumps into the working
directory. Running every server under a debugger was rejected: it changes timing, and pauses and clock faults
trace too.

Only the server may dump core. Its set-up, its version command and other commands in its folders may not.
"""

from __future__ import annotations

import re
import resource
import shutil
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ..exits import BACKTRACE

if TYPE_CHECKING:
    from collections.abc import Iterable

MAX_CORE_BYTES = 512 << 20
TIMEOUT_SECONDS = 5.0
"""The time limit for reading a core dump.

The agent does nothing else meanwhile, and must not miss its lease.
"""
MAX_FRAMES = 30
ELF_CORE = re.compile(rb"\x7fELF.{12}(\x04\x00|\x00\x04)", re.DOTALL)


def _dump_names() -> str | None:
    """Return a glob pattern for the names of core dumps, or None if we can't find or read them."""
    with suppress(OSError):
        pattern = Path("/proc/sys/kernel/core_pattern").read_text(encoding="utf-8").strip()
        if pattern and not re.search(r"[/|@]", pattern) and any(map(shutil.which, ("eu-stack", "gdb"))):
            return re.sub(r"\*+", "*", re.sub(r"%.", "*", pattern) + "*")
    return None


def allow_core_dumps() -> None:
    """Let this process and its children dump core, if that can give a backtrace."""
    _, hard = resource.getrlimit(resource.RLIMIT_CORE)
    if _dump_names():
        most = MAX_CORE_BYTES if hard == resource.RLIM_INFINITY else min(hard, MAX_CORE_BYTES)
        resource.setrlimit(resource.RLIMIT_CORE, (most, hard))


def forbid_core_dumps() -> None:
    """Keep this process and its children from leaving a dump, which would be taken for the server's."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))


def backtrace(folders: Iterable[Path], program: str) -> str:
    """Return the crashed stack in the newest core dump of these folders. Delete the dumps."""
    names = _dump_names()
    dumps = [path for folder in folders for path in folder.rglob(names) if _is_dump(path)] if names else []
    if not dumps:
        return ""
    dump = max(dumps, key=lambda path: path.stat().st_mtime_ns)
    command = ["eu-stack", "--core", dump.name]
    if not shutil.which("eu-stack"):
        command = ["gdb", "-nx", "-batch", "-iex", "set auto-load no", "-ex", "bt", program, dump.name]
    printed = ""
    with suppress(OSError, subprocess.SubprocessError):
        printed = subprocess.run(  # noqa: S603  a debugger of this host
            [shutil.which(command[0]) or command[0], *command[1:]],
            cwd=dump.parent,
            env={},  # with DEBUGINFOD_URLS it would ask a server on the internet
            capture_output=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        ).stdout.decode(errors="replace")
    for path in dumps:
        path.unlink()
    # eu-stack lists all threads, the crashed one first; gdb prints the innermost frame twice.
    frames = dict.fromkeys(re.findall(r"^#\d+ .*", "".join(printed.split("\nTID ")[:2]), re.MULTILINE))
    return "\n".join([f"{BACKTRACE}:", *list(frames)[:MAX_FRAMES], ""]) if frames else ""


def _is_dump(path: Path) -> bool:
    with suppress(OSError):
        if path.is_file() and not path.is_symlink():
            with path.open("rb") as file:
                return bool(ELF_CORE.match(file.read(18)))
    return False
