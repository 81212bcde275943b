"""Packs this machine's Python for hosts that have none that is new enough. Nothing is downloaded.

The pack has the interpreter, the standard library, and the shared libraries that those need, the C library
among them. A script starts it with its own loader, so it runs on any Linux of this architecture. That needs
glibc 2.33 or musl here, for `--argv0`. `receive_python.sh` is the host's side. It does without `tar`, which
minimal systems lack.

Supporting older versions of Python instead would need tests of each for ever, and users' nodes would have to
run on them too.
"""

from __future__ import annotations

import gzip
import hashlib
import io
import os
import re
import shlex
import sys
import sysconfig
import zipfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import Struct, msgpack

from ...agent.archive import compiled_module
from ...agent.bootstrap import MIN_FREE_BYTES, PYTHON
from ...agent.supplies.fit import read_binary
from .bundle import shared_libraries
from .cache import cached_file

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

PIECE_BYTES = 1 << 19
STARTER = b"""#!/bin/sh
exec "${0%/*}/../shared/ld.so" --library-path "${0%/*}/../shared" --argv0 "$0" "${0%/*}/interpreter" "$@"
"""
NOT_NEEDED = re.compile(
    r"(tests?|idlelib|tkinter|turtledemo|ensurepip|lib2to3|distutils|pydoc_data|(site|dist)-packages)$"
    r"|config-|__pycache__|sitecustomize|_tkinter|_curses|_g?dbm|_test|_?xx|nis\.|readline\."
)
"""How the names of folders and modules begin that no node uses."""
LOADED_LATER = ("libgcc_s.so.1", "libdl.so.2", "libpthread.so.0")
"""Libraries that `ldd` need not name, and that have to match the C library."""


class PortablePython(Struct, frozen=True):
    """A packed copy of this Python, for hosts that have none.

    `pieces` are a gzip stream of all files, and `files` says where each is in its `size` bytes.
    """

    files: str
    size: int
    pieces: list[bytes]

    def receiver(self, folder: str | None, seconds: int) -> bytes:
        """Return the shell script that receives this copy of Python into a `folder` of a host.

        The script waits up to `seconds` for each piece.
        """
        variables = {
            "name": PYTHON + hashlib.sha256(self.files.encode()).hexdigest()[:16],
            "folder": folder or "",
            "seconds": str(seconds),
            "kilobytes": str((self.size + MIN_FREE_BYTES) // 1000),
            "pieces": " ".join(str(len(piece)) for piece in self.pieces),
            "files": self.files,
        }
        settings = "".join(f"{name}={shlex.quote(value)}\n" for name, value in variables.items())
        return settings.encode() + Path(__file__).with_name("receive_python.sh").read_bytes()


def portable_python() -> PortablePython:
    """Return this machine's Python, packed for upload. The result is cached on disk. May raise OSError."""
    interpreter = Path(sys.executable).resolve()
    standard = Path(sysconfig.get_path("stdlib"))
    modules = sorted(_modules(standard))
    versions = [(str(file), file.stat().st_mtime_ns) for file in (Path(__file__), interpreter, *modules)]
    packed = cached_file("python", versions, lambda: msgpack.encode(_pack(interpreter, standard, modules)))
    return msgpack.decode(packed.read_bytes(), type=PortablePython)


def _modules(standard: Path) -> Iterator[Path]:
    for folder, inner, names in os.walk(standard):
        inner[:] = [name for name in inner if not NOT_NEEDED.match(name)]
        yield from (
            Path(folder, name)
            for name in names
            if name.endswith((".py", ".so")) and not NOT_NEEDED.match(name)
        )


def _pack(interpreter: Path, standard: Path, modules: Sequence[Path]) -> PortablePython:
    binary = read_binary(interpreter)
    if binary is None or not binary.loader:
        raise OSError(f"{interpreter} is not a dynamically linked 64-bit program for Linux")
    if b"argv0" not in Path(binary.loader).read_bytes():
        raise OSError("that needs glibc 2.33 or later on this machine")
    compiled = [file for file in modules if file.suffix == ".so"]
    libraries = shared_libraries([interpreter, *compiled])
    beside = [library.with_name(name) for library in libraries for name in LOADED_LATER]
    folder = f"{sys.platlibdir}/{standard.name}"
    files = {
        "bin/interpreter": interpreter,
        "shared/ld.so": Path(binary.loader),
        f"{folder}/os.py": standard / "os.py",  # by which Python finds its home
        **{f"shared/{file.name}": file for file in (*filter(Path.exists, beside), *libraries)},
        **{f"{folder}/{file.relative_to(standard)}": file for file in compiled},
    }
    contents = {name: file.read_bytes() for name, file in files.items()}
    contents["bin/python3"] = STARTER
    contents[f"{folder.replace('.', '')}.zip"] = _zipped(standard, modules)
    lines = []
    stream = bytearray()
    for name, content in sorted(contents.items()):
        lines.append(f"{hashlib.sha256(content).hexdigest()} {len(stream)} {len(content)} {name}")
        stream += content
    packed = gzip.compress(stream, 1)
    pieces = [packed[start : start + PIECE_BYTES] for start in range(0, len(packed), PIECE_BYTES)]
    return PortablePython("\n".join(lines), len(stream), pieces)


def _zipped(standard: Path, modules: Sequence[Path]) -> bytes:
    """Return the standard library as bytecode in one file, which a shell unpacks and checks quickly."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for file in (file for file in modules if file.suffix == ".py"):
            with suppress(SyntaxError):  # a template
                entry = zipfile.ZipInfo(f"{file.relative_to(standard)}c")
                archive.writestr(entry, compiled_module(file, file.read_bytes()))
    return buffer.getvalue()
