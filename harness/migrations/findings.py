"""Migrates the finding IDs of earlier releases, which told apart what is one finding today.

    01f1afb   the kinds of faults: `raft-es-3f9a2c-crash` and `raft-es-3f9a2c-network` become `raft-es-3f9a2c`
    0.7.0     whether a real server's stale read found nothing
    0.8.0     the kinds of edges in a witness of LIN, whether a read or a cas missed a write, and the exit
              status of a crash with a known cause; whether transactions or single operations showed a
              symptom; which notes prove a lost entry or differing logs
    0.10.0    the anomalies of LIN; whether an outage was of reads, of writes or of all operations

An ID has only digests, so the old shapes are recognised by trying each of them.
"""

from __future__ import annotations

import re
import signal
from functools import cache
from itertools import combinations, islice, product

from ..support.finding_ids import signature_digest, slug, symptom_digest

_WITH_FAULTS = re.compile(r"(.+-[0-9a-f]{6})(?:-(?:crash|network|pause|clock|other|none))+")
_PARTS = re.compile(
    r"(.+)-(lin|crash|lc|lm|unreadable|unwritable)-([0-9a-f]{6})"
    r"(?:-([0-9a-f]{4})(-no-faults|-under-.+)?)?(-with(?:out)?-.+)?"
)
_EDGES = ("overwrites", "reads", "real-time", "value")
_MISSED_WRITE = {
    signature_digest(shape, without_faults=calm): signature_digest("read", without_faults=calm)
    for shape in ("read nothing", "get", "get nothing", "cas applied", "cas refused")
    for calm in (True, False)
}
_WITHOUT_A_CAUSE = {
    signature_digest(shape, without_faults=False)
    for shape in ("exit status _", "signal _", *(f"signal _ ({number.name})" for number in signal.Signals))
}
MAX_SPELLINGS = 243
SHAPES_OF_LOGS = {"LC": "committed elected", "LM": "appended appended"}
"""Which notes show a damaged log is chance, so all witnesses get the shape that was the commonest."""
_ANOMALIES = (
    *("G0", "G1a", "G1b", "G1c", "G-single", "G-nonadjacent", "G2-item", "G2", "G-monotonic"),
    *("garbage-read", "incompatible-order", "dirty-update", "internal", "future-read", "fractured-read"),
    *("causality", "lost-update", "no-order"),
)
SHAPES_OF_ANOMALIES = {
    "duplicate-elements": "repeated",
    **{anomaly + order: "" for anomaly in _ANOMALIES for order in ("", "-process", "-realtime")},
}
"""The shape of each anomaly of LIN. Which one shows depends on the workload, which a search draws."""


def current_id(finding: str) -> str:
    """Return the ID that a finding has today."""
    if found := _WITH_FAULTS.fullmatch(finding):
        finding = found[1]
    if not (found := _PARTS.fullmatch(finding)):
        return finding
    system, kind, symptom, signature, faults, outside_a_mark = found.groups("")
    if kind == "lin":
        symptom = _cycles(system).get(symptom, symptom)
        signature = _MISSED_WRITE.get(signature, signature)
    elif kind in ("unreadable", "unwritable"):
        if symptom not in (outages := _outages(system)):
            return finding
        kind = "live"
        symptom = outages[symptom]
    elif shape := SHAPES_OF_LOGS.get(kind.upper()):
        symptom = symptom_digest(system, kind.upper(), shape)
    elif signature and signature not in _WITHOUT_A_CAUSE:
        symptom = symptom_digest(system, "CRASH", "")
    return "-".join(filter(None, (system, kind, symptom, signature))) + faults + outside_a_mark


def as_stale_read(finding: str) -> str:
    """Return the ID that the read of a value which nobody wrote had up to 0.8.0. Others stay as they are."""
    for calm in (True, False):
        new, old = (signature_digest(shape, without_faults=calm) for shape in ("read unwritten", "read"))
        finding = re.sub(rf"(-lin-[0-9a-f]{{6}})-{new}\b", rf"\1-{old}", finding)
    return finding


def keeps_its_edges(system: str) -> bool:
    """Return whether a system's IDs of LIN stay as they were, because its name can't be told from them."""
    return system not in _spellings(slug(system))


def _spellings(name: str) -> list[str]:
    """Return the likely names of the system whose IDs begin with this one."""
    letters = ("-_." if letter == "-" else letter for letter in name)
    return [*map("".join, islice(product(*letters), MAX_SPELLINGS)), name.title(), name.upper()]


@cache
def _cycles(name: str) -> dict[str, str]:
    """Return today's digest for that of each set of edges, and of each anomaly that has another shape now."""
    sizes = range(1, len(_EDGES) + 1)
    shapes = {" ".join(edges): "" for size in sizes for edges in combinations(_EDGES, size)}
    return {
        symptom_digest(system, "LIN", old): symptom_digest(system, "LIN", new)
        for system in _spellings(name)
        for old, new in (shapes | SHAPES_OF_ANOMALIES).items()
    }


@cache
def _outages(name: str) -> dict[str, str]:
    """Return the digest of LIVE for that of each other kind of outage."""
    return {
        symptom_digest(system, kind, ""): symptom_digest(system, "LIVE", "")
        for system in _spellings(name)
        for kind in ("UNREADABLE", "UNWRITABLE")
    }
