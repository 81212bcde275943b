"""Checkers for the workloads that promise less than linearizability (`checkers/models/workloads.py`).

Watches are held to the guarantees that etcd calls ordered, unique, reliable and resumable, and their
revisions have to follow real time. A watch that falls silent may just be slow, so that is no violation. But
the verdict is UNKNOWN unless at least one watch gets as far as the last write. In a recorded history:

- A watch with a key follows that key. If the key ends with `/`, it follows all keys under it.
- A watch that starts at 0 must deliver every change made after the server confirmed the watch. One that
  starts at null begins wherever its client connects.
- The verdict is UNKNOWN if several keys share a revision, or if there are events without a watch.

Leases: after a renewal that the server acknowledged, the lease must last for 90 % of its `ttl`, counted from
when the renewal was sent. Once a lease has ended, its key must not come back. A grant that timed out is
held to the same rules as soon as its key has been seen. The verdict is UNKNOWN if a key never expires, if no
renewed key is seen to outlive its first `ttl`, or if every lease was revoked.
"""
