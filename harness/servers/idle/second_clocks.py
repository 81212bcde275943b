"""Finds a process that can read the true time beside the node's, and could fail for that alone.

On x86-64 the clock library takes the kernel's vDSO over (`agent/clock/one_clock.c`), so all ways to the time
lead to it. Where it has not, a process gets past it by a foreign function interface, or by finding the vDSO
itself. Nobody knows whether it does, so no time is skipped if it has the means.
"""

from __future__ import annotations

import re
from contextlib import suppress
from functools import lru_cache
from mmap import PROT_READ, mmap
from pathlib import Path

from ...agent.clock.library import LIBRARY

CODE = re.compile(r"^\S+ r-xp \S+ \S+ \d+ +(/.*)$", re.MULTILINE)
FOREIGN_FUNCTIONS = re.compile(r"libffi|_ctypes|_cffi_backend|jnidispatch|jna\d")
OF_THE_SYSTEM = re.compile(rf"(libc|ld-linux|ld-musl|ld)[.-]|{re.escape(LIBRARY)}")
"""The files that find the vDSO for the clock library."""
FUNCTIONS_OF_THE_VDSO = (b"__vdso_clock_gettime", b"__kernel_clock_gettime")
OWN_COPY_OF_THE_VDSO = re.compile(r"\[vdso\]\n(?:[A-Z].*\n)*?Anonymous: +[1-9]")


def way_to_the_true_time(process: Path) -> str:
    """Return the name of a file with which a process of `/proc` can read the true time, or ""."""
    with suppress(FileNotFoundError, ProcessLookupError):
        pages = (process / "smaps").read_text(encoding="utf-8", errors="replace")
        if OWN_COPY_OF_THE_VDSO.search(pages):
            return ""
        for file in map(Path, CODE.findall(pages)):
            if OF_THE_SYSTEM.match(file.name):
                continue
            if FOREIGN_FUNCTIONS.search(file.name) or _names_the_vdso(Path(f"{process}/root{file}")):
                return file.name
    return ""


@lru_cache(maxsize=4096)
def _names_the_vdso(file: Path) -> bool:
    # The file may have been deleted since it was loaded.
    with suppress(OSError), file.open("rb") as opened, mmap(opened.fileno(), 0, prot=PROT_READ) as content:
        return any(content.find(name) >= 0 for name in FUNCTIONS_OF_THE_VDSO)
    return False
