"""MapReduce (Dean & Ghemawat 2004): workers count words, sort lines and join tables, and may fail.

    splitbrain run map-reduce --bug lost-map-output

1. The coordinator hands out map tasks, then reduce tasks, for at most sixteen jobs at a time.
2. If a worker stops answering, others get its tasks. They also redo its completed map tasks, whose output was
   on its disk.
3. A slow task is also given to a second worker. Both store their output under the same name, so it counts
   only once.

The coordinator logs nothing. If it fails, clients resubmit their jobs.

Each job's output must equal that of a sequential program. The system has to answer while the coordinator and
one worker are up.
"""

from .system import MapReduce

__all__ = ["MapReduce"]
