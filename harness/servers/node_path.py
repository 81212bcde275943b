"""The paths of a node: strings that also do what a `PurePosixPath` does."""

from __future__ import annotations

from pathlib import PurePath, PurePosixPath
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Sequence


class NodePath(str):
    """A path on a node's host: `node.folder / "wal"`, `"--dir=" + node.folder` and `node.home.name` work.

    A class can't derive from both `str` and `PurePosixPath`, and only a real string can be joined, formatted
    with `%s` by C code, or written as JSON.
    """

    __slots__ = ()
    __hash__ = str.__hash__

    def __truediv__(self, other: str | PurePath) -> NodePath:
        return NodePath(PurePosixPath(str(self), other))

    def __eq__(self, other: object) -> bool:
        return str(self) == (str(other) if isinstance(other, PurePath) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __fspath__(self) -> str:
        return str(self)

    @property
    def parent(self) -> NodePath:
        """The folder that it is in."""
        return NodePath(PurePosixPath(str(self)).parent)

    if TYPE_CHECKING:  # with `__getattr__` in sight, a type checker would accept any misspelt name

        @property
        def name(self) -> str: ...
        @property
        def stem(self) -> str: ...
        @property
        def suffix(self) -> str: ...
        @property
        def parts(self) -> tuple[str, ...]: ...
        @property
        def parents(self) -> Sequence[PurePosixPath]: ...
        def as_posix(self) -> str: ...
        def as_uri(self) -> str: ...
        def joinpath(self, *others: str | PurePath) -> PurePosixPath: ...
        def relative_to(self, other: str | PurePath) -> PurePosixPath: ...
        def with_name(self, name: str) -> PurePosixPath: ...
        def with_suffix(self, suffix: str) -> PurePosixPath: ...

    else:

        def __getattr__(self, name: str) -> Any:
            if name.startswith("_"):
                raise AttributeError(name)
            return getattr(PurePosixPath(str(self)), name)
