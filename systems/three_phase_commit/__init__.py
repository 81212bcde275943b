"""Three-phase commit (Skeen 1981) adds a phase, so that no participant waits for a dead coordinator.

It assumes that a silent node has crashed, which is not true during a partition. So this run of the unchanged
protocol is INVALID:

    splitbrain run three-phase-commit --bug faithful

When all have voted yes, the coordinator first tells every live participant that it is going to commit, and
only then commits. If it dies, the first surviving participant takes over. That one commits if it had been
told so, and aborts otherwise, after it has brought the others to the same point. A node that restarts asks
for the outcome. Two seconds of silence count as a crash.

Runs are checked for strict serializability, that all participants decide alike, and that none waits for ever.
The system tolerates only kills and power cuts.
"""

from .system import ThreePhaseCommit

__all__ = ["ThreePhaseCommit"]
