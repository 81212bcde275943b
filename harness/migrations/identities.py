"""Reads the identities of code that 0.12.0 stored, which named programs and folders by English phrases."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..support.program_digests import ProgramDigest

if TYPE_CHECKING:
    from collections.abc import Mapping


def typed_programs(programs: Mapping[str, str]) -> tuple[ProgramDigest, ...]:
    """Return the programs of an identity, or of a line in a campaign's journal."""
    return tuple(sorted(_typed_program(name, digest) for name, digest in programs.items()))


def _typed_program(name: str, digest: str) -> ProgramDigest:
    if name == "the files in `ship`":
        return ProgramDigest("shipped", digest)
    if name.startswith("the server of "):
        return ProgramDigest("server", digest, node=name.removeprefix("the server of "))
    if " on " in name:
        path, _, node = name.rpartition(" on ")
        return ProgramDigest("remote", digest, path, node)
    return ProgramDigest("local" if name.startswith(("/", "./")) else "extension", digest, name)


def project_by_path(project: Mapping[str, str]) -> dict[str, str]:
    """Return by their paths the digests that were named "file NAME", "folder NAME" or "files"."""
    by_path = {}
    for name, digest in project.items():
        kind, _, path = name.partition(" ")
        by_path[path if kind == "file" else f"{path or '.'}/"] = digest
    return by_path
