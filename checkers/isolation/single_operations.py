"""Levels below linearizability for registers: sequential, causal, and the session guarantees.

An operation on a register is a transaction of one action. Sequential consistency (Lamport 1979) is then
strong-session serializability over all registers together; unlike linearizability, it can hold for each
register and fail for the whole. Causal consistency is the isolation level of that name. Where reads don't
identify their writes, `sequential.py` searches instead.

The session guarantees (Terry et al. 1994) are read your writes, monotonic reads, monotonic writes, and writes
follow reads. `protocols/session_guarantees.py` decides them.
"""

from __future__ import annotations

import json
from array import array
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal

from splitbrain.histories.history import OK, History
from splitbrain.systems.properties import Run

from ..models.base import ModelMismatch
from ..models.transactions import RwRegister
from ..protocols.properties import decide
from ..protocols.session_guarantees import SessionGuarantees
from ..values import freeze, same
from .check import check_isolation
from .levels import CAUSAL, REGISTERS, SEQUENTIAL_TRANSACTIONS, SESSIONS
from .sequential import check_sequential

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..budget import Budget
    from ..models import Model
    from ..result import CheckResult

READS, WRITES = ("read", "get"), ("write", "put", "delete")


def check_operations(
    history: History,
    model: Model,
    level: str,
    budget: Budget,
    initial: Any = None,
    initials: Sequence[tuple[Any, Any]] = (),
    failed_cas: Literal["ignored", "observed"] = "ignored",
) -> CheckResult:
    """Decide whether reads, writes and cas on registers have a level.

    `initial` is the initial value of every register, and `initials` lists the keys that had another one.

    Raises:
        ModelMismatch: the model has no registers, or the history has other operations.
    """
    if model.name not in REGISTERS:
        raise ModelMismatch(
            f"The level {level} applies to the models {', '.join(REGISTERS)}, not to {model.name}."
        )
    result = _by_writers(history, model, level, budget, initial, initials, failed_cas)
    if result.valid != "unknown" or level == SESSIONS or OK not in history.status or budget.ended:
        return result
    searched = check_sequential(history, model, budget, initial, initials, failed_cas)
    # Causal is weaker than sequential, so only a valid verdict carries over.
    if level == CAUSAL and searched.valid is not True:
        return result
    reason = f"{searched.reason} That implies {CAUSAL}." if level == CAUSAL else searched.reason
    return replace(searched, checker=level, reason=reason, operations=len(history))


def _by_writers(
    history: History,
    model: Model,
    level: str,
    budget: Budget,
    initial: Any,
    initials: Sequence[tuple[Any, Any]],
    failed_cas: str,
) -> CheckResult:
    """Check a consistency level on registers by inferring which write each read has returned.

    The verdict is unknown if that is ambiguous, as when a value is written twice.
    """
    unset = as_if_unset(history, initial, initials)
    if unset is not history:
        result = _by_writers(unset, model, level, budget, None, (), failed_cas)
        proof = result.certificate if level != SESSIONS else None
        if proof is not None:  # it names only positions, so it holds of the original history too
            proof = {**proof, "initial": initial, "initials": [list(pair) for pair in initials]}
        noted = (
            f"{result.reason} (Here null stands for the initial value.)"
            if result.violations
            else result.reason
        )
        return replace(result, certificate=proof, reason=noted)
    if level == SESSIONS:
        result = _session_guarantees(history)
        return replace(
            result, certificate=result.certificate and {**result.certificate, "keyed": history.keyed}
        )
    transactions, vague = as_transactions(history, model.name, level)
    if failed_cas == "observed":
        vague += sum(each.f == "cas" and each.status == "fail" for each in history)
    isolation = CAUSAL if level == CAUSAL else SEQUENTIAL_TRANSACTIONS
    result = check_isolation(transactions, RwRegister(), consistency=isolation, budget=budget)
    reason = result.reason.replace(SEQUENTIAL_TRANSACTIONS, level)
    if result.valid is True:
        reason = f"The history satisfies {level}."
        # Leaving a comparison out weakens the history: a violation stands, but a valid verdict doesn't.
        if vague:
            reason = f"The reads and writes satisfy {level}, but the value seen by {vague} cas is unknown."
            result = replace(result, valid="unknown")
    proof = None if result.valid == "unknown" else _of_operations(result.certificate, history, model, level)
    return replace(result, checker=level, certificate=proof, reason=reason)


def _of_operations(
    proof: Mapping[str, Any] | None, history: History, model: Model, level: str
) -> dict[str, Any] | None:
    """Rewrite a certificate about transactions as one about the original operations."""
    if proof is None:
        return None
    if proof["kind"] == "linearizations":  # a single key, so one order of all operations
        proof = {**proof, "kind": "commit-order", "order": proof["keys"][0]["order"]}
        del proof["keys"]
    return {**proof, "model": model.name, "initial": None, "keyed": history.keyed, "consistency": level}


def as_if_unset(history: History, initial: Any, initials: Iterable[tuple[Any, Any]]) -> History:
    """Return an equivalent history whose registers begin as null, by swapping null and the initial value."""
    of_keys = {freeze(key): value for key, value in initials}
    begun = [of_keys.get(freeze(key), initial) for key in history.keys]
    if all(value is None for value in begun):
        return history
    values = list(history.values)
    results = list(history.results)
    functions = list(history.f)
    for index, operation in enumerate(history):
        start = begun[history.key[index]]
        if operation.f == "delete":
            functions[index] = len(history.functions)
            values[index] = start
        elif operation.f == "cas":
            values[index] = [_swapped(each, start) for each in operation.value]
        elif operation.f in WRITES:
            values[index] = _swapped(operation.value, start)
        elif operation.status == "ok":
            results[index] = _swapped(operation.result, start)
    return replace(
        history,
        f=array("q", functions),
        functions=(*history.functions, "write"),
        values=values,
        results=results,
    )


def _swapped(value: Any, start: Any) -> Any:
    return start if value is None else None if same(value, start) else value


def _session_guarantees(history: History) -> CheckResult:
    prop = SessionGuarantees()
    run = Run(members=(), operations=history, notes={})
    result = decide(prop, run)
    if result.valid is False:
        return replace(result, operations=len(history))
    missing = prop.untested(run) and f"{prop.untested(run)}, so nothing was tested."
    if other := next((each for each in history if each.f not in (*READS, *WRITES)), None):
        missing = (
            f"Session guarantees can only be checked on reads and writes, but position {other.invoke} has a "
            f"{other.f}."
        )
    return replace(
        result,
        valid="unknown" if missing else True,
        reason=missing or "No session read a value older than one that it had already written or read.",
        certificate=None if missing else {"kind": "promise-kept", "promise": prop.name, "notes": {}},
        operations=len(history),
    )


def as_transactions(history: History, model: str, level: str) -> tuple[History, int]:
    """Return each operation as a transaction, and the number of cas whose comparison that leaves out.

    Raises:
        ModelMismatch: there are other operations.
    """
    values: list[Any] = []
    results: list[Any] = []
    vague = 0
    for operation in history:
        key = operation.key if type(operation.key) in (str, int) else json.dumps(operation.key)
        key = "register" if operation.key is None else key
        if operation.f in READS:
            asked = [["r", key, None]]
            returned = [["r", key, operation.result]]
        elif operation.f in WRITES:
            asked = returned = [["w", key, None if operation.f == "delete" else operation.value]]
        elif operation.f == "cas":
            old, new = operation.value
            sure = operation.status == "ok" and operation.applied
            vague += not sure and operation.status != "fail"
            asked = [["r", key, None], ["w", key, new]]
            returned = [["r", key, old], ["w", key, new]]
            if not sure and operation.status == "ok":
                asked = returned = []
        else:
            raise ModelMismatch(
                f"The operation at position {operation.invoke} is {operation.f!r}, but {level} can only be "
                f"checked on the reads, writes and cas of a {model}."
            )
        values.append(asked)
        results.append(returned if operation.status == "ok" else None)
    return (
        replace(
            history,
            f=array("q", bytes(8 * len(history))),
            key=array("q", bytes(8 * len(history))),
            values=values,
            results=results,
            unapplied=frozenset(),
            functions=("txn",),
            keys=(None,),
        ),
        vague,
    )
