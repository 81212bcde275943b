"""Finds a key that a simulated system can't read any more. `rules/keys.py` does that for real runs.

A simulated run ends by reading every key, and repeats a read that fails (`simulation/phases.py`). A shrunk
run only lists its operations, so the rule looks at the history alone, and not at the phases.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.checkers.values import name_of_key
from splitbrain.histories.history import OK

from .gather import attempt_of
from .rules.attempts import FOREVER, READS, Attempt, commonest_errors
from .rules.objections import seconds
from .rules.thresholds import MIN_ABORTS, MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.liveness import HealthySpan
    from splitbrain.histories import History

LAST_OPERATIONS = 2000
"""The repeated reads are among this many last operations. Most runs have no failure there."""


def check_keys(spans: Sequence[HealthySpan], history: History, bound: int) -> list[CheckResult]:
    """Return a failed check if a written key was refused for `bound` nanoseconds, and never served again.

    The nodes must have been healthy meanwhile, and have served other keys.
    """
    if sum(status != OK for status in history.status[-LAST_OPERATIONS:]) < MIN_REFUSALS:
        return []
    attempts = [attempt_of(operation, "") for operation in history]
    by_key: dict[str, list[Attempt]] = defaultdict(list)
    for attempt in attempts:
        by_key[repr(attempt.key)].append(attempt)
    violations = []
    for own in by_key.values():
        served = max((each.invoked for each in own if each.kind in READS and each.status == "ok"), default=-1)
        written = _lasting_write(own)
        if written is None:
            continue
        since = max(served, written.ended)
        refused = [
            each for each in own if each.kind in READS and since < each.invoked and each.ended < FOREVER
        ]
        if len(refused) < MIN_REFUSALS:
            continue
        within = ([each for each in refused if span.start <= each.invoked <= span.end] for span in spans)
        if proof := next((each for each in within if _proves(each, attempts, bound)), None):
            violations.append(_violation(written, proof))
    return (
        [CheckResult("keys", False, "healthy spans", violations[0].summary, violations)] if violations else []
    )


def _lasting_write(own: Sequence[Attempt]) -> Attempt | None:
    """Return a key's first acknowledged write after any delete. A node may refuse to read what is absent."""
    deletes = [each for each in own if each.f == "delete" and each.status != "fail"]
    deleted = max((each.ended if each.status == "ok" else FOREVER for each in deletes), default=-1)
    writes = (each for each in own if each.kind not in READS and each.status == "ok" and each.applied)
    return next((each for each in writes if each.invoked > deleted), None)


def _proves(refused: Sequence[Attempt], attempts: Sequence[Attempt], bound: int) -> bool:
    """Return whether these reads went on for long enough, while other keys were served."""
    if len(refused) < (MIN_ABORTS if any(each.is_abort for each in refused) else MIN_REFUSALS):
        return False
    first = refused[0].invoked
    last = refused[-1].invoked
    if last - first < bound or any(b.invoked - a.ended > bound // 2 for a, b in pairwise(refused)):
        return False
    served = [each.invoked for each in attempts if each.status == "ok" and first <= each.invoked <= last]
    return all(later - earlier <= bound // 2 for earlier, later in pairwise([first, *served, last]))


def _violation(written: Attempt, refused: Sequence[Attempt]) -> Violation:
    first, last = refused[0], refused[-1]
    error = next((text for text, _ in commonest_errors(each.error for each in refused)), "no error")
    summary = (
        f"The key {name_of_key(first.key)} can't be read any more: {len(refused):,} attempts in "
        f"{seconds(last.ended - first.invoked)} failed while other keys were served, with {error}."
    )
    cited = ((written, "acknowledged"), (first, str(first.error)), (last, str(last.error)))
    evidence = {
        "key": first.key,
        "time": first.invoked,
        "errors": error,
        "cited_operations": [{"position": one.position, "f": one.f, "says": says} for one, says in cited],
    }
    return Violation("UNREADABLE", summary, evidence)
