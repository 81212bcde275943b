"""Multi-Paxos (Lamport, Paxos Made Simple, 2001, section 3): a log, each slot of which Paxos decides.

To replicate another state machine, set `machine` in a subclass of `Server`.

    splitbrain run multipaxos --bug blank-slate

1. A server that hears no leader runs phase 1 once, for all open slots.
2. It proposes again whatever was accepted, and fills gaps with no-ops.
3. Each new command, reads included, gets the next slot and one round of phase 2.
4. Commands are applied in slot order, each request once. The log is never compacted.

Runs are checked for linearizability, and that all servers apply the same command in each slot. The system has
to answer within 3 s while a majority is connected.
"""

from .server import Server
from .system import MultiPaxos

__all__ = ["MultiPaxos", "Server"]
