"""The sanity check that each kind of operation succeeded under each fault that the system claims to tolerate.

A *stretch* is a period in which the same faults are on. Only those are looked at in which the system claims
to serve, and which are long enough for it to recover (`successes.py`). A *function*, such as `write`, fails
a fault in two cases:

- It was tried in vain in one of the fault's stretches.
- It was served only at the start of a stretch, while the system had not yet noticed the fault.

There is one excuse. A leader with slow or lossy links is still heard, so it stays in office, and all requests
may time out although the system is correct. Such a fault passes if nothing was refused at once, and the
system served under more faults of its kind than it failed. The verdict names it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ...remarks import Alarm
from .attempts import FOREVER
from .facts import Facts, Span
from .gaps import gate_with, with_gaps, without_any
from .service import has_lasted

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord
    from ...verdict import Gate
    from .attempts import Attempt
    from .successes import Successes
    from .timeline import Stretch

CHECK = "served-during-faults"
SLOWED = "only timeouts under"
"""The key under which the check lists the faults that it has excused."""


def check_during_faults(successes: Successes) -> Gate:
    """Return the check. A system that claims too little can't fail it, so it also counts the claims."""
    facts = successes.facts
    ended = [fault for fault in facts.faults if fault.began is not None and fault.ended is not None]
    stretches = _stretches_by_fault(successes)
    testable = {
        fault.id: [stretch for stretch in stretches[fault.id] if stretch in successes.counts]
        for fault in facts.faults
    }
    tested = [fault for fault in ended if testable[fault.id]]
    ok_under_kind = _functions_ok_by_kind_of_fault(successes, testable)

    unserved: dict[str, list[str]] = {}  # by fault, the functions that fail it
    never_ok: dict[str, set[str]] = defaultdict(set)  # by fault, also those that may be missing by chance
    for fault in tested:
        for stretch in testable[fault.id]:
            never_ok[fault.id] |= without_any(successes.counts[stretch])
            in_vain = successes.tried_in_vain(stretch, ok_under_kind[fault.fault])
            if failed := in_vain or _functions_served_only_at_first(successes, stretch):
                unserved[fault.id] = [*dict.fromkeys([*unserved.get(fault.id, ()), *failed])]

    observed: dict[str, Any] = {
        "asked": sum(len(testable[fault.id]) for fault in tested),
        "claimed": sum(any(stretch.claimed for stretch in stretches[fault.id]) for fault in ended),
        "of": len(ended),
    }
    failed_faults = [fault for fault in tested if fault.id in unserved]
    served_faults = [
        fault for fault in tested if fault.id not in unserved and _has_any_ok(successes, testable[fault.id])
    ]
    if slowed := _faults_that_only_slowed(facts, failed=failed_faults, served=served_faults):
        observed[SLOWED] = slowed
        for fault_id in slowed:
            del unserved[fault_id], never_ok[fault_id]
    return with_gaps(gate_with(CHECK, observed, unserved), never_ok)


def _stretches_by_fault(successes: Successes) -> dict[str, list[Stretch]]:
    """Return by id the stretches in which a fault was on, and had not begun to end."""
    ends = {fault.id: fault.ended for fault in successes.facts.faults if fault.ended is not None}
    by_fault = defaultdict(list)
    for stretch in successes.stretches:
        for fault in stretch.active:
            if fault in ends and stretch.end <= ends[fault]:
                by_fault[fault].append(stretch)
    return by_fault


def _functions_ok_by_kind_of_fault(
    successes: Successes, testable: Mapping[str, Sequence[Stretch]]
) -> dict[str, set[str]]:
    """Return the functions that were ok under any kill, those under any partition, and so on."""
    functions = defaultdict[str, set[str]](set)
    for fault in successes.facts.faults:
        for stretch in testable[fault.id]:
            functions[fault.fault].update(f for f, count in successes.counts[stretch].items() if count)
    return functions


def _functions_served_only_at_first(successes: Successes, stretch: Stretch) -> list[str]:
    """Return the functions that were served only at first, as until a dead leader's lease ends."""
    recovery = successes.facts.recovery
    given_up = []
    for f, track in successes.tracks.items():
        attempts = track.invoked_during(stretch.start, stretch.end)
        served = [attempt for attempt in attempts if attempt.served and attempt.ended <= stretch.end]
        if not served or max(attempt.ended for attempt in served) >= stretch.start + recovery:
            continue
        # An operation that hangs may still succeed when the fault ends, so it counts whatever its result.
        later = [attempt for attempt in attempts if attempt.invoked > served[-1].invoked]
        # The shortest stretch lasts `recovery`, and the first successes may take up half of that.
        was_asked_long_enough = has_lasted(later, recovery // 2)
        if was_asked_long_enough and _has_stopped_for_good(successes, f, stretch, served[-1]):
            given_up.append(f)
    return given_up


def _has_stopped_for_good(successes: Successes, f: str, stretch: Stretch, last: Attempt) -> bool:
    """Return whether no function was ok after the last success of one, or that one alone failed."""
    if not successes.any_ok(Span(last.ended, stretch.end)):
        return True
    return successes.was_singled_out(f, stretch._replace(start=last.ended))


def _has_any_ok(successes: Successes, stretches: Sequence[Stretch]) -> bool:
    return any(any(successes.counts[stretch].values()) for stretch in stretches)


def _faults_that_only_slowed(
    facts: Facts, *, failed: Sequence[FaultRecord], served: Sequence[FaultRecord]
) -> list[str]:
    """Return the ids of those `failed` faults that have the excuse of a leader with bad links.

    A fault under which no client asked is neither `failed` nor `served`, since it shows nothing.
    """
    failed_by_kind = Counter(fault.fault for fault in failed)
    served_by_kind = Counter(fault.fault for fault in served)
    excused = []
    for fault in failed:
        has_bad_links = bool(fault.strained)  # links that deliver, but late or not everything
        is_exception = failed_by_kind[fault.fault] < served_by_kind[fault.fault]
        if has_bad_links and is_exception and not _has_prompt_refusal(facts, fault):
            excused.append(fault.id)
    return excused


def _has_prompt_refusal(facts: Facts, fault: FaultRecord) -> bool:
    attempts = facts.attempts.all.within(fault.began or 0, fault.ended or FOREVER)
    return any(attempt.is_prompt and not attempt.served for attempt in attempts)


def remarks_on_slowed_service(gates: Sequence[Gate]) -> Iterator[str]:
    """Name the slow or lossy links under which a passing system's requests timed out."""
    for gate in gates:
        if gate.gate == CHECK and SLOWED in gate.observed:
            yield Alarm(
                f"Requests kept timing out under {listed(gate.observed[SLOWED])}, though not under most such "
                "faults. That happens if the links of a leader are bad, but good enough for it to stay in "
                "office. To see whether the system is only slow then, raise --operation-timeout."
            )
