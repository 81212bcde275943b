"""Says what a verdict has assumed of a system that doesn't define `serves`.

`System.serves` is the method in which an author says which nodes must be up for the system to serve. Without
that method:

- A system with one role (all nodes alike) must serve while a majority is up. The author may never have meant
  that, so the sentence `BY_DEFAULT` is added to each outage that rests on this assumption.
- Nothing is assumed of a system with several roles, and a pass says that service under faults was not tested.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.errors import Caveat
from splitbrain.systems.system import claims_service_during_faults, defines_serves

from ...remarks import Aside

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ...verdict import SanityCheck
    from .facts import Facts

BY_DEFAULT = "It has to serve while a majority of its nodes is up, since it states no other rule in `serves`."


def with_default_named(facts: Facts, summary: str, healthy: Collection[str]) -> str:
    """Append to an outage's summary that, by default, a system must serve while a majority is up.

    The sentence is added only if the outage rests on that default: the system doesn't define its own rule in
    `serves`, and only some of its nodes were `healthy`.
    """
    rests_on_default = not defines_serves(facts.system) and len(healthy) < len(facts.members)
    return f"{summary} {BY_DEFAULT}" if rests_on_default else summary


def stalls_with_default_named(facts: Facts, check: CheckResult) -> CheckResult:
    """Append to each liveness violation that, by default, a system must serve while a majority is up.

    The sentence is added only where the violation rests on that default (see `with_default_named`).
    """

    def name_default(stall: Violation) -> Violation:
        summary = with_default_named(facts, stall.summary, stall.evidence["span"]["nodes"])
        return replace(stall, summary=summary)

    stalls = [name_default(stall) for stall in check.violations]
    return replace(check, reason=stalls[0].summary, violations=stalls) if stalls else check


def remarks_on_default_claims(
    facts: Facts, checks: Sequence[CheckResult], gates: Sequence[SanityCheck]
) -> Iterator[str]:
    """Yield a remark on what was assumed of a system that doesn't say in `serves` which nodes it needs.

    With one role, a majority is assumed to be enough, and the remark says so if the system failed to serve
    during a fault. With several roles nothing is assumed, and the remark says that service during faults was
    not tested.
    """
    during_faults = next(
        (sanity_check for sanity_check in gates if sanity_check.gate == "served-during-faults"), None
    )
    if during_faults is None or defines_serves(facts.system):
        return
    if claims_service_during_faults(facts.system, facts.members):
        is_said = any(BY_DEFAULT in check.reason for check in checks)
        if not (during_faults.held or is_said) and len(facts.members) > 1:
            yield Aside(BY_DEFAULT)
    elif during_faults.observed["of"]:  # the number of faults that began and ended
        yield Caveat(
            f"Not tested: whether {facts.system.name} serves during a fault. It has several roles, so say in "
            "`serves` which nodes it needs."
        )
