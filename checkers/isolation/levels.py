"""Isolation levels, the anomalies that each one forbids, and which level implies which.

The definitions by cycles are Adya's (1999, chapters 3 and 4). Snapshot isolation as the absence of cycles
without two consecutive rw edges is Cerone and Gotsman's (2016), and read atomic is Bailis' (2014). A
`strong-session` level forbids the same cycles with session order as an additional edge, and a `strong` level
with real time.

    G0             a cycle of ww edges: transactions overwrote each other's writes
    G1a            a read of an aborted transaction's write
    G1b            a read of a value that its own writer overwrote before committing
    G1c            a cycle of ww and wr edges: circular information flow
    G-single       a cycle with exactly one rw edge: read skew, or a lost update
    G-nonadjacent  a cycle with several rw edges, no two of them consecutive
    G2-item        any other cycle with rw edges: write skew

Without predicate reads, repeatable read forbids the same as serializability. Histories with such reads are
checked in `predicates/`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

PROCESS, REALTIME = "-process", "-realtime"
"""The suffixes of anomalies whose cycle has a session edge or a real-time edge."""
DEFAULT = "strict-serializable"
LINEARIZABLE = "linearizable"
"""The name of strict serializability for single operations."""
SEQUENTIAL, CAUSAL, SESSIONS = "sequential", "causal", "session-guarantees"
OF_REGISTERS = (SEQUENTIAL, CAUSAL, SESSIONS)
"""The levels below linearizability for single operations on registers (`single_operations`)."""
SEQUENTIAL_TRANSACTIONS = "strong-session-serializable"
"""The name of sequential consistency for transactions."""
SEQUENTIAL_KEYS, LINEARIZABLE_KEYS, WFR_KEYS = "sequential-keys", "linearizable-keys", "wfr-keys"
ASSUMPTIONS = (SEQUENTIAL_KEYS, LINEARIZABLE_KEYS, WFR_KEYS)
"""Optional assumptions about each register's version order (`stated_order`)."""
REGISTERS = ("register", "cas-register", "kv")
"""The models that have the levels `OF_REGISTERS`."""
SETS = ("grow-set", "set-full")
"""The models whose elements count as registers (`set_reads`)."""
BANKS = ("bank", "overdraft-bank")
"""The models whose isolation is decided by totals (`bank`)."""


ANOMALIES = {
    "duplicate-elements": "an element was appended once and read twice",
    "garbage-read": "a value was read that was never written",
    "incompatible-order": "the reads fit no single order of writes",
    "G1a": "aborted read",
    "dirty-update": "a write based on an aborted write",
    "G1b": "intermediate read",
    "internal": "a transaction contradicts itself",
    "future-read": "a transaction read its own later write",
    "G-monotonic": "non-monotonic view",
    "fractured-read": "fractured read",
    "causality": "causality violation",
    "lost-update": "lost update",
    "G0": "write cycle",
    "G1c": "circular information flow",
    "G-single": "read skew",
    "G-nonadjacent": "a long fork or similar cycle",
    "G2-item": "write skew",
}
"""A short description of each anomaly."""


def in_words(anomaly: str) -> str:
    """Return the name of an anomaly with what it means."""
    meaning = ANOMALIES.get(anomaly.removesuffix(PROCESS).removesuffix(REALTIME))
    return anomaly if meaning is None else f"{anomaly} ({meaning})"


class Level(NamedTuple):
    """An isolation level. It forbids these anomalies, and all that the levels which it implies forbid."""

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
"""The levels by name. Each comes after those that it implies."""


def implied(level: str) -> frozenset[str]:
    """Return a level and all levels that it implies."""
    return frozenset({level}).union(*map(implied, LEVELS[level].implies))


def is_strong(level: str) -> bool:
    """Return whether a level respects real time."""
    return any(anomaly.endswith(REALTIME) for anomaly in forbidden(level))


def forbidden(level: str) -> frozenset[str]:
    """Return every anomaly that a level forbids."""
    return frozenset(anomaly for each in implied(level) for anomaly in LEVELS[each].forbids)


def ruled_out(anomalies: Iterable[str]) -> list[str]:
    """Return the levels that a history with these anomalies does not have, weaker ones first."""
    found = set(anomalies)
    return [level for level in LEVELS if found & forbidden(level)]
