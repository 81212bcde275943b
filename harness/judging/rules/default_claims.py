"""Says what a verdict has assumed of a system that doesn't define `serves`.

With one role it has to serve while a majority is up. Its author may never have claimed that, so each
objection that rests on it says so. With several roles nothing is assumed, and a pass says what it left out.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.errors import Caveat
from splitbrain.systems.system import claims_service_during_faults, defines_serves

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ...verdict import Gate
    from .facts import Facts

BY_DEFAULT = (
    "By default a system must serve while a majority of its nodes is up. If yours needs more, say so in its "
    "method `serves`."
)


def with_default_named(facts: Facts, summary: str, healthy: Collection[str]) -> str:
    """Return the sentence on an outage, in which only the `healthy` nodes had to serve."""
    rests_on_default = not defines_serves(facts.system) and len(healthy) < len(facts.members)
    return f"{summary} {BY_DEFAULT}" if rests_on_default else summary


def stalls_with_default_named(facts: Facts, check: CheckResult) -> CheckResult:
    """Return the check of liveness, with the same addition to each of its violations."""

    def name_default(stall: Violation) -> Violation:
        summary = with_default_named(facts, stall.summary, stall.evidence["span"]["nodes"])
        return replace(stall, summary=summary)

    stalls = [name_default(stall) for stall in check.violations]
    return replace(check, reason=stalls[0].summary, violations=stalls) if stalls else check


def remarks_on_default_claims(
    facts: Facts, checks: Sequence[CheckResult], gates: Sequence[Gate]
) -> Iterator[str]:
    """Explain a failed sanity check that rests on the default, or say that there was no claim to test."""
    during_faults = next((gate for gate in gates if gate.gate == "served-during-faults"), None)
    if during_faults is None or defines_serves(facts.system):
        return
    if claims_service_during_faults(facts.system, facts.members):
        is_said = any(BY_DEFAULT in check.reason for check in checks)
        if not (during_faults.held or is_said) and len(facts.members) > 1:
            yield BY_DEFAULT
    elif during_faults.observed["of"]:
        yield Caveat(
            f"Not tested: whether {facts.system.name} serves during a fault. It has several roles, so say in "
            "`serves` which nodes it needs."
        )
