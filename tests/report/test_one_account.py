"""One violation leads in every account of a failure."""

import pytest

from splitbrain import load_history
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.findings.fingerprint import fingerprint
from splitbrain.verdict import Verdict, conclude

ELECTED = Violation("ES", "Two leaders.", {"notes": [{"kind": "elected", "node": "n1", "line": 1}]})
STALE = Violation("LIN", "A stale read.", {"operations": [{"position": 4, "status": "ok", "complete": 5}]})
CRASHED = Violation("CRASH", "n1 exited.", {"status": "signal 6", "time": 3 * 10**9})
STALLED = Violation("LIVE", "No progress.", {"operations": [{"position": 4, "status": "ok"}], "waiting": 1})


def failed(*violations):
    return [CheckResult(found.kind, False, "", found.summary, [found]) for found in violations]


@pytest.mark.parametrize(
    ("violations", "leading"),
    [([STALE, ELECTED], ELECTED), ([STALLED, STALE], STALE), ([STALE, ELECTED, CRASHED], CRASHED)],
)
def test_the_violation_that_decides_the_finding_leads_and_the_finding_keeps_its_id(violations, leading):
    verdict = conclude(failed(*violations))
    assert (verdict.violations[0], verdict.reason) == (leading, leading.summary)
    as_checked = [violation.to_json() for violation in violations]
    assert fingerprint("db", verdict.to_json()["violations"]) == fingerprint("db", as_checked)
    assert Verdict.from_json(verdict.to_json()).violations == verdict.violations


@pytest.mark.parametrize(
    ("other", "fault_began", "is_named"),
    [(STALE, 2.0, True), (STALE, 1.2, False), (STALE, 4.0, False), (STALLED, 2.0, False)],
)
def test_a_violation_before_any_fault_is_named_if_a_later_one_leads(other, fault_began, is_named):
    operations = [{"position": 4, "time": 1.0, "end_time": 1.5}]
    context = {"faults": [{"began": fault_began}], "operations": operations}
    reason = conclude(failed(other, CRASHED), context=context).reason
    earlier = " Another violation came earlier, before any fault: A stale read." if is_named else ""
    assert reason == f"n1 exited.{earlier}"


def test_a_file_names_the_violation_that_was_complete_before_its_nemesis_began():
    entries = [{"process": 0, "type": kind, "f": "read"} for _ in range(3) for kind in ("invoke", "ok")]
    history = load_history([*entries, {"process": "nemesis", "type": "info", "f": "start-partition"}])
    later = Violation(
        "LIN", "A lost write.", {"operations": [{"position": 7, "status": "ok", "complete": 8}]}
    )
    reason = conclude(failed(later, STALE), history=history).reason
    assert reason == "A lost write. Another violation came earlier, before any fault: A stale read."
