"""Tells a lost write from a stale read, by what clients saw of the key afterwards.

Both look the same to the checker: a read or a cas, the blamed operation, misses a write that came before it.
The few operations that prove this are the witness. The symptom only chooses the wording of a title
(`findings/titles.py`). It changes no verdict, and no finding's ID.

    stale read   a later operation found the write, so the system still had it. Or the old value was found
                 again after a further write, so some copy lags behind
    lost write   nobody found the write again, and another client found the old value too, or a cas built on
                 the old value, or the key ended with it

Say `write 1` and then `write 2` succeed, and a read returns 1. If the next read returns 2, the first was
stale. If another client reads 1 as well, and nobody reads 2, the write was lost. If the key was overwritten
before either could show, the history doesn't tell, and the symptom is `MISSED_WRITE`.

A node that is cut off, or has just been paused, may be the only one to lack the write. So its answers can
show a stale read, but never a lost write.

An operation's `invoke` and `complete` are positions in the history.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any

from ..store.findings.titles import (
    LOST_WRITE,
    MISSED_WRITE,
    READS,
    STALE_READ,
    SYMPTOM,
    UNWRITTEN,
    WRITTEN_AS_OFTEN,
    missed_a_write,
    repeated_values,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from splitbrain.checkers.result import CheckResult, Violation
    from splitbrain.histories import History
    from splitbrain.histories.history import Operation

MAX_EARLIER_WRITES = MAX_LATER_ANSWERS = 50
"""The most writes before a wrong answer, and answers after it, that are examined.

Each write is compared with each answer, and a key may have many thousands of both.
"""


def with_symptoms(result: CheckResult, history: History, isolated: Collection[int] = ()) -> CheckResult:
    """Mark each violation in which an operation missed a write as a stale read or a lost write, if known.

    `isolated` has the positions of the operations that were answered by a node that was cut off or paused.
    """
    if any(repeated_values(violation.evidence) for violation in result.violations):
        result = replace(result, violations=tuple(map(with_repetitions_explained, result.violations)))
    keys = [
        violation.evidence.get("key") for violation in result.violations if missed_a_write(violation.evidence)
    ]
    if not keys:
        return result
    operations = [op for op in history if op.key in keys and op.status != "fail"]
    named = (_name_symptom(violation, operations, isolated) for violation in result.violations)
    return replace(result, violations=tuple(named))


def with_repetitions_explained(violation: Violation) -> Violation:
    """Note in a violation's evidence if each value that was found several times was written as often."""
    evidence = violation.evidence
    writes = Counter(repr(operation.get("value")) for operation in evidence.get("operations", ()))
    repeated = repeated_values(evidence)
    if not repeated or any(count > writes[value] for value, count in repeated.items()):
        return violation
    return replace(violation, evidence={**evidence, WRITTEN_AS_OFTEN: True})


def _name_symptom(
    violation: Violation, operations: Sequence[Operation], isolated: Collection[int]
) -> Violation:
    evidence = violation.evidence
    on_key = [op for op in operations if op.key == evidence.get("key")]
    # `stuck` is the position of the operation that the checker could not order.
    blamed = next((op for op in on_key if op.invoke == evidence.get("stuck")), None)
    if blamed is None or not missed_a_write(evidence):
        return violation
    in_witness = {op["position"] for op in evidence["operations"]}
    return replace(violation, evidence={**evidence, SYMPTOM: _classify(blamed, on_key, in_witness, isolated)})


def _classify(
    blamed: Operation, on_key: Sequence[Operation], in_witness: Collection[int], isolated: Collection[int]
) -> str:
    """Return whether the `blamed` operation, which missed a write, shows a stale read or a lost write.

    The module's docstring has the rules.
    """
    writes = [op for op in on_key if op.f not in READS and op.applied and op is not blamed]
    # Only the `earlier` writes had certainly taken effect. A later answer proves nothing if one of the other,
    # `uncertain` writes can have put its value there.
    earlier = {op.invoke: op for op in writes if op.invoke in in_witness or _has_returned_before(op, blamed)}
    uncertain = [op for op in writes if op.invoke not in earlier and op.f not in ("append", "add")]
    later_answers = _later_answers(blamed, on_key, uncertain)
    if not _shows_the_value(blamed):  # a refused cas shows only that its expected value was not there
        expected = _cas_arguments(blamed)[0]
        return STALE_READ if any(_value_seen(op) == expected for op in later_answers) else MISSED_WRITE

    old_value = _value_seen(blamed)
    # A number that no write explains is another symptom. 0 may be the key's initial value.
    is_nonzero_number = isinstance(old_value, int) and old_value != 0
    if is_nonzero_number and not any(_shows_in(write, old_value) for write in writes):
        return UNWRITTEN

    # Stale: a later operation found a write that the blamed one had missed.
    recent_writes = list(earlier.values())[-MAX_EARLIER_WRITES:]
    missed_writes = [write for write in recent_writes if not _shows_in(write, old_value)]
    if any(_shows_in(write, _value_seen(op)) for op in later_answers for write in missed_writes):
        return STALE_READ

    # Stale: the old value was found again after a further write.
    further_writes = [op for op in writes if op.status == "ok" and not _has_returned_before(op, blamed)]
    overwrites = [op for op in further_writes if _has_returned_before(blamed, op)]
    overwritten_at = min((op.complete or inf for op in overwrites), default=inf)
    agreeing = [op for op in later_answers if _value_seen(op) == old_value]
    # That doesn't hold for an empty key, which a delete or another loss of all data may have emptied again.
    if old_value is not None and any(op.invoke > overwritten_at for op in agreeing):
        return STALE_READ

    # Lost: the old value has taken the place of the write.
    of_connected_nodes = [op for op in agreeing if op.invoke not in isolated]
    another_client_agrees = any(
        op.process != blamed.process and op.invoke < overwritten_at for op in of_connected_nodes
    )
    key_ended_with_it = not further_writes
    is_conclusive = blamed.invoke not in isolated and (blamed.f == "cas" or key_ended_with_it)
    if another_client_agrees or is_conclusive:
        return LOST_WRITE
    return MISSED_WRITE


def _later_answers(
    blamed: Operation, on_key: Sequence[Operation], uncertain: Sequence[Operation]
) -> list[Operation]:
    """Return the operations after `blamed` that show the key's value, such as reads.

    One is left out if an `uncertain` write, which may have taken effect at any time, explains its value.
    """
    later = [op for op in on_key if op.invoke > blamed.invoke and _shows_the_value(op)][:MAX_LATER_ANSWERS]
    return [op for op in later if not any(_shows_in(write, _value_seen(op)) for write in uncertain)]


def _has_returned_before(first: Operation, second: Operation) -> bool:
    return first.status == "ok" and (first.complete or inf) < second.invoke


def _shows_the_value(operation: Operation) -> bool:
    return operation.status == "ok" and (operation.f in READS or (operation.f == "cas" and operation.applied))


def _value_seen(operation: Operation) -> Any:
    return _cas_arguments(operation)[0] if operation.f == "cas" else operation.result


def _cas_arguments(cas: Operation) -> Sequence[Any]:
    """Return the expected value of a cas, and the new one. A user's model may give it other arguments."""
    return cas.value if isinstance(cas.value, list | tuple) and cas.value else (None, None)


def _shows_in(write: Operation, value: Any) -> bool:
    """Return whether a value shows that a write has taken effect. None never does: it has too many causes."""
    written = _cas_arguments(write)[-1] if write.f == "cas" else write.value
    if isinstance(value, str) and isinstance(written, str) and write.f == "append":
        return written in value
    return value is not None and (value == written or (isinstance(value, list) and written in value))
