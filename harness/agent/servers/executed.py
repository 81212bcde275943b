"""Finds out which files the processes of a server execute, whatever script has started them.

They are each process's binary, the scripts and archives among its arguments, and the libraries that it has
loaded from the user's own folders or under the name of one of the user's.
So are the user's modules that those scripts import (`imported.py`). A process that has ended before the look
is not seen.
"""

from __future__ import annotations

import hashlib
import os
import re
import stat
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from .imported import files_of_module, imported_files
from .listening import listeners_on

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

ARCHIVE_SUFFIXES = (".jar", ".war", ".dll", ".pyz", ".wasm")
CODE_SUFFIXES = (*ARCHIVE_SUFFIXES, ".py", ".js", ".mjs", ".rb", ".pl", ".php", ".sh")


def library_name(path: str) -> str:
    """Return `libz` for `/lib/libz.so.1.3`, and "" for a file that is no shared library."""
    found = re.search(r"([^/]+)\.so(\.\d+)*$", path)
    return found[1] if found else ""


class Executed:
    """Looks at the processes of one node. The files in `node_folder` are made for it, and don't count."""

    def __init__(self, node_folder: Path, user_folders: Sequence[str], libraries: Sequence[str] = ()) -> None:
        self._libraries = libraries
        self._node_folder = node_folder
        self._user_folders = tuple(f"{folder}/" for folder in user_folders)
        self._digests: dict[tuple[int, ...], str] = {}
        self._imported: dict[tuple[tuple[Path, ...], ...], list[Path]] = {}

    def files_of(self, pids: Sequence[int], program: str) -> dict[str, str]:
        """Return the digests of what some processes execute, and of the program that began them, by path."""
        sources = {os.path.realpath(program): Path(program)} if self._counts(Path(program)) else {}
        for pid in pids:
            with suppress(OSError):  # it has ended, or hides from us
                sources.update(self._sources(Path(f"/proc/{pid}")))
        return {
            path: digest
            for path, source in sources.items()
            if self._counts(Path(path)) and (digest := self._digest(source))
        }

    def listener_of(self, pids: Sequence[int], port: int) -> str:
        """Return the digest of the binary that listens on a port, or "" if none is seen to."""
        sockets = {f"socket:[{listener.inode}]" for listener in listeners_on(port)}
        for pid in pids:
            with suppress(OSError):
                if any(
                    descriptor.readlink().name in sockets for descriptor in Path(f"/proc/{pid}/fd").iterdir()
                ):
                    return self._digest(Path(f"/proc/{pid}/exe"))
        return ""

    def _sources(self, process: Path) -> Iterator[tuple[str, Path]]:
        """Yield the path of each file, and where to read it: the kernel keeps a binary that was replaced."""
        arguments = os.fsdecode((process / "cmdline").read_bytes()).split("\0")
        if any(argument.endswith("/agent.pyz") for argument in arguments):
            return  # a fork of the launcher
        if arguments[0].startswith("/") and not os.access(process / "exe", os.F_OK):
            yield arguments[0], Path(arguments[0])
        scripts = []
        for word in (word for argument in arguments[1:] for word in argument.split(os.pathsep)):
            # The kernel gives a script's path to its interpreter as the first argument.
            if word.endswith(CODE_SUFFIXES) or word == arguments[1]:
                file = Path(os.path.normpath((process / "cwd").readlink() / word))
                if self._counts(file) and (word.endswith(CODE_SUFFIXES) or os.access(file, os.X_OK)):
                    scripts.append(Path(os.path.realpath(file)))
                    yield os.path.realpath(file), file
        yield from ((os.path.realpath(file), file) for file in self._modules(process, arguments, scripts))
        yield str((process / "exe").readlink()).removesuffix(" (deleted)"), process / "exe"
        if self._user_folders:
            for line in (process / "maps").read_bytes().splitlines():
                _, rights, *_, path = os.fsdecode(line).split(maxsplit=5)
                if "x" in rights and (
                    path.startswith(self._user_folders) or library_name(path) in self._libraries
                ):
                    yield path, Path(path)

    def _modules(self, process: Path, arguments: Sequence[str], scripts: Sequence[Path]) -> list[Path]:
        """Return the user's files that a process imports. They are looked for once, and read each time."""
        is_python = Path(arguments[0]).name.startswith(("python", "pypy"))
        module = arguments[arguments.index("-m") + 1] if is_python and "-m" in arguments[:-1] else ""
        if not (scripts or module):
            return []
        here = (process / "cwd").readlink()
        variables = os.fsdecode((process / "environ").read_bytes()).split("\0")
        path = next((text.partition("=")[2] for text in variables if text.startswith("PYTHONPATH=")), "")
        folders = (
            *([here] if module else [script.parent for script in scripts[:1]]),
            *(here / folder for folder in path.split(os.pathsep) if folder),
            # An editable installation leads there.
            *(Path(folder, inner) for folder in self._user_folders for inner in ("", "src")),
        )
        folders = tuple(filter(self._counts, folders))
        main = files_of_module(f"{module}.__main__", folders, os.path.isfile) if module else ()
        key = ((*scripts, *main), folders)
        if key not in self._imported:
            self._imported[key] = imported_files(key[0], folders, self._counts)
        return self._imported[key]

    def _counts(self, file: Path) -> bool:
        """Return whether a file counts as part of the server's program: it is outside the node's folder.

        Only the path is looked at, since a call on the node's faulty disk may hang.
        """
        return not file.is_relative_to(self._node_folder)

    def _digest(self, source: Path) -> str:
        with suppress(OSError):
            status = source.stat()
            key = status.st_dev, status.st_ino, status.st_ctime_ns
            if key not in self._digests and stat.S_ISREG(status.st_mode):
                with source.open("rb") as file:
                    self._digests[key] = hashlib.file_digest(file, "sha256").hexdigest()
            return self._digests.get(key, "")
        return ""
