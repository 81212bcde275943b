"""Says what the faults of a passing run were worth: which never met, and which scenes were not played."""

from __future__ import annotations

from itertools import combinations
from math import ceil
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...faults.claims import ACCOMPANYING
from ...faults.kinds.process import PowerCut
from ...faults.scenes.plain import ALONE
from ..rules.hits import effective_faults
from .not_tested import SPECIAL_CASES

if TYPE_CHECKING:
    from ...faults.plan import Plan
    from ..rules.facts import Facts

ROUNDING_SECONDS = 10


def faults_that_never_met(facts: Facts) -> list[tuple[str, str]]:
    """Return the pairs of kinds of fault that took effect, but were never on at the same time.

    Mild faults that a run has added by itself are left out, as they would make up most of the pairs.
    """
    added = set(facts.unclaimed_faults).intersection(ACCOMPANYING) - {PowerCut.name}
    spans = sorted(
        (fault.began, fault.cleared or facts.now, SPECIAL_CASES.get(fault.fault, fault.fault))
        for fault in effective_faults(facts)
        if fault.began is not None and fault.fault not in added
    )
    ends: dict[str, int] = {}
    met = set()
    for began, ended, kind in spans:
        met |= {frozenset((kind, other)) for other, end in ends.items() if end > began}
        ends[kind] = max(ends.get(kind, 0), ended)
    return [pair for pair in combinations(sorted(ends), 2) if frozenset(pair) not in met]


def scenes_not_played(facts: Facts, plan: Plan) -> dict[str, Any]:
    """Return the `scenes` that a drawn plan lacked the time for, and the `time_limit` that would do.

    They are those that did not fit into the plan, and those that slow recoveries have pushed past its end.
    `basics` are those among them that a longer run would have needed to pass. `triggers` has the scenes in
    which some fault waited for its trigger in vain.
    """
    given = {fault.series or fault.id for fault in facts.faults}
    played = {facts.scenes[name] for name in given & facts.scenes.keys()}
    names = {name for _, name in played} | {ALONE}
    spans: dict[tuple[int, str], tuple[float, float]] = {}
    for fault in plan.faults:
        if fault.scene:
            start, end = spans.get(fault.scene, (fault.instant, 0.0))
            spans[fault.scene] = (start, max(end, fault.planned_end))
    missing = {name: end - start for (_, name), (start, end) in spans.items() if name not in names}
    missing |= plan.unplayed or {}
    waiting = (fault for fault in facts.faults if fault.triggered and fault.triggered_by is None)
    unfired = {facts.scenes[fault.id][1] for fault in waiting if fault.id in facts.scenes}
    found: dict[str, Any] = {"triggers": sorted(unfired)} if unfired else {}
    if missing and plan.limit:
        # The missing scenes are taken to need as much waiting as those that were played.
        planned = sum(end - start for scene, (start, end) in spans.items() if scene in played)
        took = max((fault.cleared or 0 for fault in facts.faults), default=0) / SECOND
        waits = max(0.0, took - planned) / max(1, len(played)) * len(missing)
        seconds = max(took, plan.duration) + sum(missing.values()) + waits
        basics = plan.basics_left_out or ()
        found |= {"basics": list(basics)} if basics else {}
        found["scenes"] = [name for name in missing if name not in basics]
        found["time_limit"] = ROUNDING_SECONDS * ceil(seconds / ROUNDING_SECONDS)
    return found
