"""Tells whether the code of a real run has changed. Only then can later passes show that a bug is gone.

A `RunRecord` describes a run's code in four ways: the digests of the user's source files (`code`), the
system's `revision`, the installed `libraries`, and the `programs` that its nodes ran, each with the digests
of the files that it `executed`. `ship` is the list of further files that the adapter of a server names as its
own.

`may_differ` compares the records of two runs. `is_change_in_sight` compares one record with the files as they
are now, before a new run is made.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from ..agent.user_code import digest_of_file
from ..backends.hosts.bundle import Bundle
from ..errors import UsageError
from ..plugins.revisions import revision_of

if TYPE_CHECKING:
    from ..spec.record import RunRecord

HOW_TO_NAME_FILES = "If your fix is in another file, list that file or its folder in the adapter's `ship`."


def may_differ(one: RunRecord, other: RunRecord) -> bool:
    """Return whether two runs may have tested different code.

    What a running system or a compose project consists of is not recorded, so those always may.
    """
    if _is_unrecorded(one):
        return True
    if {file.sha256 for file in one.code} != {file.sha256 for file in other.code}:
        return True
    before = _versions(one)
    after = _versions(other)
    return any(before[name] != after[name] for name in before.keys() & after.keys())


def is_change_in_sight(record: RunRecord, system: type) -> bool:
    """Return whether this machine's files show that a new run would test other code than a recorded one."""
    if _is_unrecorded(record) or record.revision != revision_of(system):
        return True
    recorded = {file.original: file.sha256 for file in record.code}
    if record.outcome:
        for program in record.outcome.programs:
            # Of the files on SSH hosts, only those that were uploaded can be looked at here.
            on_this_machine = program.uploaded if record.spec.hosts else program.executed
            recorded |= {path: program.executed[path] for path in on_this_machine}
    is_edited = any(_digest(Path(path)) != digest for path, digest in recorded.items())
    return is_edited or has_newer_listed_file(record, system)


def has_newer_listed_file(record: RunRecord, system: type) -> bool:
    """Return whether a file in `ship` was written after a run began. It may have been listed only since."""
    began = datetime.fromisoformat(record.started).timestamp()
    with suppress(UsageError, OSError):
        return any(file.stat().st_mtime > began + 1 for file in Bundle.for_system(system).files)
    return False


def _is_unrecorded(record: RunRecord) -> bool:
    """Return whether a run tested a system that was running already, or a compose project."""
    return bool(record.spec.endpoints or record.spec.is_of_compose_project)


def _digest(file: Path) -> str:
    with suppress(OSError):
        return digest_of_file(file)
    return ""


def _versions(record: RunRecord) -> dict[tuple[str, ...], str]:
    """Return what a record knows of versions, by keys such as ("revision",) or (node, stage, "image").

    It is chance whether a short-lived program is seen. So only the keys that two records share are compared.
    """
    versions: dict[tuple[str, ...], str] = {
        ("revision",): record.revision,
        ("libraries",): " ".join(record.libraries),
    }
    if record.outcome:
        for program in record.outcome.programs:
            facts = {"version": program.version, "image": program.image, "digest": program.digest}
            for name, value in (facts | program.executed).items():
                versions[program.node, program.stage, name] = value
    return {name: value for name, value in versions.items() if value}
