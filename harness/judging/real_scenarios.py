"""Fits the sanity checks to a scenario on real processes, so that its test and `check` agree.

A scenario is about one thing. It sends a handful of operations, so it can't meet the checks that ask for a
load, and need not give every property of the protocol something to decide. Its own evidence is the closing
(`closing.py`). A step that did nothing is remarked, as a test is warned of it.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..verdict import SANITY_CHECKS, Cause

if TYPE_CHECKING:
    from ..spec.resolve import Resolved
    from .rules.judgement import Judgement

ASKING_FOR_A_LOAD = (
    "operations-completed",
    "operations-overlapped",
    "protocol-moved",
    "attempted-during-faults",
    "final-reads-answered",
)
OF_IDLE_STEPS = ("faults-took-effect", "triggers-fired")


def as_real_scenario(judgement: Judgement, resolved: Resolved) -> Judgement:
    """Return a judgement without the objections that a scenario can't avoid."""
    # Without a model, the properties are all that could have failed.
    optional = [prop.name for prop in resolved.promises] if resolved.model else []
    checks = []
    remarks = []
    for check in judgement.checks:
        lacks_evidence = check.valid == "unknown" and check.cause in ("", Cause.NOT_CHECKED)
        if lacks_evidence and check.checker in optional:
            remarks.append(check.reason)
        else:
            checks.append(check)
    gates = []
    for sanity_check in judgement.gates:
        if sanity_check.gate in OF_IDLE_STEPS and not sanity_check.held:
            remarks.append(f"The scenario does not show that {SANITY_CHECKS[sanity_check.gate]}.")
        elif sanity_check.gate not in ASKING_FOR_A_LOAD:
            gates.append(sanity_check)
    return replace(judgement, checks=checks, gates=gates, remarks=[*remarks, *judgement.remarks])
