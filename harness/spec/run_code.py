"""Copies the user's code into the run directory, so that the run can be judged anywhere.

The copies in the folder `code` keep their relative layout, since a class may refer to another by a relative
path. A run is judged with the code that it ran with, and repeated with the current code. If that is gone, as
on another machine, the copies are used.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import stat
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import Struct

from ..plugins.allowed_code import code_files, digest
from ..plugins.source_files import is_ours, is_path, roots_of, source_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .resolve import Resolved
    from .run_spec import RunSpec

CODE = "code"
MAX_PROGRAM_BYTES = 32 << 20
"""The size limit of a copied program, in bytes. A campaign keeps up to a hundred runs of each finding."""


class SourceFile(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A file of code: where its copy is in the folder `code`, where it came from, and its digest."""

    path: str
    original: str
    sha256: str
    program: bool = False
    """Whether only servers use it, so that the run can be judged without it."""


def copy_code(resolved: Resolved, directory: Path, programs: Sequence[Path] = ()) -> tuple[SourceFile, ...]:
    """Copy the files of a run's classes, their packages and siblings, and the programs of servers."""
    parts = (*filter(None, [resolved.model]), *resolved.faults.values(), *resolved.promises)
    classes = [resolved.system, *resolved.classes.values(), resolved.workload, *map(type, parts)]
    files = {Path(source_of(each)).resolve() for each in classes if not is_ours(each)}
    roots = sorted({root for file in files if file.is_file() for root in roots_of(file)})
    if not roots:
        return ()
    loaded = {file for root in roots for file in code_files(root)}
    kept = {each for each in programs if _may_be_copied(each, Path(source_of(resolved.system)))}
    base = os.path.commonpath([each.parent for each in (*roots, *kept)])
    copied = []
    for file in sorted(loaded | kept):
        path = file.relative_to(base)
        copy = directory / CODE / path
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
        if file in kept:
            copy.chmod(file.stat().st_mode & 0o777 | 0o600)
        copied.append(SourceFile(path.as_posix(), str(file), digest(copy), program=file not in loaded))
    return tuple(copied)


def _may_be_copied(program: Path, adapter: Path) -> bool:
    """Exclude files with stricter permissions than the adapter, such as keys, because runs get shared."""
    status = program.stat()
    private = adapter.is_file() and adapter.stat().st_mode & ~status.st_mode & stat.S_IROTH
    return status.st_size <= MAX_PROGRAM_BYTES and not private


def find_code(
    spec: RunSpec, code: Sequence[SourceFile], directory: Path, *, as_it_was: bool = False
) -> RunSpec:
    """Return the specification with its file references redirected to files that exist.

    With `as_it_was`, the copy is also used if the original has changed.
    """
    if all(_is_there(each, as_it_was=as_it_was) for each in code):
        return spec
    copies = {each.original: directory.resolve() / CODE / each.path for each in code}

    def found(name: str) -> str:
        place, colon, attribute = name.rpartition(":")
        if not colon:
            return name
        if is_path(place):
            copy = copies.get(place) or copies.get(f"{place}/__init__.py")
        else:
            copy = _module_copy(place, copies)
        return name if copy is None else f"{copy}:{attribute}"

    return spec.renamed(found)


def changed_code(code: Sequence[SourceFile], directory: Path) -> list[str]:
    """Report the copies that are missing or modified."""
    found = []
    for each in code:
        copy = directory / CODE / each.path
        if not copy.is_file():
            found.append(f"{CODE}/{each.path} is missing")
        elif digest(copy) != each.sha256:
            found.append(f"{CODE}/{each.path} was changed after the run")
    return found


def changed_modules(spec: RunSpec, code: Sequence[SourceFile]) -> list[str]:
    """Report the modules that changed since the run. Copies never replace a module imported by name."""
    names = (spec.system, spec.workload, *(each.fault for each in spec.plan.faults))
    places = [name.rpartition(":")[0] for name in names]
    if not any(place and not is_path(place) for place in places):
        return []
    return [
        f"{each.original} was changed since the run, and is imported instead of the run's copy"
        for each in code
        if Path(each.original).is_file() and not _is_there(each, as_it_was=True)
    ]


def _is_there(each: SourceFile, *, as_it_was: bool) -> bool:
    original = Path(each.original)
    try:
        return original.is_file() and (each.program or not as_it_was or digest(original) == each.sha256)
    except OSError:
        return False  # it may be in another user's home


def _module_copy(module: str, copies: dict[str, Path]) -> Path | None:
    """Return the copy of a module that was found by its name, if it can't be found here."""
    if importlib.util.find_spec(module.partition(".")[0]) is not None:
        return None
    ends = [f"/{module.replace('.', '/')}{end}" for end in (".py", "/__init__.py")]
    return next((copy for original, copy in copies.items() if original.endswith(tuple(ends))), None)
