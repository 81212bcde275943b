"""What a search has to know in order to repeat a real run in which the system did not serve."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..verdict import GATE_CAUSES, Cause
from .rules.judgement import RESTING_ON_SILENCE
from .rules.rates import spans_with_a_rise

if TYPE_CHECKING:
    from .rules.judgement import Judgement

CHECKS_OF_SERVICE = ("recovery", "readable")
GATES_OF_SERVICE = ("served-during-faults", "served-after-faults", "served-while-healthy")


def outage_context(judgement: Judgement, *, interrupted: bool) -> dict[str, Any]:
    """Return the fields `outage` and `busy` of a verdict's context (`context.py`), where they apply."""
    facts = judgement.facts
    ending = judgement.facts.ending
    if ending is None:
        return {}
    context: dict[str, Any] = {"busy": busy} if (busy := ending.starved or ending.busy) else {}
    if _has_outage(judgement, interrupted=interrupted):
        during = [list(span.faults) for span in spans_with_a_rise(facts) if span.faults]
        for gate in judgement.gates:
            if gate.gate == "served-during-faults":
                named = {fault for faults in during for fault in faults}
                during += [[fault] for fault in gate.observed.get("missing", ()) if fault not in named]
        context["outage"] = {"during": during}
    return context


def _has_outage(judgement: Judgement, *, interrupted: bool) -> bool:
    """Return whether something did not serve, whatever has excused it, and that was not proved."""
    undecided = [check for check in judgement.checks if check.valid == "unknown"]
    failed = [gate.gate for gate in judgement.gates if not gate.held and gate.gate not in GATE_CAUSES]
    if interrupted:  # then the final operations are missing for no fault of the system
        undecided = [check for check in undecided if check.checker in (*CHECKS_OF_SERVICE, "crash")]
        failed = [gate for gate in failed if gate in GATES_OF_SERVICE]
    return bool(failed) or any(
        check.checker in CHECKS_OF_SERVICE
        or check.cause in (Cause.DID_NOT_SERVE, Cause.BUSY_MACHINE)
        or (check.checker in RESTING_ON_SILENCE and check.cause)
        for check in undecided
    )
