"""Describes KV to the harness: its node, its workloads, and what it claims.

`settings` are the node's defaults, and `variations` other values that a search tries. The system must survive
the faults in `tolerates`, and serve again within `recovery` seconds. `progress` and `milestones` name the
node's notes that show work, and the events that tests should reach. `systems/system.py` explains each field.
"""

from ..system import NotePattern, System
from ..topology import Role
from .bugs import BUGS
from .node import KvNode


class KvSystem(System):
    """A single durable key-value node."""

    name = "kv"
    summary = "one durable key-value node: write-ahead log, sync before the answer"
    roles = {"server": Role(KvNode, fixed=True)}
    workloads = ("kv", "register")
    takes = "all"
    settings = {"compact_after": 1000}
    bounded_log = True
    recovery = 2.0
    progress = (NotePattern("applied"),)
    milestones = {
        "write": NotePattern("applied"),
        "torn record": NotePattern("started", {"torn": True}),
    }
    variations = {"attempt_timeout": (0.05, 0.1, 1.5), "compact_after": (5, 40)}
    tolerates = ("kill", "pause", "power-cut", "slow-disk")
    bugs = tuple(BUGS)
