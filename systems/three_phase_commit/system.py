"""The `System` description of three-phase commit."""

from .. import ABORT, NotePattern, Role, System, Transactions, Up
from .bugs import BUGS
from .coordinator import Coordinator
from .participant import Participant


class ThreePhaseCommit(System):
    """Transactions that are committed by all or by none, and never block on a crashed site."""

    name = "three-phase-commit"
    summary = "three-phase commit with its termination protocol (Skeen 1981)"
    roles = {"coordinator": Role(Coordinator, fixed=True), "participant": Role(Participant, 3, least=2)}
    client = Transactions(again_on=(ABORT,))
    workloads = ("bank", "list-append", "rw-register", "long-fork")
    takes = "all"
    settings = {"vote_timeout": 0.3, "retry": 0.1, "heartbeat": 0.1, "patience": 2.0}
    variations = {"vote_timeout": (0.05,), "retry": (0.02, 0.5)}
    checked_properties = ("strict-serializable", "atomic-commitment", "./promises.py:NeverBlocks")
    tolerates = ("kill", "power-cut")
    recovery = 2.0
    progress = (NotePattern("decided", {"outcome": "commit"}),)
    milestones = {outcome: NotePattern("decided", {"outcome": outcome}) for outcome in ("commit", "abort")}
    bugs = tuple(BUGS)

    @staticmethod
    def serves(up: Up) -> bool:
        """Require all members: clients need the coordinator, and a transaction may need any participant."""
        return up.coordinator.all and up.participant.all
