"""What /proc says of the nodes' threads: whether all sleep, and whether the clock library knows how long."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ...agent import process_tree
from ...agent.clock.library import LIBRARY
from .second_clocks import way_to_the_true_time
from .sleeps import why_unsafe

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

BUSY = (b"R", b"D")
"""The states of a thread that can run, and of one that waits for a disk."""
PAUSED, GONE = (b"T", b"t"), (b"Z", b"X")
SUPERVISORS = frozenset({"bwrap", "catatonit", "docker-init", "tini", "tini-static"})
"""Programs that may run without the clock library, since they only pass signals on to their child."""
C_LIBRARY = re.compile(r"/(libc|libpthread|librt|ld-musl)[.-][^/]*$")
RUNNING = "is running"
KEEPER = "timer-keeper"
"""The name of the thread with which the clock library moves a process's timers (`agent/clock/timers.c`)."""
ARMED = re.compile(r"^it_value: \((?!0, 0\))", re.MULTILINE)
LISTS_CHILDREN = Path("/proc/thread-self/children").exists()
RETRANSMITTING = re.compile(r" 01:[0-9A-F]{8} (?!0{8})[0-9A-F]{8} ")
"""Matches a row of /proc/net/tcp whose retransmission timer is on, and has fired before."""


class Thread:
    """One thread of a node. Its files stay open, since they are read thousands of times a second."""

    def __init__(self, path: Path, node: str) -> None:
        self.path = path
        self.node = node
        self._stat = os.open(path / "stat", os.O_RDONLY)
        self._syscall: int | None = None
        ids = re.search(r"^NSpid:.*?(\d+)$", _read(path / "status"), re.MULTILINE)
        self.own_id = int(ids[1] if ids else path.name)
        """The thread's ID in its own PID namespace, which in a container differs from its ID on the host."""

    @property
    def state(self) -> bytes:
        try:
            return os.pread(self._stat, 64, 0).rpartition(b") ")[2][:1]
        except ProcessLookupError:
            return b"X"

    @property
    def program(self) -> str:
        return _read(self.path.parents[1] / "comm").strip()

    def why_unproved(self, sleepers: Mapping[int, str]) -> str:
        """Say why skipping could make this thread wake too late, or return "" if it can't."""
        try:
            if self._syscall is None:
                self._syscall = os.open(self.path / "syscall", os.O_RDONLY)
            line = os.pread(self._syscall, 256, 0)
        except (FileNotFoundError, ProcessLookupError):
            return ""
        except PermissionError:
            return "" if self.state in GONE else "can't be inspected by this user"
        if line.startswith(b"running"):
            return RUNNING
        if sleepers.get(self.own_id) == "" or not (why := why_unsafe(self.path, line)):
            return ""
        return "" if self.state in PAUSED or self.program in SUPERVISORS else sleepers.get(self.own_id) or why

    def close(self) -> None:
        os.close(self._stat)
        if self._syscall is not None:
            os.close(self._syscall)


class Threads:
    """The threads of some processes and of all their descendants.

    `roots` has the node of each process. The programs under test are what the `launchers` have started.
    """

    def __init__(self, roots: Mapping[int, str], launchers: Collection[int]) -> None:
        self.roots = roots
        self.launchers = launchers
        self._threads: dict[Path, Thread] = {}
        self._of_programs: list[Thread] = []
        self._load = os.open("/proc/loadavg", os.O_RDONLY)
        self._newest = b""

    def refresh(self) -> bool:
        """Find the threads again if any was started on this machine. Return whether they have changed."""
        newest = os.pread(self._load, 128, 0).split()[-1]  # the last ID that was given out
        if newest == self._newest:
            return False
        self._newest = newest
        found = {thread: node for root, node in self.roots.items() for thread in threads_under(root)}
        changed = found.keys() ^ self._threads.keys()
        for path in changed:
            if path in self._threads:
                self._threads.pop(path).close()
                continue
            with suppress(FileNotFoundError, ProcessLookupError):
                self._threads[path] = Thread(path, found[path])
        if changed:
            of_programs = (path for launcher in self.launchers for path in _started_by(launcher))
            self._of_programs = [self._threads[path] for path in of_programs if path in self._threads]
        return bool(changed)

    def busy_node(self) -> str | None:
        """Return a node with a thread that does not sleep, if there is one."""
        return next((thread.node for thread in self._threads.values() if thread.state in BUSY), None)

    def unproved_sleep(self, sleepers_of: Callable[[str], Mapping[int, str]]) -> tuple[Thread, str] | None:
        """Return a thread that may be sleeping with a timeout unknown to the clock library, or None.

        The thread comes with a clause that says why.
        """
        for thread in self._of_programs:
            if why := thread.why_unproved(sleepers_of(thread.node)):
                return thread, why
        return None

    def close(self) -> None:
        os.close(self._load)
        for thread in self._threads.values():
            thread.close()


def threads_under(pid: int | str) -> Iterator[Path]:
    """Yield the folder of each thread of a process and of its descendants."""
    for process in (pid, *(() if LISTS_CHILDREN else process_tree.descendants(int(pid)))):
        with suppress(FileNotFoundError, ProcessLookupError):
            for thread in Path(f"/proc/{process}/task").iterdir():
                yield thread
                if LISTS_CHILDREN:
                    for child in _read(thread / "children").split():
                        yield from threads_under(child)


def _started_by(launcher: int) -> Iterator[Path]:
    return (thread for thread in threads_under(launcher) if thread.parents[1].name != str(launcher))


def out_of_reach(launcher: int) -> str:
    """Return a clause that names a process whose waits the clock library can't see, or "" if there is none.

    Only the processes that `launcher` has started are looked at.
    """
    processes: dict[Path, list[Path]] = {}
    for thread in _started_by(launcher):
        processes.setdefault(thread.parents[1], []).append(thread)
    # A child may have inherited a timer that its parent keeps.
    has_keeper = any(
        _read(thread / "comm").strip() == KEEPER
        for process_threads in processes.values()
        for thread in process_threads
    )
    for process, threads in processes.items():
        name = _read(process / "comm").strip()
        try:
            why = "" if name in SUPERVISORS else _why_out_of_reach(process, threads)
            if not (why or has_keeper) and _has_armed_timer(process):
                why = "has set a timerfd past the clock library"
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
    if not all(any(address in span for span in c_library) for address in addresses):
        return "waits without the C library, as Go programs do"
    if file := way_to_the_true_time(process):
        return f"could read the true time through {file}, and would then have two clocks"
    return ""


def _has_armed_timer(process: Path) -> bool:
    with suppress(FileNotFoundError, ProcessLookupError):
        for file in (process / "fd").iterdir():
            with suppress(FileNotFoundError):
                if "[timerfd]" in file.readlink().name and ARMED.search(
                    _read(process / "fdinfo" / file.name)
                ):
                    return True
    return False


def is_retransmitting(pid: int) -> bool:
    """Return whether TCP is waiting to send something again, in the network of a process."""
    return any(RETRANSMITTING.search(_read(Path(f"/proc/{pid}/net", table))) for table in ("tcp", "tcp6"))


def _read(file: Path) -> str:
    """Return the text of a file in /proc, or "" if its process has gone."""
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except (FileNotFoundError, ProcessLookupError):
        return ""
