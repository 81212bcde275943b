"""Checks one isolation level for a history with predicate reads, and builds the evidence and certificate.

The transactions on each key are checked separately.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...budget import Budget, BudgetExceeded
from ...result import CheckResult, Violation
from ...values import listed, show
from ...workloads.check import operations_by_key
from .. import levels
from ..evidence import described
from .cores import MAX_STEPS, GroupCheck, Refuted
from .names import ANOMALIES, in_words
from .rules import RULES, SnapshotOrder
from .sessions import JoinedKeys, parts_in_conflict
from .statements import WRITES, group_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.histories.history import History

    from ...models import Model
    from .search import Commit
    from .statements import Group, Transaction

METHOD = "execution"
MAX_VIOLATIONS, MAX_UNDECIDED = 5, 5
"""The check ends after `MAX_VIOLATIONS` invalid keys.

After `MAX_UNDECIDED` keys that could not be decided, the remaining keys get only quick searches.
"""


def check_predicates(
    history: History, model: Model, level: str, budget: Budget, *, keyed: bool
) -> CheckResult:
    """Check whether a history of transactions with predicate reads satisfies the isolation level `level`.

    A level that is not in `RULES` is decided indirectly. It holds if a stronger level holds, and fails if
    read committed fails. Otherwise the result is unknown.

    Raises:
        ModelMismatch: an operation is not of this model.
    """
    began = time.monotonic()
    by_key = operations_by_key(history, model, history, keyed=keyed)
    groups = [(operations[0].key if keyed else None, group_of(operations)) for operations in by_key]
    semantics = {"model": model.name, "keyed": keyed}
    if level in RULES:
        result = _decide(groups, level, semantics, budget)
    else:
        stronger = "strong-session-snapshot-isolation" if level == levels.CAUSAL else "snapshot-isolation"
        result = _decide(groups, stronger, semantics, budget)
        if result.valid is False:
            anomaly, result = (
                result.violations[0].summary,
                _decide(groups, "read-committed", semantics, budget),
            )
            if result.valid is True:
                reason = (
                    f"With predicates, {level} is not decided: it lies between read-committed, which holds,"
                    f" and {stronger}, which does not. {anomaly}"
                )
                result = CheckResult(level, "unknown", METHOD, reason)
    return replace(result, checker=level, operations=len(history), seconds=time.monotonic() - began)


def _decide(
    groups: Sequence[tuple[Any, Group]], level: str, semantics: dict[str, Any], budget: Budget
) -> CheckResult:
    by_part: dict[int, list[Commit]] = {}
    violations: list[Violation] = []
    undecided: list[str] = []
    try:
        for part, (key, group) in enumerate(groups):
            found = GroupCheck(group, RULES[level], budget).decide(
                MAX_STEPS if len(undecided) < MAX_UNDECIDED else 0
            )
            if found is None:
                where = "The" if key is None else f"On key {show(key)}, the"
                undecided.append(
                    f"{where} {len(group.transactions):,} transactions were not decided: predicates on shared"
                    " rows can be checked only in short groups. Give each dozen of transactions its own rows"
                    " and key."
                )
            elif isinstance(found, Refuted):
                violations.append(_violation(group, found, key, level))
                if len(violations) == MAX_VIOLATIONS:
                    break
            else:
                by_part[part] = found
        if RULES[level].order is SnapshotOrder.SESSION and len(by_part) == len(groups) > 1:
            match _keep_sessions(groups, by_part, level, budget):
                case Violation() as violation:
                    violations.append(violation)
                case str(reason):
                    undecided.append(reason)
    except BudgetExceeded as exceeded:
        undecided.insert(0, f"The history was not decided: {exceeded} was reached.")
    semantics = {**semantics, "consistency": level}
    orders = [commit for order in by_part.values() for commit in order]
    if violations:
        proof = {"kind": "no-execution", **semantics, "transactions": violations[0].evidence["core"]}
        reason = f"{violations[0].summary} That rules out {level}."
        return CheckResult(level, False, METHOD, reason, violations, proof)
    if reason := next(iter(undecided), "") or _untested(orders):
        return CheckResult(level, "unknown", METHOD, reason)
    steps = [
        [own.operation.invoke, outcome.snapshot, list(map(list, outcome.writes))] for own, outcome in orders
    ]
    reason = (
        f"The history satisfies {level}: {len(orders):,} transactions have an order of commits that gives"
        " every statement its result."
    )
    return CheckResult(
        level, True, METHOD, reason, certificate={"kind": "execution", **semantics, "commits": steps}
    )


def _keep_sessions(
    groups: Sequence[tuple[Any, Group]], orders: dict[int, list[Commit]], level: str, budget: Budget
) -> Violation | str | None:
    """Change the commit orders of the keys until, taken together, they keep each client's own order.

    `orders` is changed in place.

    Returns:
        None if that succeeded, the violation if it is impossible, or a sentence on why it was not decided.
    """
    joined_with = {part: {part} for part in orders}
    while conflict := parts_in_conflict(orders):
        budget.charge(sum(map(len, orders.values())))
        parts = set().union(*(joined_with[part] for part in conflict))
        joined_with.update(dict.fromkeys(parts, parts))
        joined = JoinedKeys({part: groups[part] for part in sorted(parts)})
        found = GroupCheck(joined.group, RULES[level], budget).decide()
        if found is None:
            return (
                f"Each key alone satisfies {level}, but clients work on several keys, and no order of"
                f" {len(joined.group.transactions):,} transactions on {len(parts)} keys was found that keeps"
                " each client's own. Check a level without sessions, or a shorter history."
            )
        if isinstance(found, Refuted):
            return _violation(joined.group, found, None, level)
        orders.update(joined.split(found))
    return None


def _untested(order: Sequence[Commit]) -> str:
    committed = (each for own, _ in order if own.committed for each in own.statements)
    if all(each.kind in WRITES and each.matched is None for each in committed):
        return "No read succeeded, so nothing was tested."
    return "" if any(outcome.writes for _, outcome in order) else "No write committed, so nothing was tested."


def _violation(group: Group, refuted: Refuted, key: Any, level: str) -> Violation:
    operations = [each.operation for each in refuted.core]
    positions = [each.invoke for each in operations]
    which = f"transaction{'s' * (len(positions) > 1)} {listed(list(map(str, positions)))}"
    which += "" if key is None else f" on key {show(key)}"
    name = refuted.anomaly
    what = f"{in_words(name)} in {which}: {ANOMALIES[name].meaning}" if name else f"no order explains {which}"
    evidence = {
        "anomaly": name or "no-order",
        **({} if key is None else {"key": key}),
        "core": positions,
        "operations": list(map(described, operations)),
        "explanation": list(
            dict.fromkeys(line for each in refuted.core for line in _facts(group, each, positions))
        ),
    }
    return Violation("LIN" if level == levels.DEFAULT else "ISO", f"{what[0].upper()}{what[1:]}.", evidence)


def _facts(group: Group, transaction: Transaction, core: Sequence[int]) -> Iterator[str]:
    """Yield sentences on what a transaction saw, for the explanation of a violation.

    They say whose writes it read, and which writes it did not see. `core` has the positions of the
    transactions that prove the violation, and only their unseen writes are mentioned.
    """
    own = transaction.operation
    for statement in transaction.statements:
        returned = dict(statement.found)
        for row in statement.rows:
            others = [each for each in group.writes.get(row, ()) if each.by is not own or each.undone]
            seen = [each for each in others if row in returned and each.value == returned[row]]
            near = [
                each for each in others if each.by.invoke in core and not each.undone and each not in seen
            ]
            read = f"Transaction {own.invoke} read {show(returned.get(row))} in row {row}"
            if len(seen) == 1:
                fate = " and rolled back" if seen[0].undone else ""
                yield f"{read}, which transaction {seen[0].by.invoke} wrote{fate}."
            if statement.kind not in WRITES and statement.matched is None:
                for other in near:
                    did = "deleted" if other.value is None else f"gave {show(other.value)} to"
                    did = did if other.is_sure else f"may have {did.replace('gave', 'given')}"
                    if row in returned:
                        yield f"{read}; transaction {other.by.invoke} {did} that row."
                    elif statement.matches(other.value):
                        yield (
                            f"A predicate of transaction {own.invoke} did not return row {row}; transaction"
                            f" {other.by.invoke} {did} it, which matches."
                        )
