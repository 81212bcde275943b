"""Isolation levels, the anomalies that each one forbids, and which level implies which.

The definitions by cycles are Adya's (1999, chapters 3 and 4); snapshot isolation without cycles whose
antidependencies are all apart is Cerone and Gotsman's (2016), read atomic Bailis' (2014). A *session* form
forbids the same cycles where the order of each client's own transactions is one of the edges, a *strong* form
where real time is.

    G0             ww edges alone: two transactions overwrote each other's writes
    G1a, G1b       a read of what was aborted, or overwritten by the very transaction that wrote it
    G1c            ww and wr edges: information flowed in a circle
    G-single       exactly one rw edge: a read skew, or a lost update
    G-nonadjacent  several rw edges, none directly behind another
    G2-item        any rw edges: write skew, if the others don't apply

Histories name single objects and no predicates, so repeatable read forbids what serializability does.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

PROCESS, REALTIME = "-process", "-realtime"
"""What the name of a cycle ends with if one of its edges is of this kind."""
DEFAULT = "strict-serializable"
LINEARIZABLE = "linearizable"
"""What strict serializability is called where there are no transactions."""
SEQUENTIAL, CAUSAL, SESSIONS = "sequential", "causal", "session-guarantees"
OF_REGISTERS = (SEQUENTIAL, CAUSAL, SESSIONS)
"""The weaker levels where there are no transactions (`single_operations`)."""
SEQUENTIAL_TRANSACTIONS = "strong-session-serializable"
"""What sequential consistency is called where there are transactions."""
SEQUENTIAL_KEYS, LINEARIZABLE_KEYS, WFR_KEYS = "sequential-keys", "linearizable-keys", "wfr-keys"
ASSUMPTIONS = (SEQUENTIAL_KEYS, LINEARIZABLE_KEYS, WFR_KEYS)
"""What may be assumed of each register by itself, beside a level (`stated_order`)."""
REGISTERS = ("register", "cas-register", "kv")
"""The models that have these levels."""
SETS = ("grow-set", "set-full")
"""The models whose elements count as registers (`set_reads`)."""
BANKS = ("bank", "overdraft-bank")
"""The models whose isolation is told by totals (`bank`)."""


ANOMALIES = {
    "duplicate-elements": "an element was appended once and read twice",
    "garbage-read": "something was read that nobody wrote",
    "incompatible-order": "what was read fits no order of the writes",
    "G1a": "aborted read",
    "dirty-update": "a write based on an aborted one",
    "G1b": "intermediate read",
    "internal": "a transaction contradicts itself",
    "future-read": "a transaction read what it wrote only later",
    "G-monotonic": "non-monotonic view",
    "fractured-read": "fractured read",
    "causality": "causality violation",
    "lost-update": "lost update",
    "G0": "write cycle",
    "G1c": "circular information flow",
    "G-single": "read skew",
    "G-nonadjacent": "a long fork, or its like",
    "G2-item": "write skew",
}
"""The anomalies in words."""


def in_words(anomaly: str) -> str:
    """Return the name of an anomaly with what it means."""
    return f"{anomaly} ({ANOMALIES[anomaly.removesuffix(PROCESS).removesuffix(REALTIME)]})"


class Level(NamedTuple):
    """An isolation level: what it forbids beyond the levels that it implies."""

    forbids: tuple[str, ...]
    implies: tuple[str, ...]


LEVELS = {
    "read-uncommitted": Level(("G0", "duplicate-elements", "garbage-read", "incompatible-order"), ()),
    "read-committed": Level(("G1a", "dirty-update", "G1b", "G1c", "future-read"), ("read-uncommitted",)),
    "strong-session-read-uncommitted": Level(("G0-process",), ("read-uncommitted",)),
    "strong-read-uncommitted": Level(("G0-realtime",), ("strong-session-read-uncommitted",)),
    "strong-session-read-committed": Level(
        ("G1c-process",), ("read-committed", "strong-session-read-uncommitted")
    ),
    "strong-read-committed": Level(
        ("G1c-realtime",), ("strong-session-read-committed", "strong-read-uncommitted")
    ),
    "monotonic-atomic-view": Level(("G-monotonic",), ("read-committed",)),
    "read-atomic": Level(("internal", "fractured-read"), ("monotonic-atomic-view",)),
    "causal": Level(("causality",), ("read-atomic",)),
    "parallel-snapshot-isolation": Level(("G-single", "lost-update"), ("read-atomic",)),
    "snapshot-isolation": Level(("G-nonadjacent",), ("parallel-snapshot-isolation",)),
    "repeatable-read": Level(("G-single", "lost-update", "G-nonadjacent", "G2-item"), ("read-atomic",)),
    "serializable": Level((), ("snapshot-isolation", "repeatable-read")),
    "strong-session-snapshot-isolation": Level(
        ("G0-process", "G1c-process", "G-single-process", "G-nonadjacent-process"),
        ("causal", "snapshot-isolation", "strong-session-read-committed"),
    ),
    "strong-snapshot-isolation": Level(
        ("G0-realtime", "G1c-realtime", "G-single-realtime", "G-nonadjacent-realtime"),
        ("strong-session-snapshot-isolation", "strong-read-committed"),
    ),
    "strong-session-serializable": Level(
        ("G2-item-process",), ("serializable", "strong-session-snapshot-isolation")
    ),
    "strict-serializable": Level(
        ("G2-item-realtime",), ("strong-session-serializable", "strong-snapshot-isolation")
    ),
}
"""The levels by name, each behind those that it implies."""


def implied(level: str) -> frozenset[str]:
    """Return a level and all that hold wherever it does."""
    return frozenset({level}).union(*map(implied, LEVELS[level].implies))


def is_strong(level: str) -> bool:
    """Tell whether a level respects real time."""
    return any(anomaly.endswith(REALTIME) for anomaly in forbidden(level))


def forbidden(level: str) -> frozenset[str]:
    """Return every anomaly that a level forbids."""
    return frozenset(anomaly for each in implied(level) for anomaly in LEVELS[each].forbids)


def ruled_out(anomalies: Iterable[str]) -> list[str]:
    """Return the levels that a history with these anomalies does not have, weaker ones first."""
    found = set(anomalies)
    return [level for level in LEVELS if found & forbidden(level)]
