"""Fingerprints of failures: the evidence of a violation without its names and values.

Failures with the same fingerprint are one finding. What a fingerprint keeps depends on the violation:

    in a history    the kinds of edges in its cycle, or that a value written once appears twice
    in notes        the kinds of the notes, in the order in which the violation cites them
    a crash         the exception, and the innermost functions of the system's own code

That is the *symptom*, and its ID is all that a simulated failure has. Real servers have many more ways to
fail, so their violations carry a *signature* (`judging/signatures.py`), which extends the ID:

    minio-lin-3f9a2c                    the symptom
    minio-lin-3f9a2c-81be               the operations of the witness, or the cause of a crash
    minio-lin-3f9a2c-81be-under-kill    once shrunk, the faults that it needs
    minio-lin-3f9a2c-07d4-no-faults     it showed before any fault

A mark on a shorter ID holds for the longer ones, unless they have their own.

One bug may violate several properties in a run: a lost vote elects two leaders, which lose a write, which a
client misses. A simulated run belongs to the finding of the violation that is nearest to the cause. Of a real
server nobody knows which violation follows from which, so each distinct one is a finding.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from hashlib import sha256
from itertools import groupby, islice
from typing import TYPE_CHECKING, Any

from ..compat.findings import current_id

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

FRAME = re.compile(r'File "(?P<file>[^"]+)", line \d+, in (?P<function>\S+)')
NOT_OWN = re.compile(r"/lib/python3[^/]*/|/splitbrain/(?!systems/\w+/)|/systems/runtime/|^<frozen ")
"""Files in a traceback that are not the system's own."""
SIGNATURE, UNDER = "signature", "-under-"
_EXTENDED = re.compile(rf"(.+-[0-9a-f]{{6}})(-[0-9a-f]{{4}})(?:-no-faults|{UNDER}.+)?")
REPEATED = "repeated"
FIRST = ("BALLOT", "ES", "LM", "LC")
"""Kinds of violation that cause others, the earliest first."""
CRASH_FRAMES = 3
"""Number of innermost functions that identify a crash. Callers further out differ by chance."""


@dataclass(frozen=True)
class Fingerprint:
    """The finding to which a failure belongs."""

    id: str
    """Short and stable, such as `raft-lc-3f9a2c`."""
    kind: str
    shape: str
    """The shape in words; equal shapes of one kind and system are one finding."""
    sentence: str
    """The summary of this failure's violation."""


NOTHING = Fingerprint("", "", "", "")
"""The fingerprint of a run without a violation."""


def fingerprint(system: str, violations: Sequence[Mapping[str, Any]]) -> Fingerprint:
    """Return the finding to which a failed run belongs, from its violations as `verdict.json` has them."""
    violation = nearest(violations)
    kind, shape = violation["kind"], shape_of(violation)
    digest = sha256(f"{system}\n{kind}\n{shape}".encode()).hexdigest()[:6]
    name = re.sub(r"[^a-z0-9]+", "-", f"{system}-{kind}".lower()).strip("-")
    name, sentence = f"{name}-{digest}", str(violation.get("summary", ""))
    if not (signature := violation.get("evidence", {}).get(SIGNATURE)):
        return Fingerprint(name, kind, shape, sentence)
    needs = signature.get("needs")
    name += "-" + sha256(f"{signature['shape']}\n{needs == []}".encode()).hexdigest()[:4]
    if needs is not None:
        faults = re.sub(r"[^a-z0-9+]+", "-", "+".join(needs).lower())
        name += f"{UNDER}{faults}" if needs else "-no-faults"
    return Fingerprint(current_id(name), kind, grouped_shape(violation), sentence)


def grouped_shape(violation: Mapping[str, Any]) -> str:
    """Return the shape by which a violation with a signature is grouped.

    Whether a stale read finds nothing is chance. A read of a value that nobody wrote is another bug, and its
    witness is that read alone.
    """
    evidence = violation["evidence"]
    shape: str = evidence[SIGNATURE]["shape"]
    if violation["kind"] != "LIN" or shape not in ("read", "get", "read nothing", "get nothing"):
        return shape
    if shape.endswith(" nothing"):
        return shape.removesuffix(" nothing")
    is_alone = len(evidence.get("operations", ())) == 1 and evidence.get("start") is None
    return f"{shape} unwritten" if is_alone else shape


def fingerprints(system: str, violations: Sequence[Mapping[str, Any]]) -> list[Fingerprint]:
    """Return a finding for each distinct violation of a run, that of `fingerprint` first."""
    distinct: dict[tuple[str, str], Fingerprint] = {}
    has_crashed = any(violation["kind"] == "CRASH" for violation in violations)
    for violation in _leading_first(violations):
        kind, signature = violation["kind"], violation.get("evidence", {}).get(SIGNATURE)
        if distinct and (not signature or (has_crashed and kind in ("LIVE", "UNREADABLE"))):
            continue
        finding = fingerprint(system, [violation])
        # Witnesses that blame the same kind of operation are most likely of one bug, whatever else they have.
        distinction = finding.shape if kind == "CRASH" else blamed_in(finding.shape)
        distinct.setdefault((kind, distinction), finding)
    return list(distinct.values())


def blamed_in(shape: str) -> str:
    """Return what the operation did that a witness of this shape blames: `get nothing`, or `read`."""
    words = shape.split()
    if words[1:2] in (["nothing"], ["unwritten"], ["applied"], ["refused"]):
        return " ".join(words[:2])
    return " ".join(words[:1])


def broader_ids(finding: str) -> list[str]:
    """Return the shorter IDs that a finding's extends, the nearest first."""
    found = _EXTENDED.fullmatch(finding)
    if found is None:
        return []
    return [found[1] + found[2], found[1]] if UNDER in finding[found.end(2) :] else [found[1]]


def nearest(violations: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    """Return the violation of a run that decides its finding."""
    return _leading_first(violations)[0]


def _leading_first(violations: Sequence[Mapping[str, Any]]) -> Sequence[Mapping[str, Any]]:
    if any("seen" in violation.get("evidence", {}).get(SIGNATURE, ()) for violation in violations):
        return violations  # they are in the order of time
    return sorted(violations, key=_distance)


def _distance(violation: Mapping[str, Any]) -> tuple[int, int]:
    """Rank a violation by distance from its cause: crashes, then notes, histories, and liveness."""
    kind = violation["kind"]
    first = FIRST.index(kind) if kind in FIRST else len(FIRST)
    if kind == "CRASH":
        return 0, first
    if kind in ("LIVE", "UNREADABLE"):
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
    """Return whether the non-linearizable result contains a value twice that was written once."""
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
    return " < ".join([error[1] if error else status, *frames[: -CRASH_FRAMES - 1 : -1]])
