"""Checks a system's claim that its members catch up, by the positions that its nodes note.

Clients can't see a member that stays behind while a majority serves, but the system then survives one failure
less than it claims. A note is an event that a node records for the checkers. `System.catches_up` (`fields`
below) maps a kind of note to the field that shows a node's position, such as its last slot.

The check has three steps. `_calm_spans` finds the times without any disturbance. `_standstills` finds those
in which a node made no progress. `_as_stall` keeps a standstill if a peer was ahead, since an idle cluster
stands still too.

A member stalls if a peer has noted a higher position, and the member then makes no progress for the whole
liveness timeout, although no fault is on and all members run and reach each other. That timeout is a multiple
of the time in which the system claims to recover. Progress is any note of a position, or more bytes of a
snapshot than have arrived of any since the member's last position and the last fault. So no speed is assumed:
a large snapshot may take long, but a transfer that starts over again and again is a stall.

On real processes a busy machine could stop a member for that long. There a stall is a violation only if a
peer went on all the time and the member itself is known to have run meanwhile, or shares the peer's machine.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.protocols.notes import cited_notes
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.checkers.values import listed
from splitbrain.systems import catching_up
from splitbrain.systems.properties import of_kind

from ..verdict import Cause
from .rules.objections import seconds
from .rules.thresholds import real_liveness_timeout, simulated_liveness_timeout

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote, Run
    from splitbrain.systems.system import System

    from ..faults.occurrence import FaultRecord

CHECK, KIND = "members-catch-up", "LAG"
STEADY_PARTS = 5
"""A peer counts as having worked throughout a stall if it noted a position in each of this many parts."""
FAULTS_NAMED = 2


class Standstill(NamedTuple):
    """A span without faults in which a node's position, such as its last slot, did not advance.

    `reached` is the note in which the node reported its highest position, if there is one.
    """

    node: str
    start: int
    end: int
    position: int
    reached: NodeNote | None


class Stall(NamedTuple):
    """A period in which a node's position, such as its log index, stood still while a peer was ahead.

    The stall counts from `start` on. `ahead` is the note in which the peer reported the highest position that
    it reached before the stall's end.
    """

    standstill: Standstill
    start: int
    ahead: NodeNote


def check_catching_up(
    system: type[System], run: Run, absent: Collection[str], *, certain: bool
) -> list[CheckResult]:
    """Check that no member stayed behind its peers, if the system claims `catches_up`.

    The list is empty unless the run was undisturbed for long enough to test that. `absent` nodes are not
    judged. `certain` says that the run was simulated, so no machine can be to blame.
    """
    fields = system.catches_up
    liveness_timeout = (
        simulated_liveness_timeout(system.recovery) if certain else real_liveness_timeout(system.recovery)
    )
    if not fields or run.ended < liveness_timeout:
        return []
    calm = [(start, end) for start, end in _calm_spans(run) if end - start >= liveness_timeout]
    if not calm:
        return []
    present = [node for node in run.notes if node not in absent]
    standstills = [
        standstill
        for node in present
        for standstill in _standstills(run, node, fields, calm, liveness_timeout)
    ]
    stalls = [
        stall for standstill in standstills if (stall := _as_stall(run, standstill, fields, liveness_timeout))
    ]
    if not stalls:
        return [CheckResult(CHECK, True, "notes", "No member was seen to stay behind its peers.")]
    proven = next((stall for stall in stalls if certain or _rules_out_busy_machine(run, stall, fields)), None)
    if proven is None:
        reason = f"{_describe(stalls[0], fields)} A busy machine may be to blame; a simulated run could tell."
        return [CheckResult(CHECK, "unknown", "notes", reason, cause=Cause.DID_NOT_SERVE)]
    summary = f"{_describe(proven, fields)}{_faults_before(run, proven)}"
    reached = proven.standstill.reached
    cited = [(proven.ahead, f"its peer reaches position {position_in(proven.ahead, fields):,}")]
    if reached:
        cited.append((reached, f"it stops at position {proven.standstill.position:,}"))
    evidence = {
        "notes": cited_notes(cited),
        "nodes": [proven.standstill.node],
        "from": proven.start,
        "time": proven.start + liveness_timeout,
    }
    return [CheckResult(CHECK, False, "notes", summary, [Violation(KIND, summary, evidence)])]


def absent_members(faults: Sequence[FaultRecord]) -> set[str]:
    """Return the nodes that a fault may have left stopped, or outside the cluster."""
    unfinished = (fault for fault in faults if fault.error or fault.has_ended is False)
    return {node for fault in unfinished for node in fault.nodes}


def _calm_spans(run: Run) -> Iterator[tuple[int, int]]:
    """Yield the spans without a fault, in which all members ran and reached each other."""
    if run.exits:
        return  # a member that has exited is behind for a reason that another check reports
    start = 0
    for began, ended in sorted(_disturbed_spans(run)):
        if began > start:
            yield start, began
        start = max(start, ended)
    yield start, run.ended


def _disturbed_spans(run: Run) -> Iterator[tuple[int, int]]:
    """Yield the spans in which a fault was on, a node was silent or a link was impaired. They may overlap."""
    for fault in run.faults:
        yield fault.began, run.ended if fault.ended is None else fault.ended
    # Each entry of `disturbances` is the state of the cluster until the next one.
    for state, following in pairwise([*run.disturbances, None]):
        if state is not None and (state.silent or state.impaired):
            yield state.time, run.ended if following is None else following.time


def position_in(note: NodeNote, fields: Mapping[str, str]) -> int:
    """Return the position that a node reports in a note, such as its last log index, or 0 if there is none.

    `fields` maps each kind of note to the name of the field that holds the position. A name may be a dotted
    path.
    """
    value: object = note.fields
    for name in fields[note.kind].split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return value if type(value) is int else 0


def _standstills(
    run: Run, node: str, fields: Mapping[str, str], calm: Sequence[tuple[int, int]], liveness_timeout: int
) -> Iterator[Standstill]:
    """Yield the spans of at least `liveness_timeout` in which a node reported no progress.

    Only the time within `calm`, the spans without any disturbance, is considered.
    """
    last_headway = 0
    position = 0
    reached = None
    most_received = 0  # the bytes of a snapshot, since its last position and the last fault

    def standstills_until(time: int) -> Iterator[Standstill]:
        """Yield the long spans without faults in which the node made no progress, up to `time`."""
        for calm_start, calm_end in calm:
            start = max(calm_start, last_headway)
            end = min(calm_end, time)
            if end - start >= liveness_timeout:
                yield Standstill(node, start, end, position, reached)

    for note in of_kind(run.notes[node], *fields, catching_up.NOTE):
        is_snapshot_arriving = note.kind == catching_up.NOTE
        if is_snapshot_arriving:
            received = note.fields.get("received")
            if type(received) is not int:
                continue
            was_calm = any(start <= last_headway and note.time <= end for start, end in calm)
            is_repetition = received <= most_received and was_calm
            if is_repetition:
                continue
            most_received = received  # it may be lower, since a fault may make a transfer start over
        else:
            most_received = 0
        # The note is progress, so it ends any standstill.
        if note.time - last_headway >= liveness_timeout:
            yield from standstills_until(note.time)
        last_headway = note.time
        if note.kind in fields and position_in(note, fields) > position:
            position = position_in(note, fields)
            reached = note
    yield from standstills_until(run.ended)


def _as_stall(
    run: Run, standstill: Standstill, fields: Mapping[str, str], liveness_timeout: int
) -> Stall | None:
    """Return a `Stall` if a node was behind a peer during `standstill`, a span without progress.

    The peer must have the same role and group, and must have been ahead for at least `liveness_timeout`.
    Otherwise the cluster may just have been idle, and the result is None.
    """
    groups = {member.name: (member.role, member.group) for member in run.members}
    for peer, notes in run.notes.items():
        if peer == standstill.node or groups.get(peer) != groups.get(standstill.node):
            continue
        higher = (note for note in of_kind(notes, *fields) if position_in(note, fields) > standstill.position)
        ahead = next(higher, None)
        if ahead is None:
            continue
        behind_since = max(standstill.start, ahead.time)
        if standstill.end - behind_since >= liveness_timeout:
            until_the_end = (note for note in (ahead, *higher) if note.time <= standstill.end)
            furthest = max(until_the_end, key=lambda note: position_in(note, fields))
            return Stall(standstill, behind_since, furthest)
    return None


def _rules_out_busy_machine(run: Run, stall: Stall, fields: Mapping[str, str]) -> bool:
    """Return whether a busy machine can't explain why a member stayed behind.

    That is so if the peer that was ahead kept advancing, and the member got processor time too.
    """
    standstill = stall.standstill

    def is_steady(notes: Iterator[NodeNote]) -> bool:
        """Return whether `notes` are spread over the whole time in which the lagging node made no progress.

        That time is cut into `STEADY_PARTS` equal parts, and each part must have a note.
        """
        parts = {(note.time - stall.start) * STEADY_PARTS // (standstill.end - stall.start) for note in notes}
        return parts.issuperset(range(STEADY_PARTS))

    # Only a node on another host has a margin, the error bound of its clock.
    shares_machine = not run.margins.get(standstill.node) and not run.margins.get(stall.ahead.node)
    has_run = shares_machine or is_steady(iter(run.notes[standstill.node]))
    return has_run and is_steady(of_kind(run.notes[stall.ahead.node], *fields))


def _faults_before(run: Run, stall: Stall) -> str:
    """Return a sentence, with a leading space, that names the last faults before a member got stuck.

    If any faults hit that member itself, only those are named.
    """
    node = stall.standstill.node
    earlier = [fault for fault in run.faults if fault.began <= stall.start]
    own = [fault for fault in earlier if node in fault.nodes]
    last = sorted(own or earlier, key=lambda fault: fault.ended or 0)[-FAULTS_NAMED:]
    named = [f"{fault.fault} (until {seconds(fault.ended or stall.start)})" for fault in last]
    return f" Before that, {listed(named)} had hit {node if own else 'other nodes'}." if named else ""


def _describe(stall: Stall, fields: Mapping[str, str]) -> str:
    standstill = stall.standstill
    return (
        f"{standstill.node} did not catch up: it stayed at position {standstill.position:,} from "
        f"{seconds(stall.start)} to {seconds(standstill.end)}, although {stall.ahead.node} had reached "
        f"{position_in(stall.ahead, fields):,} and no fault was on."
    )
