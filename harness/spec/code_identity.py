"""The identity of the code under test: one value that says whether two results are about the same code.

`identify` computes it, and `difference` says in which part two differ. A campaign compares it before it
resumes, a Dask worker with that of its campaign, and a replay with that of the run that failed.

    files       the user's files that splitbrain loads, as they were loaded
    libraries   the installed Python packages that those import (`plugins/libraries.py`)
    project     all files of their Git checkout, committed or not (`plugins/project_files.py`)
    shipped     the source files that an adapter lists in `ship`
    programs    what the nodes ran, and other files that are compiled on each machine
    splitbrain  its own source, where machines have to agree on that

Only a run shows which programs its nodes execute, and it is chance whether a short-lived one is seen. So only
the programs that both sides know of are compared. Likewise a project counts only if both have a checkout.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.json import encode
from msgspec.structs import replace

from ..agent.digests import digest_of_file
from ..errors import UsageError
from ..plugins.allowed_code import code_files
from ..plugins.libraries import digest_of_environment, library_digests
from ..plugins.loaded_code import imported_modules, once_per_version, source_as_loaded
from ..plugins.local_files import adapter_files
from ..plugins.project_files import OUTPUT, SOURCE, project_files
from ..plugins.revisions import checkout_of_class, file_of
from ..plugins.source_files import is_ours, roots_of
from .run_code import MAX_PROGRAM_BYTES

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ..backends.events import ServerProgram

DIGEST_CHARS = 16
MAX_PROJECT_ENTRIES = 100
"""A project has a digest for each file and folder at its top, unless there are more of those."""
MAX_DIFFERENCES_NAMED = 3


class CodeIdentity(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Digests by name, for each part in the module's heading."""

    files: Mapping[str, str] = {}
    libraries: Mapping[str, str] = {}
    project: Mapping[str, str] = {}
    shipped: str = ""
    programs: Mapping[str, str] = {}
    """One on this machine is named by its path, which begins with `./` within the project."""
    splitbrain: str = ""

    @property
    def digest(self) -> str:
        """One digest of all parts."""
        return sha256(encode(self, order="deterministic")).hexdigest()


def identify(
    systems: Collection[type],
    files: Iterable[Path] = (),
    *,
    without: Collection[Path] = (),
    only_loaded: bool = False,
    with_splitbrain: bool = False,
) -> CodeIdentity:
    """Return the identity of some systems. `add_programs` completes it after a run.

    Args:
        systems: their classes.
        files: further files of the user's that a test loads, such as its workload.
        without: files of the project that are no code, such as a campaign's plan.
        only_loaded: leaves out the parts that may change while a process keeps its version of the code.
        with_splitbrain: adds the source of this package.
    """
    given = {
        file.resolve() for file in (*files, *(file for system in systems for file in _own_files(system)))
    }
    loaded = {
        file: root for root in {root for file in given for root in roots_of(file)} for file in _code(root)
    }
    named = [
        (file.relative_to(root.parent).as_posix(), _digest_as_loaded(file)) for file, root in loaded.items()
    ]
    identity = CodeIdentity(
        files=_by_name(pair for pair in named if not pair[0].endswith(".so")),
        libraries=once_per_version(("libraries", frozenset(loaded)), partial(library_digests, loaded)),
        programs=_by_name(pair for pair in named if pair[0].endswith(".so")),
        splitbrain=_own_source() if with_splitbrain else "",
    )
    if only_loaded:
        return identity
    # A built-in canary beside the user's systems doesn't make our own checkout a part of their project.
    of_user = [system for system in systems if not _is_built_in(system)]
    checkouts = {top for system in of_user or systems if (top := checkout_of_class(system))}
    shipped = once_per_version(("ship", *systems), partial(_shipped, systems))
    sources = [digest for file, digest in shipped.items() if SOURCE.fullmatch(file.name)]
    others = [("the files in `ship`", digest) for digest in shipped.values()]
    return replace(
        identity,
        project=_by_name(entry for top in checkouts for entry in _entries(top, without)),
        shipped=_combined(sources) if sources else "",
        programs={**identity.programs, **_by_name(others)},
    )


def add_programs(
    identity: CodeIdentity,
    system: type,
    programs: Iterable[ServerProgram],
    beside: Mapping[str, str],
    *,
    on_hosts: bool,
) -> CodeIdentity:
    """Return an identity with what the nodes of a run executed, and the files `beside` its adapter."""
    here = [(Path(path), digest) for path, digest in beside.items() if not OUTPUT.fullmatch(path)]
    elsewhere = []
    started = set()
    for program in programs:
        node = f"{program.node} {program.stage}".rstrip()
        if build := program.image or program.digest or program.version:
            elsewhere.append((f"the server of {node}", _combined([build])))
        for path, digest in program.executed.items():
            if on_hosts and path not in program.uploaded:
                elsewhere.append((f"{path} on {node}", digest))
            else:
                here.append((Path(path), digest))
        if program.executed and not on_hosts:
            started |= {Path(program.path), *_environments_of(program)}
    # A link may lead to another build tomorrow, and pip may install one.
    here += [(path, _digest_now(path)) for path in started.difference(path for path, _ in here)]
    home = _home_of(system)
    named = [
        (f"./{path.relative_to(home)}" if path.is_relative_to(home) else str(path), digest)
        for path, digest in here
        if digest and path.is_absolute()
    ]
    return replace(identity, programs={**identity.programs, **_by_name([*named, *elsewhere])})


def place_of_program(name: str, system: type) -> Path | None:
    """Return where a program of an identity lies on this machine, or None if it lay elsewhere."""
    return _home_of(system) / name if name.startswith(("/", "./")) and " on " not in name else None


def programs_now(names: Iterable[str], system: type) -> dict[str, str]:
    """Return today's digests of those programs of an earlier identity that lie on this machine.

    One that is missing from the project may be waiting to be built, so it is left out.
    """
    places = {name: place for name in names if (place := place_of_program(name, system))}
    digests = {name: _digest_now(place)[:DIGEST_CHARS] for name, place in places.items()}
    return {name: digest for name, digest in digests.items() if digest or name.startswith("/")}


def difference(one: CodeIdentity, other: CodeIdentity) -> str:
    """Return what differs, such as "the library redis", or "" if the two are of the same code."""
    shared = one.programs.keys() & other.programs.keys()
    parts = {
        "{}": _differing(one.files, other.files),
        "the library {}": _differing(one.libraries, other.libraries),
        "the program {}": sorted(name for name in shared if one.programs[name] != other.programs[name]),
        "the project's {}": _differing(one.project, other.project) if one.project and other.project else [],
        "a source file in `ship`": [""] * _are_known_to_differ(one.shipped, other.shipped),
        "splitbrain itself": [""] * _are_known_to_differ(one.splitbrain, other.splitbrain),
    }
    for words, names in parts.items():
        if names:
            more = len(names) - MAX_DIFFERENCES_NAMED
            listed = ", ".join(names[:MAX_DIFFERENCES_NAMED]) + (f" and {more:,} more" if more > 0 else "")
            return listed if listed.startswith("the ") else words.format(listed)
    return ""


def _differing(one: Mapping[str, str], other: Mapping[str, str]) -> list[str]:
    return sorted(name for name in one.keys() | other.keys() if one.get(name) != other.get(name))


def _are_known_to_differ(one: str, other: str) -> bool:
    return bool(one and other) and one != other


def _own_files(system: type) -> Iterator[Path]:
    yield from adapter_files(system)
    yield from (Path(module.__file__ or "") for module in imported_modules(system))
    program = getattr(system, "path", None)
    if isinstance(program, Path) and program.is_file():
        yield program


def _code(root: Path) -> list[Path]:
    # pytest leaves its own files in `__pycache__`, on one machine and not on another.
    return [file for file in code_files(root) if file.parent.name != "__pycache__" and file.is_file()]


def _own_source() -> str:
    """Leave the compiled kernels out: they hold the folder of their build, or were never built."""
    package = Path(__file__).parents[1]
    return _combined(digest_of_file(file) for file in code_files(package) if file.suffix == ".py")


def _entries(top: Path, without: Collection[Path]) -> Iterable[tuple[str, str]]:
    """Return a digest of each file and folder at the top of a checkout."""
    left_out = {os.path.relpath(file.resolve(), top) for file in without}
    entries = defaultdict(list)
    for name, digest in once_per_version(top, partial(project_files, top)).items():
        if name not in left_out:
            first, slash, _ = name.partition("/")
            entries[f"folder {first}" if slash else f"file {first}"].append(f"{name} {digest}")
    digests = {name: _combined(lines) for name, lines in entries.items()}
    return (
        digests.items() if len(digests) <= MAX_PROJECT_ENTRIES else [("files", _combined(digests.values()))]
    )


def _shipped(systems: Iterable[type]) -> dict[Path, str]:
    """Return the digests of the files in `ship`. A large one counts only if a node executes it."""
    digests = {}
    for system in systems:
        if getattr(system, "ship", None):
            from ..backends.hosts.bundle import Bundle

            with suppress(UsageError, OSError):  # it may not have been built yet
                for file in Bundle.for_system(system).files:
                    if not OUTPUT.fullmatch(file.name) and file.stat().st_size <= MAX_PROGRAM_BYTES:
                        digests[file] = digest_of_file(file)
    return digests


def _environments_of(program: ServerProgram) -> Iterator[Path]:
    """Yield the folders in which pip installs for a node that runs Python."""
    if any(Path(path).name.startswith("python") for path in program.executed):
        yield from Path(program.path).parent.parent.glob("lib/python3*/site-packages")


def _home_of(system: type) -> Path:
    """Return the folder from which programs are named, since each checkout of a job may lie elsewhere."""
    if top := checkout_of_class(system):
        return top
    return Path(os.devnull) if _is_built_in(system) else file_of(system).parent


def _is_built_in(system: type) -> bool:
    return is_ours(system) and not isinstance(getattr(system, "path", None), Path)


def _digest_as_loaded(file: Path) -> str:
    return sha256(source_as_loaded(file)).hexdigest()


def _digest_now(path: Path) -> str:
    with suppress(OSError):
        return digest_of_environment(path) if path.is_dir() else digest_of_file(path)
    return ""


def _by_name(digests: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Return short digests by name. Several files may have one name."""
    found = defaultdict(set)
    for name, digest in digests:
        found[name].add(digest[:DIGEST_CHARS])
    return {name: min(some) if len(some) == 1 else _combined(some) for name, some in sorted(found.items())}


def _combined(texts: Iterable[str]) -> str:
    return sha256("\n".join(sorted(texts)).encode(errors="replace")).hexdigest()[:DIGEST_CHARS]
