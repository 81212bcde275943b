"""Decides whether a history keeps a bound on staleness, and proves it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..linearizability.check import check_linearizable
from ..models.variants import history_for
from ..result import Violation
from ..values import show_duration
from .earlier_reads import Reads

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.histories.history import History

    from ..models.base import Model
    from ..result import CheckResult

KIND = "bounded-staleness"
"""The kind of the certificate, which wraps one about the history with earlier reads."""
ASSUMPTIONS = ("model", "initial", "initials", "nil_reads", "failed_cas", "keyed")
POSITIONS = ("position", "invoke", "complete", "start", "stuck", "overwritten_by", "open", "window", "order")
"""The fields of a violation's evidence that hold positions, as do the ends of its edges."""
NESTED = ("operations", "cited_operations", "cut", "furthest")


def check_staleness(history: History, model: Model, bound: int, **options: Any) -> CheckResult:
    """Decide whether a history is linearizable if each read may be `bound` nanoseconds stale.

    The options are those of `check_linearizable`. A pass says nothing yet of a lost write, or of a bound that
    is too long to be tested: `conclusions.py` does.

    Raises:
        ModelMismatch: the model has no reads, the history has no times, or an operation doesn't fit.
        ModelError: the model contradicts itself.
    """
    reads = Reads(history_for(model, history), model)
    reads.require_order(bound)
    loosened = reads.begun_earlier(bound)
    result = check_linearizable(loosened, model, **options)
    allowance = f"if reads may be stale by up to {show_duration(bound)}"

    def under_the_bound(text: str) -> str:
        text = text.replace(" not linearizable", f" not linearizable, even {allowance}", 1)
        return text if allowance in text else f"Even {allowance}: {text}"

    if result.valid is True:
        result = replace(result, reason=f"{result.reason.removesuffix('.')}, {allowance}.")
    elif result.violations:
        origins = loosened.moves.origins
        violations = [
            Violation(each.kind, under_the_bound(each.summary), _as_recorded(each.evidence, origins))
            for each in result.violations
        ]
        result = replace(result, reason=under_the_bound(result.reason), violations=violations)
    if result.certificate is None:
        return result
    proof = result.certificate
    assumed = {name: proof[name] for name in ASSUMPTIONS if name in proof}
    rest = {name: value for name, value in proof.items() if name not in assumed}
    return replace(result, certificate={"kind": KIND, **assumed, "max_staleness": bound, "proof": rest})


def _as_recorded(evidence: Any, origins: Mapping[int, int]) -> Any:
    """Return evidence about a history with earlier reads, with the positions of the recorded history."""
    if isinstance(evidence, list):
        return [_as_recorded(each, origins) for each in evidence]
    if not isinstance(evidence, dict):
        return None if evidence is None else origins[evidence]
    fields = {*POSITIONS, *NESTED, "edges", "circle", "from", "to"}
    return {name: _as_recorded(each, origins) if name in fields else each for name, each in evidence.items()}
