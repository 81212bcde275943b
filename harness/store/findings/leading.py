"""Decides which violation of a verdict leads: the one that every command and page shows first.

A check is the result of one checker, with its violations. A witness is the few operations that prove a
violation. A finding is all failures that look like the same bug. It has an ID and a title, and a failed run
is filed under one finding. The leading violation is chosen in two steps.

First, `fingerprint.nearest` picks the violation that decides the run's finding. Of a real server that is the
first in time. Otherwise it is the one nearest to the cause: a crash, then a violation in the nodes' notes,
then one in the history, and then an outage.

Second, `put_clearest_first` may replace it by an equivalent one that is easier to follow:

- For a missed write, such as a stale read, the witness with ordinary values and the fewest operations
  leads. It must have the same finding, so this never changes a finding's ID. A real server's is not replaced.
- For an anomaly of isolation in a history file, the shortest cycle (`circle`) of the same class leads. A file
  has no finding that could change.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.isolation import levels

from .fingerprint import nearest
from .shapes import SIGNATURE, shape_of
from .titles import SYMPTOM, agreeing_with_title

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.result import CheckResult, Violation

UNUSUAL_VALUE = re.compile(r"\w{8}|-\d|\\|''")
"""Matches values that make a witness hard to read: long or negative numbers, long, escaped or empty texts."""


def leading_check(checks: Sequence[CheckResult]) -> CheckResult:
    """Return the check whose first violation should open the verdict. Some check must have a violation."""
    failed = [check for check in checks if check.violations]
    return failed[_nearest([check.violations[0] for check in failed])]


def put_clearest_first(check: CheckResult, *, is_of_file: bool = False) -> CheckResult:
    """Return a check's result with the violation to show first in front, and a reason that describes it."""
    violations = check.violations
    leading = violations[_nearest(violations)]
    if _is_missed_write(leading) and not _is_of_real_server(leading):
        leading = _simplest_missed_write(leading, violations)
    elif is_of_file and _anomaly(leading):
        leading = _shortest_cycle(leading, violations)
    first = violations[0]
    if leading is first:
        return check
    reason = leading.summary
    if leading.kind == first.kind and first.summary in check.reason:
        reason = check.reason.replace(first.summary, leading.summary)
    others = [violation for violation in violations if violation is not leading]
    return replace(check, reason=reason, violations=(leading, *others))


def _nearest(violations: Sequence[Violation]) -> int:
    """Return the index of a run's main violation, as `fingerprint.nearest` chooses it."""
    return violations.index(nearest(violations))


def _is_missed_write(violation: Violation) -> bool:
    """Return whether a violation is a read or a cas that failed to see an earlier write.

    Those are the only violations to whose evidence `judging/symptoms.py` adds a symptom.
    """
    return SYMPTOM in violation.evidence


def _is_of_real_server(violation: Violation) -> bool:
    """Return whether a violation comes from a run of a real server.

    Those are the only violations to whose evidence `judging/signatures.py` adds a signature.
    """
    return SIGNATURE in violation.evidence


def _simplest_missed_write(leading: Violation, violations: Sequence[Violation]) -> Violation:
    """Return the violation with the most readable witness, among those of the same bug as `leading`.

    Only violations in which a read or a cas missed a write are considered.
    """
    missed_writes = [violation for violation in violations if _is_missed_write(violation)]
    same_finding = [violation for violation in missed_writes if _have_same_finding(violation, leading)]
    return min(_fitting_the_title(same_finding), key=_difficulty)


def _fitting_the_title(witnesses: Sequence[Violation]) -> list[Violation]:
    """Return those of one finding's `witnesses` that don't contradict the title chosen for the finding.

    For example, a finding with the title "lost write" must not be shown with the witness of a "stale read".
    The title is taken from one of the witnesses, so the result is never empty.
    """
    return agreeing_with_title(witnesses)


def _have_same_finding(one: Violation, other: Violation) -> bool:
    """Return whether two violations of one run, in which a write was missed, would get the same finding ID.

    Except for real servers, an ID is made of the system, the kind of violation, and its evidence without
    names and values. For some systems it also depends on the reasons for the edges in the evidence's cycle.
    The system is not known here, so those reasons are always compared.
    """
    return (
        one.kind == other.kind
        and shape_of(one) == shape_of(other)
        and _reasons_of_edges(one) == _reasons_of_edges(other)
    )


def _reasons_of_edges(violation: Violation) -> set[str]:
    return {edge["why"] for edge in violation.evidence.get("circle", ())}


def _difficulty(violation: Violation) -> tuple[bool, int]:
    """Return a sort key that puts the violation with the most readable witness first.

    Witnesses without long, negative, escaped or empty values come first, and then those with fewer
    operations.
    """
    operations = violation.evidence["operations"]
    values = ascii([violation.evidence.get("key"), *((op["value"], op["result"]) for op in operations)])
    return bool(UNUSUAL_VALUE.search(values)), len(operations)


def _shortest_cycle(leading: Violation, violations: Sequence[Violation]) -> Violation:
    """Return the anomaly with the shortest cycle among those of the same class as `leading`."""
    # Only an anomaly of the same class rules out the same levels, which the check's reason names.
    same_class = (violation for violation in violations if _anomaly(violation) == _anomaly(leading))
    return min(same_class, key=lambda violation: len(violation.evidence.get("circle", ())))


def _anomaly(violation: Violation) -> str:
    """Return an anomaly's class, such as `G-single` for `G-single-realtime`. Other violations have ""."""
    name = str(violation.evidence.get("anomaly", ""))
    return name.removesuffix(levels.PROCESS).removesuffix(levels.REALTIME)
