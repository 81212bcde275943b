"""Tells users when their system violates a claim that it has only inherited from a built-in system."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.systems.claims import UNCLAIMED

from ..plugins.source_files import is_ours

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult
    from splitbrain.systems.system import System


def inherited_from(system: type[System], claim: str) -> type | None:
    """Return the built-in system that made a claim, if a user's system has it only by inheritance."""
    claimant = next(base for base in system.__mro__ if claim in vars(base))
    return claimant if is_ours(claimant) and not is_ours(system) else None


def with_way_out(result: CheckResult, system: type[System], claim: str) -> CheckResult:
    """Append to each violation's summary how to switch off `claim`, if the system only inherited it."""
    if not result.violations or not (base := inherited_from(system, claim)):
        return result
    advice = (
        f"{system.__name__} has inherited the claim `{claim}` from {base.__name__}. If you don't make it, "
        f"add `{claim} = {UNCLAIMED[claim]}` to that class."
    )
    violations = [replace(found, summary=f"{found.summary} {advice}") for found in result.violations]
    return replace(result, violations=violations)
