"""What a failure looks like once names and values are forgotten: failures that look alike are one finding.

A bug shows in many runs, each with other keys, values, processes and nodes. What stays is its shape:

    a witness of a history    why one call comes before another, where that runs in a circle; whether a value
                              is there twice that was written once
    notes that contradict     the kinds of the notes, in the order in which the violation cites them
    a crash                   the error, and the functions of the system's own code that it came through

A run may break several promises by one mistake: a lost vote elects two leaders, who lose a write, which a
client misses. It belongs to one finding, that of the violation which is nearest to the cause.

That makes the ID of a *symptom*. The ID of a simulated failure goes on with the kinds of faults that it needs
(`explore/needs.py`): `raft-lc-3f9a2c-crash` is a *variant* of `raft-lc-3f9a2c`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from hashlib import sha256
from itertools import groupby, islice
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

FRAME = re.compile(r'File "(?P<file>[^"]+)", line \d+, in (?P<function>\S+)')
NOT_OWN = re.compile(r"/lib/python3[^/]*/|/splitbrain/(?!systems/\w+/)|/systems/runtime/|^<frozen ")
"""Files that a crash of anybody's system comes through."""
REPEATED = "repeated"
FIRST = ("BALLOT", "ES", "LM", "LC")
"""Broken promises of nodes that lead to others, the earliest first."""
FRAMES = 3
"""Innermost functions that tell one crash from another; callers further out differ by chance."""
FAMILIES = {
    "crash": ("kill", "power-cut", "blackout", "lost-sync", "bit-rot", "wiped-disk"),
    "network": ("partition", "slow", "lossy", "duplicate", "reorder"),
    "pause": ("pause",),
    "clock": ("clock-skew", "clock-jump"),
    "other": (),
}
"""The kinds of faults that IDs tell apart, in the order in which they name them."""
NO_FAULT = "none"
VARIANT = re.compile(rf"(.+-[0-9a-f]{{6}})-((?:-?(?:{'|'.join([*FAMILIES, NO_FAULT])}))+)")


@dataclass(frozen=True)
class Fingerprint:
    """The finding to which a failure belongs."""

    id: str
    """Short and stable, such as `raft-lc-3f9a2c`."""
    kind: str
    shape: str
    """The shape in words; equal shapes of one kind and system are one finding."""
    sentence: str
    """What was seen in this failure."""


NOTHING = Fingerprint("", "", "", "")
"""Of a run that found nothing."""


def fingerprint(system: str, violations: Sequence[Mapping[str, Any]]) -> Fingerprint:
    """Return the finding to which a failed run belongs, from its violations as `verdict.json` has them."""
    violation = nearest(violations)
    kind, shape = violation["kind"], shape_of(violation)
    digest = sha256(f"{system}\n{kind}\n{shape}".encode()).hexdigest()[:6]
    name = re.sub(r"[^a-z0-9]+", "-", f"{system}-{kind}".lower()).strip("-")
    return Fingerprint(f"{name}-{digest}", kind, shape, str(violation.get("summary", "")))


def with_needs(symptom: str, needs: str) -> str:
    """Return the ID of a symptom's variant, or that of the symptom if it is not known what it needs."""
    return f"{symptom}-{needs}" if symptom and needs else symptom


def parts_of(finding: str) -> tuple[str, str]:
    """Return the symptom and the needs in an ID."""
    found = VARIANT.fullmatch(finding)
    return (found[1], found[2]) if found else (finding, "")


def symptom_of(finding: str) -> str:
    """Return an ID without the faults that it needs."""
    return parts_of(finding)[0]


def nearest(violations: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    """Return the violation of a run that decides its finding."""
    return min(violations, key=_distance)


def _distance(violation: Mapping[str, Any]) -> tuple[int, int]:
    """Return how far a violation is from its cause: a crash, what nodes did, what clients saw, silence."""
    kind = violation["kind"]
    first = FIRST.index(kind) if kind in FIRST else len(FIRST)
    if kind == "CRASH":
        return 0, first
    if kind == "LIVE":
        return 3, first
    return 1 if violation.get("evidence", {}).get("notes") else 2, first


def shape_of(violation: Mapping[str, Any]) -> str:
    """Return what is left of a violation without names and values."""
    evidence = violation.get("evidence", {})
    if violation["kind"] == "CRASH":
        return _crash(evidence)
    if notes := evidence.get("notes"):
        # Two of a kind contradict each other; how many more there are is chance.
        return " ".join(
            kind for _, same in groupby(each["kind"] for each in notes) for kind in islice(same, 2)
        )
    if anomaly := evidence.get("anomaly"):
        return str(anomaly)
    if cycle := evidence.get("circle"):
        return " ".join(sorted({each["why"] for each in cycle}))
    return REPEATED if _repeats(evidence) else ""


def _repeats(evidence: Mapping[str, Any]) -> bool:
    """Tell whether what no order explains holds a value twice that was written once."""
    operations = evidence.get("operations", ())
    stuck = evidence.get("stuck")
    found = next((each.get("result") for each in operations if each["position"] == stuck), None)
    if isinstance(found, str):
        written = {value for each in operations if isinstance(value := each.get("value"), str) and value}
        # The longest first: "v1" is no part of "v10".
        found = re.findall("|".join(map(re.escape, sorted(written, key=len, reverse=True))) or "$^", found)
    return isinstance(found, list) and len(found) > len({repr(each) for each in found})


def _crash(evidence: Mapping[str, Any]) -> str:
    """Return the error's type, and where it came from."""
    status = str(evidence.get("status", ""))
    error = re.match(r"raised (\w+)", status)
    frames = [
        f"{found['file'].rpartition('/')[2]}:{found['function']}"
        for found in FRAME.finditer(str(evidence.get("log", "")))
        if not NOT_OWN.search(found["file"])
    ]
    return " < ".join([error[1] if error else status, *frames[: -FRAMES - 1 : -1]])
