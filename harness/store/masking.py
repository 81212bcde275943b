"""Masks secrets in the files of a run, each in the way that keeps it usable.

    a log              stars, since the run refers to its lines by their offsets
    JSON               a placeholder inside the string; never a number, or a name that is a weak secret
    a history, notes   the same, but in keys and values only where different data stays different
    a page             a placeholder, also in the history that it holds compressed
    other text         a placeholder
    anything else      can't be masked without damage, so the caller has to leave it out

A run that ends is masked as far as no verdict can depend on it (`mask_output`). `spec/sharing.py` does the
rest when it is passed on.
"""

from __future__ import annotations

import gzip
import json
import mmap
import re
import zipfile
import zlib
from base64 import b64decode, b64encode
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from ..support.files import replace_file
from ..support.kept_secrets import keep
from ..support.user_secrets import VARIABLE, is_weak, name_in
from .directory import SHELL

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..support.user_secrets import Secrets

WITH_DATA = ("history.jsonl", "notes.jsonl")
_PACKED = re.compile(r'(?<=")(eJ[A-Za-z0-9+/]+=*)(?=")')
"""A string of JSON with zlib's output in Base64, as `report/history_data.py` writes it."""
_STRING = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"')


def mask_output(run: Path, secrets: Secrets) -> None:
    """Mask what a run's nodes, clients and faults have printed.

    Keys, values, code and the nodes' data stay as they are. A secret in those is kept in the state folder, so
    that it is still known when the run is passed on, from another shell.
    """
    for file in regular_files(run):
        if is_log(file.relative_to(run)):
            mask_log(file, secrets)
        elif file.parent == run and (file.suffix == ".jsonl" or file.name == SHELL):
            mask_json_file(file, secrets, spares_data=True)
        if secrets.placeholders:
            with mapped(file) as data:
                left = {place.placeholder for place in secrets.find(data, is_strict=True)} if data else set()
                secrets.note_left(data or b"")
            for secret, placeholder in secrets.placeholders.items():
                if placeholder in left:
                    keep(name_in(placeholder), secret)


def note_left(file: Path, secrets: Secrets) -> None:
    """Let `secrets` note which of them a masked file still has."""
    with mapped(file) as data:
        secrets.note_left(data or b"")


def regular_files(folder: Path) -> list[Path]:
    """List the files below a folder, without links, which may lead anywhere."""
    return sorted(file for file in folder.rglob("*") if not file.is_symlink() and file.is_file())


def is_log(path: Path) -> bool:
    """Return whether a file of a run is a log or a node's configuration, by its path in the run."""
    return (
        not is_data(path) and path.parts[0] != "code" and (path.suffix == ".log" or "home" in path.parts[:-1])
    )


def is_data(path: Path) -> bool:
    """Return whether a file is part of a node's data folder, by its path in the run."""
    return path.parts[0] == "nodes" and path.parts[2:3] in (("data",), ("struck",))


def mask_log(file: Path, secrets: Secrets) -> None:
    """Mask a log in place, which needs no room on the disk."""
    if holds_secret(file, secrets, at_cuts=True):
        with mapped(file, is_writable=True) as data:
            if data is not None:
                secrets.overwrite(data)


def mask_json_file(file: Path, secrets: Secrets, *, spares_data: bool = False) -> None:
    """Mask a file of JSON or JSON lines. With `spares_data`, only the errors of a history are masked."""
    if holds_secret(file, secrets, at_cuts=True):
        text = file.read_bytes().decode("utf-8", "surrogateescape")
        masked = mask_json(text, secrets, has_data=file.name in WITH_DATA, spares_data=spares_data)
        if masked != text:
            replace_file(file, masked.encode("utf-8", "surrogateescape"))


def mask_json(text: str, secrets: Secrets, *, has_data: bool = False, spares_data: bool = False) -> str:
    """Return JSON with the secrets in its strings masked, and all else as it was."""
    before = ""

    def mask(found: re.Match[str]) -> str:
        nonlocal before
        try:
            string = json.loads(found[0]) if "\\" in found[0] else found[0][1:-1]
        except ValueError:  # a torn line
            return secrets.mask(found[0])
        name, before = before, string
        is_strict = has_data and name != "error"
        if (is_strict and spares_data) or (
            is_weak(string) and name != "error" and not VARIABLE.fullmatch(name)
        ):
            return found[0]
        masked = secrets.mask(string, is_strict=is_strict)
        return found[0] if masked == string else json.dumps(masked)

    def needs_masking(line: str) -> bool:
        return not has_data or bool(secrets.find(line.encode(errors="replace"), at_cuts=True))

    return "\n".join(_STRING.sub(mask, line) if needs_masking(line) else line for line in text.split("\n"))


def mask_page(page: str, secrets: Secrets) -> str:
    """Return a page with its secrets masked."""

    def mask_packed(packed: str) -> str:
        with suppress(ValueError, zlib.error):  # a column of numbers, or no packed text at all
            text = zlib.decompress(b64decode(packed)).decode()
            masked = text if "\0" in text else secrets.mask(text)
            secrets.note_left(masked.encode())
            if masked != text:
                return b64encode(zlib.compress(masked.encode())).decode()
        return packed

    pieces = _PACKED.split(page)
    pieces[0::2] = map(secrets.mask, pieces[0::2])
    pieces[1::2] = map(mask_packed, pieces[1::2])
    secrets.note_left("".join(pieces[0::2]).encode(errors="replace"))
    return "".join(pieces)


def holds_secret(file: Path, secrets: Secrets, *, at_cuts: bool = False) -> bool:
    """Return whether a file has a secret, or a file in it does if it is an archive.

    `at_cuts` is as for `Secrets.find`. It may match by chance, so no file is left out for that.
    """
    with suppress(OSError, EOFError, zipfile.BadZipFile):
        if file.suffix == ".zip":
            with zipfile.ZipFile(file) as archive:
                return any(secrets.find(archive.read(name)) for name in archive.namelist())
        if file.suffix == ".gz":
            return bool(secrets.find(gzip.decompress(file.read_bytes())))
    with mapped(file) as data:
        return data is not None and bool(secrets.find(data, at_cuts=at_cuts))


@contextmanager
def mapped(file: Path, *, is_writable: bool = False) -> Iterator[mmap.mmap | None]:
    """Yield a file's content without reading it all, or None if it is empty or another user's."""
    try:
        with file.open("r+b" if is_writable else "rb") as stream:
            data = mmap.mmap(
                stream.fileno(), 0, access=mmap.ACCESS_WRITE if is_writable else mmap.ACCESS_READ
            )
    except (PermissionError, FileNotFoundError, ValueError):
        yield None
        return
    with data:
        yield data
