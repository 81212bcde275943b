"""Runs an unmodified Python library as a node: simulated time and randomness, bytes, connections, files.

The clocks of the module `time` follow the node's simulated clock, with its drift and jumps. `sleep` advances
that clock and returns at once. So that a loop which waits for the clock comes to an end, each reading
advances it by a microsecond. After 20 readings in one step, each advances it by `clock_step`.

`datetime.now()` follows it too. `random`, an unseeded `Random()`, `os.urandom`, `secrets`, UUIDs, temporary
names and `os.getpid` follow the node's seed. C extensions are not replaced, and the order of a set of strings
differs between processes. `explore` notices if that affects a run.

A kill loses only what the library had not flushed. A power cut can also lose the latest changes, or part of
an append. After `os.fsync`, `os.fdatasync` or `mmap.flush`, the node's messages and answers wait until the
changes so far are durable. Without a sync they don't wait, so a power cut can undo what the node has
reported.

This disk is kinder than a real one. Changes reach it in order and soon, within the time of one simulated
sync, and syncing one file syncs all of them. So it finds a missing `fsync` before an answer, but not a
missing sync of a directory.

SQLite's syncs, clock, randomness and waits are simulated, and so are the time stamps of files. splitbrain
can't see the syncs of other C code, so a file that such code opens counts as always synced. Links and
permissions don't survive a restart. To find out what has changed, all files are read again, so keep them
small.
"""

from .node import Library

__all__ = ["Library"]
