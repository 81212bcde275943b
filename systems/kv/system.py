"""The `System` description of KV."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..system import Bug, NotePattern, System
from ..topology import Role
from .bugs import BUGS
from .node import KvNode

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..contract import Json


class KvSystem(System):
    """A single durable key-value node."""

    name: ClassVar[str] = "kv"
    summary: ClassVar[str] = "one durable key-value node: write-ahead log, sync before the answer"
    roles: ClassVar[Mapping[str, Role]] = {"server": Role(KvNode, fixed=True)}
    workloads: ClassVar[tuple[str, ...]] = ("kv", "register")
    recovery: ClassVar[float] = 2.0
    progress: ClassVar[tuple[NotePattern, ...]] = (NotePattern("applied"),)
    milestones: ClassVar[Mapping[str, NotePattern]] = {
        "write": NotePattern("applied"),
        "torn record": NotePattern("started", {"torn": True}),
    }
    variations: ClassVar[Mapping[str, tuple[Json, ...]]] = {"attempt_timeout": (0.05, 0.1, 1.5)}
    tolerates: ClassVar[tuple[str, ...]] = ("kill", "pause", "power-cut", "slow-disk")
    bugs: ClassVar[tuple[Bug, ...]] = BUGS
