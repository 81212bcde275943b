"""The verifier's consensus model: one register that holds the decided value, or null.

step             legal                                       afterwards
propose v d      the decision, which is v if there was       the decision
                 none, is d; d is null if unknown
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .steps import ILLEGAL, UNKNOWN, DataType, ModelRequest, Rule, Transition, identity, malformed

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

_NO_DECISION = ("no decision",)
"""What a proposal found if it returned null. Nobody can propose that, so the step is never legal."""


def _consensus(request: ModelRequest) -> tuple[Transition, ...]:
    if request.value is None:
        raise malformed(request, "must propose a value")
    decided = None
    if request.known:
        decided = _NO_DECISION if request.result is None else identity(request.result)
    return (Transition("propose", found=decided, left=identity(request.value)),)


def _proposed(step: Transition, held: Hashable) -> Hashable:
    decided = step.left if held is None else held
    return decided if step.found in (None, decided) else ILLEGAL


def _decision(step: Transition) -> Hashable:
    return UNKNOWN if step.found is None else step.found


RULES: Mapping[str, Rule] = {"propose": Rule(_proposed, leaves=_decision)}
MODELS: Mapping[str, DataType] = {"consensus": DataType(("propose",), _consensus)}
