"""Runs an unmodified Python program as a node, with its own event loops, threads and sockets.

`node.py` has the public class, and `driver.py` makes a node of it. In simulation each incarnation is a
`process.Process`; on real processes it is a child of the node (`child.py`). See docs/simulation.md.

A simulated event loop alone would miss executors and blocking clients, so sockets and threads are simulated,
and asyncio's own loop runs on them. In detail:

- Modules. A node imports the program anew each time it starts, and also the file of its class
  (`own_copy.py`). Other installed libraries are imported once, and shared by all nodes. If such a library
  holds a node's data, or starts a thread when it is imported, the run is refused: add it to `packages`.
- Hashes. The setting `hash_seed` (default 0) is used as `PYTHONHASHSEED`. Runs and replay files record it.
- TCP sends lost data again, and blocks a sender that is 256 kB ahead. When a node is killed, its peers see
  the connection closed and then reset. After a power cut they hear nothing at all. With some seeds, a read
  returns only part of what has arrived (setting `split_reads`).
- UDP packets can be lost, duplicated and reordered.
- Threads run one at a time. To provoke races, some seeds hold a thread for up to 50 ms at some of the
  program's calls, loops and `with` blocks (setting `preemption`). Threads that wait for each other's locks
  are reported as a crash, with their stacks.
- Slow timers. A fault has to outlast the program's timeouts to have an effect. So a first run measures them,
  and faults are made up to 32 times longer to match (setting `time_scale`).

Time, randomness and files work as for a library (`systems/library`). What a program appends to a log outside
its working directory is thrown away. A run is UNKNOWN if a node floods the network: within 10 s it may send
5,000 messages, and 30 more for each request that it answers. `SPLITBRAIN_SHOW_OUTPUT=1` shows the program's
output as it is written. A stored run has a copy of the adapter, but not of the program.
"""

from .node import Service

__all__ = ["Service"]
