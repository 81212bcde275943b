"""The one order of a verdict's violations. Every command, page and remark leads with the first.

The violation that decides a run's finding leads (`fingerprint.nearest`): of a real server the first in time,
and else the one nearest to the cause. Among the witnesses of that same finding, the easiest to follow leads,
so this order never changes a finding's ID. A file has no finding, so there the shortest cycle may lead too.

A *check* is the result of one checker, with its violations. A *witness* is the few operations that prove a
violation. `put_clearest_first` replaces the leading violation by an equivalent one in two cases:

- A *missed write*, such as a stale read, has a `SYMPTOM` in its evidence. Unless it is a real server's, which
  has a `SIGNATURE`, the witness with ordinary values and the fewest operations leads.
- For an anomaly of isolation in a history file, the shortest cycle (`circle`) of the same class leads.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.isolation import levels

from .fingerprint import SIGNATURE, nearest, shape_of
from .titles import SYMPTOM, agreeing_with_title

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.result import CheckResult, Violation

UNUSUAL_VALUE = re.compile(r"\w{8}|-\d|\\|''")
"""A long or negative number, and a long, escaped or empty text."""


def leading_check(checks: Sequence[CheckResult]) -> CheckResult:
    """Return the check whose first violation leads. Some check must have one."""
    failed = [check for check in checks if check.violations]
    return failed[_nearest([check.violations[0] for check in failed])]


def put_clearest_first(check: CheckResult, *, is_of_file: bool = False) -> CheckResult:
    """Return a check that begins with its leading violation, and whose reason tells of that one."""
    violations = check.violations
    leading = violations[_nearest(violations)]
    if SYMPTOM in leading.evidence and SIGNATURE not in leading.evidence:
        leading = _simplest_missed_write(leading, violations)
    elif is_of_file and _anomaly(leading):
        # Only an anomaly of the same class rules out the same levels, which the reason names.
        alike = (violation for violation in violations if _anomaly(violation) == _anomaly(leading))
        leading = min(alike, key=lambda violation: len(violation.evidence.get("circle", ())))
    first = violations[0]
    if leading is first:
        return check
    reason = leading.summary
    if leading.kind == first.kind and first.summary in check.reason:
        reason = check.reason.replace(first.summary, leading.summary)
    others = [violation for violation in violations if violation is not leading]
    return replace(check, reason=reason, violations=(leading, *others))


def _nearest(violations: Sequence[Violation]) -> int:
    """Return the index of the violation that decides the finding."""
    documents = [violation.to_json() for violation in violations]
    return documents.index(dict(nearest(documents)))


def _simplest_missed_write(first: Violation, violations: Sequence[Violation]) -> Violation:
    """Choose the key with ordinary values and the fewest operations, if it bears out the finding's title."""
    finding = _finding(first)
    alike = [other for other in violations if SYMPTOM in other.evidence and _finding(other) == finding]
    agreeing = agreeing_with_title([violation.to_json() for violation in alike])
    return min((violation for violation in alike if violation.to_json() in agreeing), key=_difficulty)


def _finding(violation: Violation) -> tuple[str, str, set[str]]:
    """Return all that the ID of a missed write depends on, in any system."""
    edges = {edge["why"] for edge in violation.evidence.get("circle", ())}
    return violation.kind, shape_of(violation.to_json()), edges


def _difficulty(violation: Violation) -> tuple[bool, int]:
    """Return a sort key: witnesses without unusual values first, and then those with fewer operations."""
    operations = violation.evidence["operations"]
    values = ascii([violation.evidence.get("key"), *((op["value"], op["result"]) for op in operations)])
    return bool(UNUSUAL_VALUE.search(values)), len(operations)


def _anomaly(violation: Violation) -> str:
    """Return an anomaly's class, such as `G-single` for `G-single-realtime`. Other violations have ""."""
    name = str(violation.evidence.get("anomaly", ""))
    return name.removesuffix(levels.PROCESS).removesuffix(levels.REALTIME)
