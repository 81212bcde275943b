"""A store with a primary and a backup (Alsberg & Day 1976; Lamport, Malkhi & Zhou 2009).

A separate node, the view service, decides which two servers have these roles. Each such decision is a
view.

    splitbrain run primary-backup --bug ignore-successor

1. The primary answers once its backup has the operation on disk. Reads take the same path, so a primary that
   has been replaced can't serve them.
2. When a pair stops working, the view service names a new one.
3. The new primary copies its data to its backup. When the view service has recorded that the copy is
   complete, the view is called *active*, and the primary begins to serve.

Only the two servers of the newest active view may become primary, since only they have every acknowledged
write.

Runs are checked for linearizability. The store has to answer while the view service is up and at most one
server is missing.
"""

from .system import PrimaryBackup

__all__ = ["PrimaryBackup"]
