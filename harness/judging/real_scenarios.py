"""Relaxes the sanity checks for a scenario on real processes, so that pytest and `splitbrain check` agree.

A scenario tests one thing. It sends a handful of operations, so it can't meet the checks that ask for a load,
and need not give every property of the protocol something to decide. What shows that the system works is the
service after its steps (`closing.py`). Its faults must have worked, as in any other run.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..verdict import Cause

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


def as_real_scenario(judgement: Judgement, resolved: Resolved) -> Judgement:
    """Remove from a scenario's results the failures that only say that it has tested too little.

    A scenario sends only a few operations. So the sanity checks that need many are dropped. A property
    that had nothing to check becomes a remark.
    """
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
    sanity_checks = [each for each in judgement.gates if each.gate not in ASKING_FOR_A_LOAD]
    return replace(judgement, checks=checks, gates=sanity_checks, remarks=[*remarks, *judgement.remarks])
