"""Reads the limits on memory and processor time that Linux's control groups set for this process.

A container, a pod or a slice of systemd sees all of its machine, but may use only what each group from its
own up to the top allows. Versions 1 and 2 have other files for that. Nothing else in splitbrain reads them.
`root` is always the folder that has `proc` and `sys`.
"""

# ruff: noqa: PTH123  pathlib is slow to import, and every check needs this module

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator

_MEMORY_FILES = (
    ("memory.max", "memory.current", ("inactive_file", "active_file", "slab_reclaimable")),
    ("memory.limit_in_bytes", "memory.usage_in_bytes", ("total_inactive_file", "total_active_file")),
)
"""For versions 2 and 1: the limit, the use, and the caches within that use.

The kernel takes the caches back before it kills a process. A file is active once it has been read twice.
"""
_QUOTA_FILES = (("cpu.max",), ("cpu.cfs_quota_us", "cpu.cfs_period_us"))


class Memory(NamedTuple):
    """A group's limit in bytes, and how many of them are left."""

    limit: int
    left: int


class Quota(NamedTuple):
    """A limit of so many `cores`, which is set in the group at `folder`."""

    cores: float
    folder: str

    def used_seconds(self) -> float | None:
        """Return the processor time that the group has used, or None if Linux doesn't tell."""
        # Version 1 may mount its accounting apart from its limits.
        for folder in (self.folder, self.folder.replace("/cgroup/cpu", "/cgroup/cpuacct", 1)):
            with suppress(OSError, ValueError):
                return int(text_of(f"{folder}/cpuacct.usage")) / 1e9
        with suppress(OSError, ValueError, KeyError):
            return int(fields_of(f"{self.folder}/cpu.stat")["usage_usec"]) / 1e6
        return None


def memory_limits(root: str = "") -> Iterator[Memory]:
    """Yield each limit on memory, from that of this process's own group up to the top."""
    for folder in _folders("memory", root):
        for limit_file, use_file, caches in _MEMORY_FILES:
            with suppress(OSError, ValueError):  # no such file, or "max"
                limit, use = (int(text_of(f"{folder}/{file}")) for file in (limit_file, use_file))
                counts = fields_of(f"{folder}/memory.stat")
                yield Memory(limit, limit - use + sum(int(counts.get(cache, 0)) for cache in caches))


def lowest_quota(root: str = "") -> Quota | None:
    """Return the lowest limit on processor time, if there is one."""
    quotas = []
    for folder in _folders("cpu", root):
        for files in _QUOTA_FILES:
            with suppress(OSError, ValueError):  # no such file, or "max"
                allowed, period = (
                    int(word) for file in files for word in text_of(f"{folder}/{file}").split()
                )
                quotas += [Quota(allowed / period, folder)] * (allowed > 0)
    return min(quotas, default=None)


def _folders(controller: str, root: str) -> Iterator[str]:
    """Yield the folders of this process's group and of those above it. A container may see only the top."""
    try:
        memberships = [line.split(":", 2) for line in text_of(f"{root}/proc/self/cgroup").splitlines()]
    except OSError:
        return
    for _, controllers, path in memberships:
        if not controllers or controller in controllers.split(","):
            mount = f"{root}/sys/fs/cgroup/{controller}" if controllers else f"{root}/sys/fs/cgroup"
            names = path.rstrip("/").split("/")
            yield from (mount + "/".join(names[:depth]) for depth in range(len(names), 0, -1))


def text_of(path: str) -> str:
    with open(path, encoding="utf-8", errors="surrogateescape") as file:
        return file.read()


def fields_of(path: str) -> dict[str, str]:
    """Return the second word of each line of one of the kernel's files, by the first."""
    return dict(line.split()[:2] for line in text_of(path).splitlines())
