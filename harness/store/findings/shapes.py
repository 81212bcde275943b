"""The shape of a violation: a few words that are left of its evidence without names and values.

`shape_of` keeps this much:

    in a history    whether a value written once appears twice. Which anomaly refutes LIN depends on the
                    workload, so only a weaker level of isolation keeps that
    in notes        the kinds of the notes, in the order in which the violation cites them. Of a lost entry or
                    diverging logs (LC, LM) it keeps nothing, since it is chance which note shows them
    a crash         the exception, and the innermost functions of the system's own code
    an invariant    the name of the invariant that was broken
    a line in a log the pattern that forbids it
    an outage       nothing, not even whether the reads, the writes or all operations stopped

The violation of a real server also has a signature with a finer shape, which `judging/signatures.py` has
stored with the run. For a wrong answer that shape begins with the operation that the witness blames and its
outcome, as in `get nothing`. Two functions make it coarser again:

    grouped_shape   across runs: all the ways of missing a write are `read`
    blamed_in       within one run: only the blamed operation counts

A finding's ID has digests of `shape_of` and `grouped_shape` (`fingerprint.py`). Users store those IDs, so a
change to either needs a translation in `migrations/findings.py`.
"""

from __future__ import annotations

import re
from itertools import groupby, islice
from typing import TYPE_CHECKING, Any

from ...migrations.findings import SHAPES_OF_ANOMALIES, SHAPES_OF_LOGS, keeps_its_edges
from .titles import has_repeated_value, is_alone

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from splitbrain.checkers.result import Violation

WRONG_ORDER, UNWRITTEN_VALUE = "wrong-order", "unwritten-value"
SIGNATURE = "signature"
REPEATED = "repeated"
MISSED_A_WRITE = ("read", "get", "read nothing", "get nothing", "cas applied", "cas refused")
"""The forms of a real server's wrong answer that are grouped as one finding, a missed write.

Which operation meets a lost write, and what it finds, is chance.

One power cut leaves a young key empty and an older key with an old value. So two bugs that differ only in
that share a finding, until shrinking shows that they need different faults.
"""
FRAME = re.compile(r'File "(?P<file>[^"]+)", line \d+, in (?P<function>\S+)')
NOT_OWN = re.compile(r"/lib/python3[^/]*/|/splitbrain/(?!systems/\w+/)|/systems/runtime/|^<frozen ")
"""Files in a traceback that are not the system's own."""
CRASH_FRAMES = 3
"""Number of innermost functions that identify a crash. Callers further out differ by chance."""


def shape_of(violation: Violation, system: str = "") -> str:
    """Return a violation's shape: its evidence without names and values, by which failures are grouped."""
    evidence = violation.evidence
    if violation.kind == "CRASH":
        return _shape_of_crash(evidence)
    if name := evidence.get("word") or evidence.get("pattern"):
        return str(name)
    if shape := SHAPES_OF_LOGS.get(violation.kind):
        return shape
    if notes := evidence.get("notes"):
        return _shape_of_notes(notes)
    # Which cycle proves a LIN is chance. It counts only for a system whose older IDs can't be translated.
    keeps_cycle = violation.kind != "LIN" or keeps_its_edges(system)
    return _shape_in_history(evidence, keeps_cycle=keeps_cycle)


def _shape_in_history(evidence: Mapping[str, Any], *, keeps_cycle: bool) -> str:
    """Return the text by which a violation in a client history is grouped with similar ones.

    That is the name of its anomaly, or else the reasons for the edges of its cycle (only if `keeps_cycle`),
    or else `REPEATED` if a value that was written once appears twice. Otherwise it is "".
    """
    if anomaly := str(evidence.get("anomaly") or ""):
        return anomaly if keeps_cycle else SHAPES_OF_ANOMALIES.get(anomaly, anomaly)
    # In the cycle, each operation must precede the next for the reason `why`.
    if cycle := evidence.get("circle"):
        return " ".join(sorted({edge["why"] for edge in cycle})) if keeps_cycle else ""
    return REPEATED if has_repeated_value(evidence) else ""


def _shape_of_notes(notes: Iterable[Mapping[str, Any]]) -> str:
    """Return the kinds of the notes in order, with at most two of a kind in a row."""
    kinds: list[str] = []
    for _, same_in_a_row in groupby(note["kind"] for note in notes):
        # Two of a kind contradict each other; how many more there are is chance.
        kinds += islice(same_in_a_row, 2)
    return " ".join(kinds)


def _shape_of_crash(evidence: Mapping[str, Any]) -> str:
    """Return the error's type and the innermost frames, as in `KeyError < log.py:get < node.py:step`."""
    status = str(evidence.get("status", ""))
    error = re.match(r"raised (\w+)", status)
    frames = [
        f"{found['file'].rpartition('/')[2]}:{found['function']}"
        for found in FRAME.finditer(str(evidence.get("log", "")))
        if not NOT_OWN.search(found["file"])
    ]
    innermost_first = reversed(frames[-CRASH_FRAMES:])
    return " < ".join([error[1] if error else status, *innermost_first])


def grouped_shape(violation: Violation) -> str:
    """Return the short description, such as "read", by which a real server's violation is grouped.

    All the ways in which a read or a cas can miss a write become "read". An operation that saw a value which
    nobody wrote points to a different bug, and becomes "read unwritten".
    """
    evidence = violation.evidence
    shape: str = evidence[SIGNATURE]["shape"]
    if violation.kind != "LIN" or shape not in MISSED_A_WRITE:
        return shape
    return "read unwritten" if is_alone(evidence) and shape in ("read", "get", "cas applied") else "read"


def blamed_in(shape: str) -> str:
    """Return the first part of `shape`, which names the operation that went wrong and perhaps its outcome.

    `shape` is the short description of a real server's violation. Examples of results are "read" and
    "get nothing".
    """
    words = shape.split()
    names_an_outcome = len(words) > 1 and words[1] in ("nothing", "unwritten", "applied", "refused")
    return " ".join(words[:2] if names_an_outcome else words[:1])
