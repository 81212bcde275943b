"""The consensus model: the first proposal decides, and every call returns that decision."""

from __future__ import annotations

from typing import Any, ClassVar

from ..values import ANYTHING, freeze
from .base import ILLEGAL, NOTHING, Call, Model


class Consensus(Model):
    """`propose` a value, and get the one that was decided. Null is no value."""

    name: ClassVar[str] = "consensus"
    summary: ClassVar[str] = "a decision: propose a value, get the one that was decided"
    functions: ClassVar[tuple[str, ...]] = ("propose",)

    def complaint(self, call: Call) -> str | None:
        return super().complaint(call) or (
            "proposes null, which is not a valid proposal" if call.value is None else None
        )

    def state_after(self, call: Call) -> Any:
        return NOTHING if call.result is None or call.result is ANYTHING else call.result

    def step(self, state: Any, call: Call) -> Any:
        """Return the decision after a proposal."""
        decided = call.value if state is None else state
        fits = not call.known or call.result is ANYTHING or freeze(call.result) == freeze(decided)
        return decided if fits else ILLEGAL
