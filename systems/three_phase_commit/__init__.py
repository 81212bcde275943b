"""Three-phase commit (Skeen 1981) adds a phase, so that no participant waits for a dead coordinator.

It assumes that a silent node has crashed, which is not true during a partition. The option `--bug faithful`
removes no rule. It only adds the partition, and the protocol as it was published is then INVALID:

    splitbrain run three-phase-commit --bug faithful

When all have voted yes, the coordinator first tells every live participant that it is going to commit, and
only then commits. If the coordinator dies, the first surviving participant takes over. It decides to commit
if it had heard that announcement, and otherwise to abort. Before it acts, it brings the other participants
into its own state. A node that restarts asks for the outcome. Two seconds of silence count as a crash.

Transactions must seem to run one at a time, in the order of real time (strict serializability). All
participants must reach the same decision, and none may wait for ever. The system tolerates only kills and
power cuts.
"""

from .system import ThreePhaseCommit

__all__ = ["ThreePhaseCommit"]
