"""The `System` description of the lock service, its workers and their resource."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..key_value import KeyValueRequests
from ..raft import RaftSystem
from ..system import Bug, NotePattern, System
from ..topology import Role
from .bugs import BUGS
from .resource import Resource
from .server import LockServer
from .worker import Worker

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..client import Requests
    from ..contract import Json, Member
    from ..topology import Up


class LockService(RaftSystem):
    """Files that workers change under locks, which a replicated service leases to them."""

    name: ClassVar[str] = "lock-service"
    summary: ClassVar[str] = "locks with leases and sequencers, guarding files (Burrows 2006)"
    roles: ClassVar[Mapping[str, Role]] = {
        "server": Role(LockServer, 3, least=3),
        "worker": Role(Worker, 3),
        "resource": Role(Resource, fixed=True),
    }
    client: ClassVar[Requests] = KeyValueRequests()
    workloads: ClassVar[tuple[str, ...]] = ("register", "kv")
    settings: ClassVar[Mapping[str, Json]] = {
        **RaftSystem.settings,
        "access": {},  # for a lock, the workers that may have it; one that isn't named is for all
        "lease": 1.0,  # seconds that a session lasts without a keep-alive
        "retry": 0.1,  # seconds until a step is tried again
    }
    variations: ClassVar[Mapping[str, tuple[Json, ...]]] = {
        "attempt_timeout": (0.1,),
        "lease": (0.6, 3.0),
        "retry": (0.03,),
        "snapshot_after": (3, 30),
    }
    milestones: ClassVar[Mapping[str, NotePattern]] = {
        "lock": NotePattern("holds"),
        "guarded write": NotePattern("guarded"),
        "refused write": NotePattern("refused"),
        "new master": NotePattern("elected"),
        "snapshot": NotePattern("snapshot-taken"),
    }
    recovery: ClassVar[float] = 4.0
    tolerates_outsiders: ClassVar[bool] = False
    tolerates: ClassVar[tuple[str, ...]] = (*System.tolerates, "reorder", "clock-skew", "clock-jump")
    membership: ClassVar[bool] = False
    promises: ClassVar[tuple[str, ...]] = (*RaftSystem.promises, "mutual-exclusion")
    bugs: ClassVar[tuple[Bug, ...]] = BUGS

    @staticmethod
    def serves(up: Up) -> bool:
        """Require a majority of lock servers, the resource, and a permitted worker for each lock."""
        permitted = all(up.names.intersection(each) for each in up.server.settings["access"].values())
        return up.server.majority and up.resource.all and bool(up.worker) and permitted

    @classmethod
    def served_by(cls, members: Sequence[Member]) -> tuple[str, ...]:
        """Let clients talk to workers."""
        return tuple(each.name for each in members if each.role == "worker")
