"""Tells why an uploaded program can't run on this host, without running it."""

from __future__ import annotations

import os
import platform
import struct
import subprocess
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

MACHINES = {21: "ppc64le", 62: "x86_64", 183: "aarch64", 243: "riscv64"}
"""By `e_machine` of elf.h, as `uname -m` calls them."""
ELF_64_LITTLE_ENDIAN = b"\x7fELF\x02\x01"
HEADER = struct.Struct("<18xH12xQ14xHH")
"""e_machine, e_phoff, e_phentsize, e_phnum"""
SEGMENT = struct.Struct("<I4xQ16xQ")
"""p_type, p_offset, p_filesz"""
PT_INTERP = 3
REBUILD = "link the program statically, or build it on the distribution that the hosts have"


class Binary(NamedTuple):
    """What a compiled program asks of its host. A static one has no `loader`."""

    machine: str
    loader: str


def read_binary(program: Path) -> Binary | None:
    """Return what a program was compiled for, or None for a script or an architecture that we don't know."""
    with suppress(OSError, KeyError, ValueError, struct.error), program.open("rb") as file:
        header = file.read(HEADER.size)
        if header.startswith(ELF_64_LITTLE_ENDIAN):
            machine, table, entry_size, count = HEADER.unpack(header)
            for number in range(count):
                file.seek(table + number * entry_size)
                kind, offset, size = SEGMENT.unpack(file.read(SEGMENT.size))
                if kind == PT_INTERP:
                    file.seek(offset)
                    return Binary(MACHINES[machine], os.fsdecode(file.read(size).rstrip(b"\0")))
            return Binary(MACHINES[machine], "")
    return None


def misfit(program: Path, environment: Mapping[str, str]) -> str:
    """Return why a program can't start with this environment, and what to do, or else ""."""
    binary = read_binary(program)
    here = platform.machine()
    if binary is None:
        return _missing_interpreter(program)
    if binary.machine != here:
        return (
            f"{program.name} was built for {binary.machine}, and this host is {here}. Build it for {here}, "
            "or install it on the hosts and start it by its name."
        )
    if not binary.loader:
        return ""
    if not os.access(binary.loader, os.X_OK):
        return f"{program.name} needs the C library of {binary.loader}, which this host lacks; {REBUILD}."
    listed = subprocess.run(  # noqa: S603  as `ldd` does
        [binary.loader, "--list", program], env=environment, capture_output=True, check=False
    )
    complaints = listed.stderr.decode(errors="replace").replace(f"{program}: ", "").splitlines()
    # A missing version of a symbol leaves the exit status 0.
    fatal = [line for line in complaints if listed.returncode or ("not found" in line and "weak" not in line)]
    if not fatal:
        return ""
    return (
        f"{program.name} doesn't fit this host's libraries: {fatal[0].partition(' (required by')[0]}. "
        "If that library is yours, list it in `ship`, and its folder in LD_LIBRARY_PATH in the adapter's "
        f"`environment`. If not, install it there, or {REBUILD}."
    )


def _missing_interpreter(script: Path) -> str:
    if os.path.islink(script) and not os.access(script, os.F_OK):  # noqa: PTH114  unlike Path's, it never raises
        return f"{script.name} is a link to {script.readlink()}, which this host lacks. Install that there."
    with suppress(OSError, IndexError, ValueError), script.open("rb") as file:
        line = os.fsdecode(file.readline(256))
        if line.startswith("#!") and not os.access(interpreter := line[2:].split()[0], os.X_OK):
            return f"{script.name} needs {interpreter}, which this host lacks. List it in `packages`."
    return ""
