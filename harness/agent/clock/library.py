"""Builds the clock library and the substitute vDSO. Both fit any Linux of the builder's architecture."""

from __future__ import annotations

import ctypes
import os
import pkgutil
import platform
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

COMPILERS = ("cc", "gcc", "clang")
FLAGS = (
    "-O1",
    "-foptimize-sibling-calls",
    "-shared",
    "-fPIC",
    "-nostdlib",
    "-fno-stack-protector",
    "-U_FORTIFY_SOURCE",
)
"""Nothing is linked, so that the library also loads in an image with an older glibc, or with musl.
`dlopen` in `sleepers.c` needs the sibling calls."""
SHIM = ("setting.c", "shim.c", "sleepers.c", "files.c", "waits.c", "timers.c", "one_clock.c")
LIBRARY = "clocks.so"

VDSO = "clock-vdso.so"
VDSO_SOURCES = ("setting.c", "vdso.c")
VDSO_FLAGS = ("-s", "-fno-asynchronous-unwind-tables", "-Wl,--hash-style=both,--build-id=none")
VDSO_LAYOUT = """
SECTIONS {
  start = .;
  . = SIZEOF_HEADERS;
  .hash : { *(.hash) } :text
  .gnu.hash : { *(.gnu.hash) }
  .dynsym : { *(.dynsym) }
  .dynstr : { *(.dynstr) }
  .gnu.version : { *(.gnu.version) }
  .gnu.version_d : { *(.gnu.version_d) }
  .dynamic : { *(.dynamic) } :text :dynamic
  .text : { *(.rodata*) *(.text*) } :text
  ASSERT(. <= 4096, "the vDSO is larger than a page")
  clocks = start + 4096;
  read_under = start + 2 * 4096;
  kernel_vdso = start + 3 * 4096;
  /DISCARD/ : { *(.note*) *(.eh_frame*) *(.comment) }
}
PHDRS { text PT_LOAD FLAGS(5) FILEHDR PHDRS; dynamic PT_DYNAMIC FLAGS(4); }
VERSION { LINUX_2.6 { global: __vdso_*; local: *; }; }
"""
"""The linker script for the pages that `vdso.c` describes."""
AT_SYSINFO_EHDR = 33
UNKNOWN_OFFSET = 0x5B11_7B2A_1D0F_F5E7
"""Stands in the vDSO's code for the place of `clock_gettime` in the kernel's, which only a host knows."""


def build(name: str) -> bytes:
    """Compile `LIBRARY` or `VDSO`. Raises OSError if this machine can't."""
    with tempfile.TemporaryDirectory() as folder:
        target = Path(folder, name)
        layout = Path(folder, "layout")
        if name == LIBRARY:
            _compile(target, SHIM)
        elif platform.machine() == "x86_64":
            layout.write_text(VDSO_LAYOUT, encoding="ascii")
            offset = f"-DKERNEL_CLOCK_GETTIME={UNKNOWN_OFFSET}UL"
            _compile(target, VDSO_SOURCES, (*VDSO_FLAGS, offset, "-T", str(layout)))
        else:
            raise OSError("Clock faults for programs that bypass the C library, such as Go's, need x86-64.")
        return target.read_bytes()


def fitted_to_kernel(vdso: bytes) -> bytes:
    """Return a substitute vDSO that calls this kernel's. Raises OSError if there can be none."""
    unknown = UNKNOWN_OFFSET.to_bytes(8, "little")
    if unknown not in vdso:
        raise OSError(
            "Clock faults are not available on this host: its C compiler built a clock library that can't "
            "be fitted to the kernel."
        )
    return vdso.replace(unknown, _kernel_clock_gettime().to_bytes(8, "little"))


def _kernel_clock_gettime() -> int:
    """Return the offset of `clock_gettime` in the kernel's vDSO. Raises OSError if there is none."""
    function = ctypes.CDLL("linux-vdso.so.1", os.RTLD_NOLOAD)["__vdso_clock_gettime"]
    getauxval = ctypes.CDLL(None).getauxval
    getauxval.restype = ctypes.c_ulong
    return int((ctypes.cast(function, ctypes.c_void_p).value or 0) - getauxval(AT_SYSINFO_EHDR))


def _compile(library: Path, sources: Sequence[str], flags: Sequence[str] = ()) -> None:
    compiler = next(filter(None, map(shutil.which, COMPILERS)), None)
    if compiler is None:
        raise OSError(
            "Clock faults are not available on this host: they need a C compiler (cc), and none is installed."
        )
    done = subprocess.run(  # noqa: S603  a compiler, and our own source
        [compiler, *FLAGS, "-o", str(library), "-x", "c", "-", *flags],
        input=b"".join(pkgutil.get_data(__package__, each) or b"" for each in sources),
        capture_output=True,
        check=False,
    )
    if done.returncode:
        first_error = done.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise OSError(
            f"Clock faults are not available on this host: {compiler} failed to build the clock library: "
            f"{first_error}."
        )
