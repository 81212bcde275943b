"""Tells whether the code has changed since a real run failed. Only then can a passing replay show a fix.

Only what the run loaded or executed counts, and not the rest of its checkout. `may_differ` compares the code
identities of two runs (`spec/code_identity.py`). `is_change_in_sight` compares the identity of one run with
the files as they are now, before a new run is made.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...spec.code_identity import CodeIdentity, difference, identify, programs_now
from ...support.program_digests import ProgramDigest

if TYPE_CHECKING:
    from ...spec.record import RunRecord

HOW_TO_NAME_FILES = "If your fix is in another file, list that file or its folder in the adapter's `ship`."


def may_differ(one: RunRecord, other: RunRecord) -> bool:
    """Return whether two runs may have tested different code.

    What a running system or a compose project consists of is not recorded, so those always may.
    """
    if _is_unrecorded(one):
        return True
    if one.tested is None or other.tested is None:
        return bool(difference(_what_releases_knew(one), _what_releases_knew(other)))
    return bool(difference(one.tested, replace(other.tested, checkout={}, project={})))


def is_change_in_sight(record: RunRecord, system: type) -> bool:
    """Return whether the files on this machine suggest that the code has changed since a recorded run.

    It is also True if the run did not record which code it tested.
    """
    if _is_unrecorded(record) or record.tested is None:
        return True
    loaded = [path for path, file in zip(record.originals, record.code, strict=True) if not file.program]
    now = identify([system], loaded)
    executed = (*now.executed, *programs_now(record.tested.executed, system))
    return bool(difference(record.tested, replace(now, executed=executed)))


def _is_unrecorded(record: RunRecord) -> bool:
    """Return whether a run tested a system that was running already, or a compose project."""
    return bool(record.spec.endpoints or record.spec.is_of_compose_project)


def _what_releases_knew(record: RunRecord) -> CodeIdentity:
    """Return what identifies a run's code, using only the facts that every release has recorded.

    A run's record may have no `CodeIdentity`.
    """
    executed = []
    programs = record.outcome.programs if record.outcome else ()
    for program in programs:
        facts = {"version": program.version, "image": program.image, "digest": program.digest}
        node = f"{program.node} {program.stage}"
        known = {name: value for name, value in (facts | program.executed).items() if value}
        executed += [ProgramDigest("remote", value, name, node) for name, value in known.items()]
    return CodeIdentity(
        files={"code": " ".join(sorted({file.sha256 for file in record.code}))},
        libraries=dict.fromkeys(record.libraries, "installed"),
        executed=tuple(executed),
    )
