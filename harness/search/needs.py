"""Which kinds of faults a simulated failure needs. That tells apart bugs with the same symptom.

A stale read that needs a crash and one that needs none have different causes, as a rule. The faults that were
on while the violation came about are taken out, one kind at a time: if the symptom stays, that kind was there
by chance. This takes one more run for each such kind, and none for a run that passes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..backends.sim.overrides import CrashPoint
from ..findings.fingerprint import FAMILIES, NO_FAULT, nearest, with_needs
from ..shrink.trials import fails
from ..simulation.edits import incidents, with_incidents

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from typing import Any

    from ..faults.plan import PlannedFault
    from ..runner.resolve import Resolved
    from ..runner.spec import RunSpec
    from ..simulation.check_case import Assessment
    from ..simulation.simulate import Outcome


def finding_of(case: RunSpec, resolved: Resolved, outcome: Outcome, assessment: Assessment) -> str:
    """Return the whole ID of a simulated run's finding; nothing if it has no violation."""
    return with_needs(assessment.finding(resolved.system.name), needs_of(case, resolved, outcome, assessment))


def needs_of(case: RunSpec, resolved: Resolved, outcome: Outcome, assessment: Assessment) -> str:
    """Return the kinds of faults that a failure needs, such as "crash-network".

    It is empty if no violation cites events, as with a crash, whose symptom names the code already.
    """
    if not assessment.violations:
        return ""
    violation = nearest([each.to_json() for each in assessment.violations])
    times = list(_cited(violation.get("evidence", {}), outcome))
    if not times:
        return ""
    needed = set(_on_between(min(times), max(times), outcome))
    symptom = assessment.finding(resolved.system.name)
    for family in reversed(FAMILIES):
        if family in needed:
            without = with_incidents(case, [each for each in incidents(case) if _family(each) != family])
            if fails(without, resolved, violation["kind"], symptom):
                case = without
                needed.remove(family)
    return "-".join(each for each in FAMILIES if each in needed) or NO_FAULT


def _cited(evidence: Mapping[str, Any], outcome: Outcome) -> Iterator[int]:
    """Yield the times of the notes that contradict each other, and of the calls and their completions."""
    for note in evidence.get("notes", ()):
        yield outcome.notes[note["node"]][note["line"]].time
    calls = [each[end] for each in evidence.get("circle") or () for end in ("from", "to")]
    if not calls and "stuck" in evidence:  # the call that is stuck, and those that left what it contradicts
        calls = [evidence["stuck"], *(each["position"] for each in evidence.get("operations", ()))]
    calls += [each["position"] for each in evidence.get("cited_operations", ())]
    for position in calls:
        if isinstance(position, int) and 0 <= position < len(outcome.lines):
            call, *later = outcome.lines[position:]
            yield call["time"]
            yield next((each for each in later if each["process"] == call["process"]), call)["time"]


def _on_between(start: int, end: int, outcome: Outcome) -> Iterator[str]:
    for each in outcome.records:
        began, ended = each.began, end if each.ended is None else each.ended
        if each.took_effect and began is not None and began <= end and ended >= start:
            yield _family_of(each.fault)
    for point, time in outcome.struck.items():
        if time <= end and time + point.lasts >= start:
            yield _family(point)


def _family(incident: PlannedFault | CrashPoint) -> str:
    return _family_of("kill" if isinstance(incident, CrashPoint) else incident.fault)


def _family_of(fault: str) -> str:
    return next(family for family, faults in FAMILIES.items() if fault in faults or not faults)
