"""Confirms a simulated stall with patient clients. An answer that came after our own timeout was an answer.

A longer timeout from the start would give another run, which may never get to the stall. So the case is
repeated exactly until the stall is under way, and only then do the clients begin to wait for longer.
"""

from __future__ import annotations

from itertools import cycle, islice
from typing import TYPE_CHECKING

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.histories import build_history
from splitbrain.systems.contract import SECOND

from ..judging.rules.attempts import FOREVER, READS
from ..judging.rules.thresholds import PATIENCE_FACTOR, simulated_patience
from ..judging.simulated_nodes import CHECKER as NODES
from ..judging.simulated_nodes import attempts_by_home
from .simulate import simulate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ..faults.nemesis import Nemesis
    from ..runner.interpreter import Interpreter
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec


def only_slow(case: RunSpec | None, resolved: Resolved, checks: Sequence[CheckResult]) -> tuple[str, ...]:
    """Return the names of the checks that failed only because clients gave up too soon."""
    if case is None:
        return ()
    return tuple(
        check.checker
        for check in checks
        if check.checker in (LIVENESS, NODES, "keys") and check.violations
        if all(_is_answered_late(case, resolved, stall) for stall in check.violations)
    )


def _is_answered_late(case: RunSpec, resolved: Resolved, stall: Violation) -> bool:
    """Return whether patient clients get the answer whose lack is the violation."""
    evidence = stall.evidence
    bound = simulated_patience(resolved.system.recovery)
    if case.operation_timeout * SECOND >= bound:
        return False
    began: int = evidence.get("from", evidence.get("time"))
    patient_from = began + bound // PATIENCE_FACTOR

    def watch(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
        del phase, nemesis
        if now >= patient_from:
            interpreter.timeout = bound

    homes = list(islice(cycle(resolved.served(case)), case.concurrency))
    attempts = attempts_by_home(build_history(simulate(case, resolved, watch=watch).lines), homes)
    answers = [
        attempt for attempt in attempts.all.invoked_during(patient_from, FOREVER) if attempt.status == "ok"
    ]
    if "key" in evidence:
        return any(answer.key == evidence["key"] and answer.kind in READS for answer in answers)
    if "refused" in evidence:
        return any(
            answer.node in evidence["nodes"] and answer.kind in evidence["refused"] for answer in answers
        )
    return any(answer.ended <= began + bound for answer in answers)
