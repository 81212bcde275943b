"""The `System` description of the lock service, its workers and their resource."""

from collections.abc import Sequence

from ..contract import Member
from ..key_value import KeyValueRequests
from ..raft import RaftSystem
from ..system import NotePattern
from ..topology import Role, Up
from .bugs import BUGS
from .resource import Resource
from .server import LockServer
from .worker import Worker


class LockService(RaftSystem):
    """Files that workers change under locks, which a replicated service leases to them."""

    name = "lock-service"
    summary = "locks with leases and sequencers, guarding files (Burrows 2006)"
    roles = {
        "server": Role(LockServer, 3, least=3),
        "worker": Role(Worker, 3),
        "resource": Role(Resource, fixed=True),
    }
    client = KeyValueRequests()
    workloads = ("register", "kv")
    takes = "all"
    settings = {
        **RaftSystem.settings,
        "access": {},  # for a lock, the workers that may have it; one that isn't named is for all
        "lease": 1.0,  # seconds that a session lasts without a keep-alive
        "retry": 0.1,  # seconds until a step is tried again
    }
    variations = {
        "attempt_timeout": (0.1,),
        "lease": (0.6, 3.0),
        "retry": (0.03,),
        "snapshot_after": (3, 30),
    }
    milestones = {
        "lock": NotePattern("holds"),
        "guarded write": NotePattern("guarded"),
        "refused write": NotePattern("refused"),
        "new master": NotePattern("elected"),
        "snapshot": NotePattern("snapshot-taken"),
    }
    # A new master begins each lease anew. The longest takes 3.75 s on a slow clock, after an election.
    recovery = 6.0
    tolerates_outsiders = False
    redirects_clients = False  # any worker serves them
    # Not `slow` or `lossy`: it stays safe under those, but a lease may then run out before it is granted.
    tolerates = (
        "partition",
        "kill",
        "pause",
        "power-cut",
        "duplicate",
        "reorder",
        "clock-skew",
        "clock-jump",
    )
    membership = False
    checked_properties = (*RaftSystem.checked_properties, "mutual-exclusion")
    bugs = tuple(BUGS)

    @staticmethod
    def serves(up: Up) -> bool:
        """Require a majority of lock servers, the resource, and a permitted worker for each lock."""
        permitted = all(up.names.intersection(each) for each in up.server.settings["access"].values())
        return up.server.majority and up.resource.all and bool(up.worker) and permitted

    @classmethod
    def served_by(cls, members: Sequence[Member]) -> tuple[str, ...]:
        """Let clients talk to workers."""
        return tuple(each.name for each in members if each.role == "worker")
