"""Digests of the code that runs test, to tell whether other processes or earlier results share it."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING

from ..plugins import registry
from ..plugins.allowed_code import code_files
from ..plugins.loaded_code import imported_modules, source_as_loaded
from ..plugins.local_files import adapter_files
from ..plugins.source_files import roots_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from .plan import Test


def code_digest(files: Iterable[Path]) -> str:
    """Return a digest of this package, of the user's `files`, and of the code that those import."""
    return _digest([Path(__file__).parents[1], *_roots(files)])


def code_of(tests: Iterable[Test]) -> str:
    """Load the code of some tests, and return a digest of it and of this package. Raises UsageError."""
    return code_digest(file for test in tests for file in _files_of(test))


def users_code_of(tests: Iterable[Test]) -> str:
    """Return the same without this package, which may be upgraded before a campaign is resumed."""
    return _digest(_roots(file for test in tests for file in _files_of(test)))


def _files_of(test: Test) -> Iterator[Path]:
    system = registry.find("systems", test.system)
    program = getattr(system.value, "path", None)
    yield from adapter_files(system.value)
    yield from (Path(module.__file__ or "") for module in imported_modules(system.value))
    yield from (path for path in (system.file, program) if isinstance(path, Path) and path.is_file())
    for word in (test.workload or "", *(test.faults or ()), *test.promises):
        if "/" in (place := word.rpartition(":")[0]):
            yield Path(place)


def _roots(files: Iterable[Path]) -> list[Path]:
    return sorted({root for file in {file.resolve() for file in files} for root in roots_of(file)})


def _digest(roots: Iterable[Path]) -> str:
    digest = sha256()
    for root in roots:
        for file in code_files(root):
            if file.parent.name == "__pycache__":
                continue  # pytest leaves its own files there, on one machine and not on another
            source = source_as_loaded(file) if file.is_file() else b""
            digest.update(f"{file.relative_to(root.parent)} {sha256(source).hexdigest()}\n".encode())
    return digest.hexdigest()
