"""Checks a system's claim that its logs stay bounded, by the lengths and bytes that its nodes note.

A node notes the `length` of its log with the `threshold` at which it should compact it. A length beyond
`limit_for(threshold)` is a violation, unless the log is still small beside the state that a snapshot would
have to write. The limit is three times the threshold plus 100 entries, and a log is small if it has at most
three times the bytes of the state. If the system's settings or notes lack these numbers, the check is
undecided.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.protocols.notes import cited_notes
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.systems.log_length import MAX_BYTES_FOR_EACH_OF_THE_STATE, NOTE, SETTINGS, limit_for

from ..verdict import Cause
from .inherited import inherited_from

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.systems.properties import NodeNote, Run
    from splitbrain.systems.system import System

CHECK, KIND = "bounded-log", "GROWTH"
FIELDS = ("length", "threshold")
"""The fields that a note of a log's length must have. A note without them only happens to share its name."""


def check_log_growth(system: type[System], run: Run) -> list[CheckResult]:
    """Check that no node's log outgrew its limit, if the system claims `bounded_log`.

    The list is empty if all logs stayed so short that no node noted their length.
    """
    if not system.bounded_log:
        return []
    if not any(type(member.settings.get(name)) is int for member in run.members for name in SETTINGS):
        reason = (
            f"{system.name} claims a bounded log, so it needs a whole number as its setting {SETTINGS[0]}."
        )
        return [CheckResult(CHECK, "unknown", "notes", reason, cause=Cause.SET_UP)]
    named = list(run.known(NOTE))
    notes = list(filter(_tells_a_length, named))
    # A class that only inherits the claim may have had a note of this name before there was such a claim.
    if named and not notes and "bounded_log" in vars(system):
        reason = (
            f"{system.name} claims a bounded log, but no note {NOTE} has whole numbers as its `length` and "
            f"`threshold`. Add them to the note of {named[0].node}, or give it another name."
        )
        return [CheckResult(CHECK, "unknown", "notes", reason, cause=Cause.SET_UP)]
    is_off = has_kept_too_long_a_log(system, notes)
    if inherited_from(system, "bounded_log"):
        notes = [note for note in notes if not note.fields.get("kept")]
    too_long = list(filter(_is_too_long, notes))
    if not too_long:
        passed = CheckResult(CHECK, True, "notes", "No log was seen to outgrow its limit.")
        return [passed] if notes and not is_off else []
    worst = max(too_long, key=_excess)
    length, threshold = worst.fields["length"], worst.fields["threshold"]
    summary = (
        f"The log of {worst.node} grew to {length:,} entries. It is due for compaction after {threshold:,}, "
        f"and may have at most {limit_for(threshold):,}."
    )
    if sizes := _sizes(worst):
        summary += " It had {:,} bytes, beside a state of {:,}.".format(*sizes)
    evidence = {"notes": cited_notes([(worst, "its log is this long")]), "time": worst.time}
    return [CheckResult(CHECK, False, "notes", summary, [Violation(KIND, summary, evidence)])]


def has_kept_too_long_a_log(system: type[System], notes: Iterable[NodeNote]) -> bool:
    """Return whether a log outgrew its limit, but is excused since the system only inherits the claim."""
    if not (system.bounded_log and inherited_from(system, "bounded_log")):
        return False
    kept = (note for note in notes if note.kind == NOTE and note.fields.get("kept"))
    return any(_tells_a_length(note) and _is_too_long(note) for note in kept)


def _tells_a_length(note: NodeNote) -> bool:
    return all(type(note.fields.get(name)) is int for name in FIELDS)


def _is_too_long(note: NodeNote) -> bool:
    return _excess(note) > 0 and not _is_small_beside_its_state(note)


def _excess(note: NodeNote) -> int:
    return int(note.fields["length"] - limit_for(note.fields["threshold"]))


def _sizes(note: NodeNote) -> tuple[int, int] | None:
    """Return the sizes in bytes of a node's log and of its state, or None if the note lacks either."""
    log_bytes = note.fields.get("bytes")
    state_bytes = note.fields.get("state_bytes")
    return (log_bytes, state_bytes) if type(log_bytes) is int and type(state_bytes) is int else None


def _is_small_beside_its_state(note: NodeNote) -> bool:
    sizes = _sizes(note)
    if sizes is None:
        return False
    log_bytes, state_bytes = sizes
    return log_bytes <= MAX_BYTES_FOR_EACH_OF_THE_STATE * state_bytes
