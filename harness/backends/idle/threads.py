"""What /proc says of the nodes' threads: whether all sleep, and whether the clock library reaches them."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ...agent.clock.process_clocks import LIBRARY

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

BUSY = (b"R", b"D")
"""The states of a thread that can run, and of one that waits for a disk."""
SUPERVISORS = frozenset({"bwrap", "catatonit", "docker-init", "tini", "tini-static"})
"""Programs that run without the library, but only pass signals on to their child."""
C_LIBRARY = re.compile(r"/(libc|libpthread|librt|ld-musl)[.-][^/]*$")
RETRANSMITTING = re.compile(r" 01:[0-9A-F]{8} (?!0{8})[0-9A-F]{8} ")
"""In a row of /proc/net/tcp: the timer for retransmission is on, and has fired before."""


class Threads:
    """The threads of some processes and of all their descendants. `roots` has the node of each process."""

    def __init__(self, roots: Mapping[int, str]) -> None:
        self.roots = roots
        self._states: dict[Path, tuple[int, str]] = {}
        """For each thread its open file `stat`, which is read thousands of times a second, and its node."""
        self._load = os.open("/proc/loadavg", os.O_RDONLY)
        self._newest = b""

    def refresh(self) -> bool:
        """Find the threads again if any was started on this machine. Return whether they have changed."""
        newest = os.pread(self._load, 128, 0).split()[-1]  # the last ID that was given out
        if newest == self._newest:
            return False
        self._newest = newest
        found = {thread: node for root, node in self.roots.items() for thread in threads_under(root)}
        changed = found.keys() ^ self._states.keys()
        for thread in changed:
            if thread in self._states:
                os.close(self._states.pop(thread)[0])
                continue
            with suppress(FileNotFoundError, ProcessLookupError):
                self._states[thread] = os.open(thread / "stat", os.O_RDONLY), found[thread]
        return bool(changed)

    def busy_node(self) -> str | None:
        """Return a node with a thread that does not sleep, if there is one."""
        for state, node in self._states.values():
            try:
                if os.pread(state, 64, 0).rpartition(b") ")[2].startswith(BUSY):
                    return node
            except ProcessLookupError:
                continue
        return None

    def close(self) -> None:
        for descriptor in (self._load, *(state for state, _ in self._states.values())):
            os.close(descriptor)


def threads_under(pid: int | str) -> Iterator[Path]:
    """Yield the folder of each thread of a process and of its descendants."""
    with suppress(FileNotFoundError, ProcessLookupError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            yield thread
            for child in _read(thread / "children").split():
                yield from threads_under(child)


def parent_of(pid: int) -> int | None:
    """Return the parent of a process, or None if that is gone."""
    fields = _read(Path(f"/proc/{pid}/stat")).rpartition(") ")[2].split()
    return int(fields[1]) if fields else None


def out_of_reach(launcher: int) -> str:
    """Say which of the sleeping processes under a launcher waits where the library can't see it, if any."""
    processes: dict[Path, list[Path]] = {}
    for thread in threads_under(launcher):
        processes.setdefault(thread.parents[1], []).append(thread)
    processes.pop(Path(f"/proc/{launcher}"), None)
    for process, threads in processes.items():
        name = _read(process / "comm").strip()
        try:
            why = "" if name in SUPERVISORS else _why_out_of_reach(process, threads)
        except PermissionError:
            why = "can't be inspected by this user"
        if why:
            return f"`{name}` {why}"
    return ""


def _why_out_of_reach(process: Path, threads: list[Path]) -> str:
    before = _read(process / "maps")
    # The last word of `syscall` is the address from which the call was made. A wait for a child has no timer.
    calls = [
        _read(thread / "syscall").split()
        for thread in threads
        if ") S " in _read(thread / "stat") and _read(thread / "wchan") != "do_wait"
    ]
    addresses = [int(call[-1], 16) for call in calls if call and call[0].isdecimal()]
    if not addresses or _read(process / "maps") != before:
        return ""  # it runs, and may be in the middle of an exec
    if f"/{LIBRARY}" not in before:
        return "is statically linked, or was started without LD_PRELOAD"
    spans = (line.split()[0].split("-") for line in before.splitlines() if C_LIBRARY.search(line))
    c_library = [range(int(start, 16), int(end, 16)) for start, end in spans]
    if all(any(address in span for span in c_library) for address in addresses):
        return ""
    return "waits without the C library, as Go programs do"


def is_retransmitting(pid: int) -> bool:
    """Return whether TCP is waiting to send something again, in the network of a process."""
    return any(RETRANSMITTING.search(_read(Path(f"/proc/{pid}/net", table))) for table in ("tcp", "tcp6"))


def _read(file: Path) -> str:
    """Return the text of a file in /proc, or "" if its process has gone."""
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except (FileNotFoundError, ProcessLookupError):
        return ""
