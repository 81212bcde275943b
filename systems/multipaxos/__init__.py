"""Multi-Paxos (Lamport, Paxos Made Simple, 2001, section 3): a log, each slot of which Paxos decides.

To replicate another state machine, set `machine` in a subclass of `Server`.

    splitbrain run multipaxos --bug blank-slate

1. A server tries to become the leader if a majority hears from none. If it is far behind, it catches up
   first. It asks the other servers to ignore earlier leaders, and to report the commands that they have
   accepted for slots that are still undecided. A majority must answer. This is the first phase of Paxos, and
   one request covers all those slots.
2. It proposes the newest accepted command of each slot again, and fills empty slots with commands that do
   nothing.
3. Each new command, reads included, gets the next slot. It needs only phase 2, in which a majority accepts
   it.
4. Commands are applied in slot order, each request once. A snapshot replaces the applied slots.
5. A leader that no longer hears a majority steps down.

Runs are checked for linearizability. All servers must also apply the same command in each slot. The system
has to answer while a majority is connected, and every connected server has to catch up.
"""

from .server import Server
from .system import MultiPaxos

__all__ = ["MultiPaxos", "Server"]
