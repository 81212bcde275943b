"""Entry point of the isolation checker: decides one level of a history of transactions, with a certificate.

The model infers the dependencies between transactions (`inference`). If these and real time admit a serial
order, the history is strictly serializable and has every other level too. Otherwise the checker looks for
anomalies that the level forbids (`levels`), and reports each by its shortest cycle (`cycles`). Where the
version order is a guess, a cycle only leads to another guess, until all orders are excluded. A violation is
reported only if the verifier does not contradict it (`second_opinion`).
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from itertools import count
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.histories.history import OK, History
from splitbrain.kernels.runtime import checking

from ..budget import Budget, BudgetExceeded, Watch, with_grace
from ..models.base import load
from ..result import CheckResult, Valid, Violation
from . import levels
from .certificates import of_anomaly, of_commit_order, of_serial_order
from .choices import NoOrderError, SolverMissingError
from .commit_order import serial_order, snapshot_order
from .dependency_graph import ALL_EDGES, DEPENDENCIES
from .evidence import violation_of_cycle, violation_of_flaw
from .inference import Inference, forbidden_cycles, graph_of, in_sessions
from .weak_levels import ORDERED_WEAK, WEAK, find_missed_cycle, find_weak_cycle
from .write_conflicts import CURSOR_STABILITY, UPDATE_ATOMIC, is_confirmed

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ..models import Model


STRICT, WEAKER = "LIN", "ISO"
"""The violation kinds. Strict serializability is linearizability of transactions, and shares its kind.

The anomaly is not used as the kind, because a shrunk run of the same bug may show another anomaly.
"""
METHOD = "dependencies"
DIRTY_READ_LEVELS = levels.implied("strong-read-uncommitted")
QUICK_CORRECTIONS = 3
"""How often a guessed version order is corrected before the refutations that need no search are tried."""
MAX_REORDERED_FOR_REMARK = 20_000
"""The limit on the work of finding out whether a weaker isolation level holds: about a second.

The work is the number of transactions times the number of corrections to the guessed order of writes.
"""
KNOWN = " It does satisfy "
EXCLUDED = {
    "read-atomic": "aborted, intermediate, circular or fractured reads",
    "read-committed": "aborted, intermediate or circular reads",
}
"""The levels that need no order of writes, the strongest first, with the anomalies that each excludes."""
UNTESTED = "No operation completed with ok, so nothing was tested."
UNCONFIRMED = "The proof involves too many transactions to be double-checked right away."
OVERRULED = "A fast check reported a violation that a second check disproved. Please report this bug."
SOLVER_MISSING = (
    "Transactions wrote keys that they had not read, so a SAT solver must find the order of writes: "
    "install the extra `solver`, or pip install python-sat."
)


def check_isolation(
    history: History,
    model: Model | type[Model],
    *,
    consistency: str = levels.DEFAULT,
    initial: Mapping[Any, Any] | None = None,
    assume: str | None = None,
    budget: Budget | None = None,
    clock: Callable[[], float] = time.monotonic,
) -> CheckResult:
    """Decide whether a history has an isolation level. `model` says whether it acts on lists or registers.

    `initial` maps registers to their initial values; all others begin as null. `assume` holds names from
    `levels.ASSUMPTIONS`, separated by commas.

    Raises:
        ModelMismatch: an operation is no transaction of this model.
    """
    start = clock()
    budget = budget or Budget()
    watch = Watch(budget)
    inference: Inference | None = None
    try:
        watch.begin("reading the transactions")
        watch.look()
        with checking(watch.look):
            inferred: Inference = load(model.dependencies)(history, initial or {})
            inference = inferred.assuming(assume) if assume else inferred
            watch.begin("inferring dependencies")
            if OK in history.status:
                verdict = _decide(inference, consistency, model.name)
            else:
                verdict = CheckResult(consistency, "unknown", METHOD, UNTESTED)
    except BudgetExceeded as exceeded:
        reason = f"The history was not decided: {exceeded} was reached."
        known = "" if inference is None else _what_is_excluded(inference, consistency, budget)
        verdict = CheckResult(consistency, "unknown", METHOD, reason + known, advice=known.strip())
    is_real: Valid = False
    if verdict.violations and inference is not None:
        from .second_opinion import opinion

        is_real = opinion(inference, model, consistency, assume, verdict.violations[0], budget)
        # One of the two is wrong, and only a search could say which.
        if is_real is False:
            verdict = CheckResult(consistency, "unknown", METHOD, OVERRULED, is_overruled=True)
    if is_real is not False and inference is not None:
        holds: str | None = ""
        with suppress(BudgetExceeded), checking(watch.look):
            holds = _strongest_holding(inference, consistency, verdict.violations, model.name)
        kept = holds and f"; the history still satisfies the weaker level {holds}"
        weaker = " and all weaker levels" if holds is None else kept
        ruled_out = f"That rules out {consistency}{weaker}."
        doubt = "" if is_real is True else f" {UNCONFIRMED}"
        verdict = replace(verdict, reason=f"{verdict.reason} {ruled_out}{doubt}")
        proof = of_anomaly(inference, model.name, consistency, verdict.violations[0])
        kind = STRICT if consistency == levels.DEFAULT else WEAKER
        violations = tuple(
            Violation(kind, each.summary, {"anomaly": each.kind, **each.evidence, "holds": holds})
            for each in verdict.violations
        )
        verdict = replace(verdict, violations=violations, certificate=proof)
    if assume and (assume != levels.WFR_KEYS or consistency in DIRTY_READ_LEVELS):  # other levels imply it
        assumed = verdict.certificate and {**verdict.certificate, "assume": assume}
        verdict = replace(verdict, reason=f"{verdict.reason} Assumed: {assume}.", certificate=assumed)
    return replace(verdict, operations=len(history), seconds=clock() - start)


def _what_is_excluded(inference: Inference, consistency: str, budget: Budget) -> str:
    """Return a sentence that names a weaker isolation level which the history is known to satisfy, or "".

    Only levels are considered that can be checked without knowing the order of the writes.
    """
    with suppress(BudgetExceeded), checking(Watch(with_grace(budget)).look):
        if inference.undecided or inference.flaws():
            return ""
        for level, excluded in EXCLUDED.items():
            if level in levels.implied(consistency) and not _weak_violations(inference, level):
                return f"{KNOWN}{level}, so it has no {excluded}."
    return ""


def _decide(inference: Inference, consistency: str, model: str, most_reordered: float = inf) -> CheckResult:
    if consistency in (CURSOR_STABILITY, UPDATE_ATOMIC):  # asked for only by `level_names.decide_between`
        is_shown = is_confirmed(inference, consistency)
        return CheckResult(consistency, is_shown or "unknown", METHOD, "")
    # Edges from an ambiguous or flawed read may be missing, so an order of them would prove nothing.
    is_sound = not inference.undecided and not inference.flaws()
    if is_sound:
        if not levels.implied(consistency) & {"serializable", "repeatable-read"}:
            inference = inference.for_snapshots()
        if (explained := _explain(inference, consistency, model)) is not None:
            return explained
    if consistency in DIRTY_READ_LEVELS:
        inference = inference.allowing_dirty_reads()
    forbidden = levels.forbidden(consistency)
    violations = [
        violation_of_flaw(flaw, inference) for flaw in inference.flaws() if flaw.anomaly in forbidden
    ]
    undecided = inference.undecided
    advice = ""
    try:
        if consistency in WEAK and not undecided:
            violations += _weak_violations(inference, consistency)
        # After a lost update the order of versions is arbitrary, and so is any cycle in it.
        elif not undecided and not (violations and inference.forked):
            for reordered in _reorderings(inference, consistency, most_reordered):
                if is_sound and (explained := _explain(reordered, consistency, model)) is not None:
                    return explained
    except NoOrderError as found:
        violations += found.reasons
    except BudgetExceeded:
        if not violations:  # otherwise only further anomalies are missing
            raise
    except SolverMissingError:
        undecided = advice = SOLVER_MISSING
    if violations:
        return CheckResult(consistency, False, METHOD, violations[0].summary, tuple(violations))
    if undecided:
        return CheckResult(consistency, "unknown", METHOD, undecided, advice=advice)
    reason = f"The history satisfies {consistency}: no anomaly that it forbids was found."
    return CheckResult(consistency, True, METHOD, reason)


def _weak_violations(inference: Inference, level: str) -> list[Violation]:
    cycle = find_weak_cycle(inference, level)
    if cycle is None:
        return []
    plainer = find_missed_cycle(in_sessions(inference, inference.known), inference.reads.key, cycle.anomaly)
    return [violation_of_cycle(plainer or cycle, inference)]


def _reorderings(inference: Inference, level: str, most_reordered: float) -> Iterator[Inference]:
    """Yield the dependencies under one order of the writes after another, each correcting the last.

    It stops when an order has no dependency cycle that `level` forbids.

    Raises:
        BudgetExceeded: the number of corrections times the number of transactions exceeds `most_reordered`.
        NoOrderError: every order of the writes has such a cycle.
        SolverMissingError: the remaining orders need the SAT solver.
    """
    for attempt in count():
        if attempt * len(inference.transactions) > most_reordered:
            raise BudgetExceeded("the limit on corrections")
        # Most guesses are right after a correction or two. If not, a refutation is cheaper than more
        # guessing.
        if attempt == QUICK_CORRECTIONS:
            weaker = "causal" if "causal" in levels.implied(level) else "read-atomic"
            if violations := inference.refute_by_reads() or _weak_violations(inference, weaker):
                raise NoOrderError(violations)
        cycles = forbidden_cycles(inference, level)
        if not cycles:
            return
        inference = inference.instead(cycles, level)
        yield inference


def _strongest_holding(
    inference: Inference, consistency: str, violations: Sequence[Violation], model: str
) -> str | None:
    """Return the strongest isolation level below `consistency` that the history satisfies.

    Returns None if it violates all of them, and "" if none was shown to hold but some could not be decided.
    """
    none_holds = True
    found = {violation.kind for violation in violations}
    for level in reversed(levels.LEVELS):
        if (
            level == consistency
            or (level in ORDERED_WEAK and consistency not in ORDERED_WEAK)
            or level not in levels.implied(consistency)
            # Where dirty reads are allowed, the reads that showed an anomaly may prove nothing.
            or (found & levels.forbidden(level) and level not in DIRTY_READ_LEVELS)
        ):
            continue
        weaker = _decide(inference, level, model, MAX_REORDERED_FOR_REMARK)
        if weaker.valid is True:
            return level
        none_holds &= weaker.valid is False
        found |= {violation.kind for violation in weaker.violations}
    return None if none_holds else ""


def _explain(inference: Inference, consistency: str, model: str) -> CheckResult | None:
    """Return a valid verdict with a commit order that proves it, or None if the dependencies admit none.

    A strictly serial order is tried first, because it is the cheapest to find and proves every level.
    """
    graph = graph_of(inference, inference.edges)
    committed = inference.committed
    found = serial_order(graph, DEPENDENCIES, committed)
    if found is not None:
        total = len(found.transactions)
        many = "1 transaction has" if total == 1 else f"{total:,} transactions have"
        reason = f"{many} a serial order that respects real time."
        if inference.transactions.history.versions:  # a linearization would not prove their order
            proof = of_commit_order(inference, model, levels.DEFAULT, found)
        else:
            proof = of_serial_order(inference, model, found.transactions)
        return CheckResult(consistency, True, METHOD, reason, certificate=proof)
    if consistency == levels.DEFAULT:
        return None
    wanted = levels.implied(consistency)
    if wanted & {"causal", "strong-session-read-uncommitted"}:
        graph = in_sessions(inference, inference.edges)
    if wanted & {"repeatable-read", "serializable"}:
        found = serial_order(graph, ALL_EDGES, committed, in_time=False)
        how = "a serial order"
    else:
        found = snapshot_order(graph, committed, in_time=levels.is_strong(consistency))
        how = "an order in which each reads from a consistent snapshot"
    if found is None:
        return None
    reason = f"The history satisfies {consistency}: {len(found.transactions):,} transactions have {how}."
    proof = of_commit_order(inference, model, consistency, found)
    return CheckResult(consistency, True, METHOD, reason, certificate=proof)
