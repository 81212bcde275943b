"""Finds the installed libraries that the user's files import, for CI jobs, bug reports and digests."""

from __future__ import annotations

import json
import os
import platform
import re
import sys
from contextlib import suppress
from functools import cache
from hashlib import sha256
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ..agent.digests import digest_of_file
from .allowed_code import code_files
from .siblings import imports_of, is_installed

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

NODE_SUFFIXES = (".js", ".mjs", ".cjs", ".ts")
_NODE_IMPORT = re.compile(r"""(?:\bfrom|\bimport|\brequire\()\s*["']((?:@[\w.-]+/)?\w[\w.-]*)["'/]""")
_REQUIRED_NAME = re.compile(r"[\w.-]+")
_RECORDED_SOURCE = re.compile(r"^[^.].*\.py,\w+=[\w-]+", re.MULTILINE)
"""A Python file and its digest, in the list of a distribution's files. Scripts begin with `../`."""


class ImportedModule(NamedTuple):
    """A top-level module of a library: one of its files, and the installed packages that provide it."""

    file: Path | None
    distributions: list[metadata.Distribution]


def imported_modules(files: Collection[Path]) -> dict[str, ImportedModule]:
    """Return the modules that `files` import from outside of their project, as far as they are found."""
    providers = cache(metadata.packages_distributions)  # it looks at every installed file
    # An installed module comes before a file with its name, so an adapter `consul.py` can import `consul`.
    own = {file.stem for file in files}
    found = {}
    for name in sorted(name for name in _imported_names(files) if name not in own or is_installed(name)):
        file = _file_of(name)
        distributions = _distributions_of(name, providers)
        if distributions or (file is not None and file.resolve() not in files):
            found[name] = ImportedModule(file, distributions)
    return found


def _file_of(module: str) -> Path | None:
    with suppress(ImportError, ValueError):
        if (spec := find_spec(module)) and spec.has_location and spec.origin:
            return Path(spec.origin)
    return None


def imported_distributions(files: Collection[Path]) -> list[metadata.Distribution]:
    """Return the installed Python packages that `files` import, sorted by name."""
    found = {each.name: each for module in imported_modules(files).values() for each in module.distributions}
    return [found[name] for name in sorted(found)]


class LibraryDigests(NamedTuple):
    """The digests of the libraries that some files use, by name."""

    everywhere: dict[str, str]
    """Those that the files import or that these always require. Each machine must have them."""
    where_present: dict[str, str]
    """Those that only some platforms require, and the compiled modules of the user's own libraries."""


def library_digests(files: Collection[Path]) -> LibraryDigests:
    """Return a digest of each library that some files import, and of all that those require.

    A version is not enough, since people install their own libraries anew without changing that. So the
    Python source of an imported library is read, and for a required one the digests that pip has recorded.
    Compiled modules count only if their library came from no package index. There a version stands for one
    source, which each machine may have compiled to other bytes.
    """
    providers = cache(metadata.packages_distributions)
    digests: dict[str, str] = {}
    optional: dict[str, str] = {}
    distributions: list[metadata.Distribution] = []
    seen = _imported_names(files)
    waiting = list(seen)
    while waiting:
        name = waiting.pop()
        modules = _modules_of(name)
        if modules is None or any(file.resolve() in files for file in modules):
            continue
        sources = [file for file in modules if file.suffix == ".py"]
        digests[name] = _digest(map(digest_of_file, sources))
        provided = _distributions_of(name, providers)
        distributions += provided
        if not provided or any(map(_is_users_own, provided)):
            optional |= _compiled_modules(name, modules)
        if not provided:  # nothing else says what it requires
            waiting += (further := _imported_names(sources) - seen)
            seen |= further
    required = _with_requirements(distributions, _required_by)
    for name, distribution in _with_requirements(distributions, _perhaps_required_by).items():
        recorded = _RECORDED_SOURCE.findall(distribution.read_text("RECORD") or "")
        digest = _digest([digests.get(name, ""), distribution.version, *recorded])
        (digests if name in required else optional)[name] = digest
        if _is_users_own(distribution):
            optional |= _compiled_modules(name, (Path(file.locate()) for file in distribution.files or ()))
    return LibraryDigests(digests, optional)


def _with_requirements(
    distributions: Iterable[metadata.Distribution],
    required_by: Callable[[metadata.Distribution], list[metadata.Distribution]],
) -> dict[str, metadata.Distribution]:
    """Return some distributions and all that they require in turn, by name, except for splitbrain."""
    found = {}
    waiting = list(distributions)
    while waiting:
        distribution = waiting.pop()
        if (name := distribution.name) not in found and name != "splitbrain":
            found[name] = distribution
            waiting += required_by(distribution)
    return found


def _is_users_own(distribution: metadata.Distribution) -> bool:
    """Return whether pip has installed a distribution from a folder, a file or a URL, and not an index."""
    is_from_conda = (distribution.read_text("INSTALLER") or "").strip() == "conda"
    return distribution.read_text("direct_url.json") is not None and not is_from_conda


def _compiled_modules(library: str, files: Iterable[Path]) -> dict[str, str]:
    """Return the digest of each compiled module, under a name that only the same platform gives it."""
    compiled = (file for file in files if file.suffix == ".so" and os.access(file, os.R_OK))
    return {f"{library} ({file.name} for {platform.machine()})": digest_of_file(file) for file in compiled}


def digest_of_environment(site_packages: Path) -> str:
    """Return a digest of all that pip has installed in a folder, except splitbrain itself."""
    lines = []
    for record in site_packages.glob("*.dist-info/RECORD"):
        if not record.parent.name.startswith("splitbrain-"):
            lines += [record.parent.name, *_RECORDED_SOURCE.findall(record.read_text("utf-8", "replace"))]
    return _digest(lines)


def _imported_names(files: Iterable[Path]) -> set[str]:
    names = {name.partition(".")[0] for file in files for name in imports_of(file)}
    return names - {"", "splitbrain", *sys.stdlib_module_names}


def _distributions_of(
    module: str, providers: Callable[[], Mapping[str, list[str]]]
) -> list[metadata.Distribution]:
    named_alike = _installed(module)
    found = [named_alike] if named_alike else map(_installed, providers().get(module, ()))
    return [each for each in found if each is not None]


def _required_by(distribution: metadata.Distribution) -> list[metadata.Distribution]:
    return _installed_among(each for each in distribution.requires or () if ";" not in each)


def _perhaps_required_by(distribution: metadata.Distribution) -> list[metadata.Distribution]:
    """Return what a distribution may require, on some platform or with an extra.

    Extras also list tools that the library never imports. So of those, only the user's own count.
    """
    requirements = distribution.requires or ()
    of_extras = [each for each in requirements if "extra" in each.partition(";")[2]]
    others = _installed_among(each for each in requirements if each not in of_extras)
    return [*others, *filter(_is_users_own, _installed_among(of_extras))]


def _installed_among(requirements: Iterable[str]) -> list[metadata.Distribution]:
    names = map(_REQUIRED_NAME.match, requirements)
    return [required for name in names if name and (required := _installed(name[0]))]


def _modules_of(module: str) -> list[Path] | None:
    """Return the files of a top-level module without importing it, or None if it doesn't exist."""
    with suppress(ImportError, ValueError):
        if spec := find_spec(module):
            places = map(Path, spec.submodule_search_locations or [spec.origin or ""])
            files = (file for place in places for file in code_files(place))
            return [file for file in files if file.suffix in (".py", ".so") and os.access(file, os.R_OK)]
    return None


def _digest(texts: Iterable[str]) -> str:
    return sha256("\n".join(sorted(texts)).encode()).hexdigest()[:16]


def library_versions(files: Collection[Path]) -> tuple[str, ...]:
    """Return the name and version of each library that the files import, and of what those always require.

    A bug that shows through Celery may be one of kombu.
    """
    imported = imported_distributions(files)
    required = [required for each in imported for required in _required_by(each)]
    versions = [f"{each.name} {each.version}" for each in (*imported, *required)]
    of_node = (version for file in files if file.suffix in NODE_SUFFIXES for version in _node_versions(file))
    return tuple(dict.fromkeys([*of_node, *versions]))


def _installed(name: str) -> metadata.Distribution | None:
    try:
        return metadata.distribution(name)
    except (metadata.PackageNotFoundError, ValueError):
        return None


def _node_versions(file: Path) -> Iterator[str]:
    """Yield the name and version of each npm package that a file imports.

    Each is looked up as Node.js does it, in the nearest `node_modules` folder that has it.
    """
    with suppress(OSError):
        for name in _NODE_IMPORT.findall(file.read_text(encoding="utf-8", errors="replace")):
            manifests = (folder / "node_modules" / name / "package.json" for folder in file.parents)
            with suppress(StopIteration, ValueError, LookupError, TypeError):
                manifest = next(path for path in manifests if path.is_file())
                yield f"{name} {json.loads(manifest.read_bytes())['version']} (npm)"
