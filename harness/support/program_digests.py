"""The digests of the programs that a test has run, which are a part of the identity of its code.

Only a run shows which programs its nodes execute, and it is chance whether a short-lived one is seen. So only
the programs that both sides know of are compared.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from msgspec import Struct

if TYPE_CHECKING:
    from collections.abc import Iterable

Kind = Literal["local", "remote", "server", "extension", "library", "shipped"]
NAMES: dict[Kind, str] = {
    "local": "the program {path}",
    "remote": "the program {path} on {node}",
    "server": "the server of {node}",
    "extension": "the program {path}",
    "library": "the library {path}",
    "shipped": "the files in `ship`",
}


class ProgramDigest(Struct, frozen=True, order=True, omit_defaults=True):
    """The digest of a program.

    Its `kind` is one of these:

        local       a file on this machine. Its `path` is absolute, or begins with `./` within the project
        remote      a file on the host of a `node`
        server      the image or the version of the server of a `node`
        extension   a compiled module among the user's Python files
        library     an installed library that not each platform needs, or a compiled module of one
        shipped     all files that an adapter lists in `ship`
    """

    kind: Kind
    digest: str
    path: str = ""
    node: str = ""

    @property
    def place(self) -> tuple[Kind, str, str]:
        """The kind, path and node, which together identify the program."""
        return self.kind, self.path, self.node


def changed_programs(earlier: Iterable[ProgramDigest], later: Iterable[ProgramDigest]) -> list[str]:
    """Return the names of the programs that are in both `earlier` and `later`, with different digests."""
    digests = {program.place: program.digest for program in earlier}
    return sorted(
        NAMES[program.kind].format(path=program.path, node=program.node)
        for program in later
        if digests.get(program.place, program.digest) != program.digest
    )
