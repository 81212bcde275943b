"""A stale read is called one, and no earlier crash is cited for it."""

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import Register
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.histories import build_history
from splitbrain.judging.remarks.disk_faults import last_strike
from splitbrain.judging.symptoms import with_symptoms

HISTORY = build_history(
    [
        {"process": process, "type": kind, "f": f, "key": "x", "value": value, "time": time}
        for process, kind, f, value, time in [
            (0, "invoke", "write", 1, 10),
            (0, "ok", "write", 1, 11),
            (1, "invoke", "read", None, 12),
            (1, "ok", "read", None, 13),
            (2, "invoke", "read", None, 14),
            (2, "ok", "read", None, 15),
        ]
    ]
)


@pytest.mark.parametrize(
    ("isolated", "symptom"), [((), "lost write"), ((2,), "lost write"), ((2, 4), "stale read or lost write")]
)
def test_answers_of_a_node_that_is_cut_off_show_no_lost_write(isolated, symptom):
    (violation,) = with_symptoms(check_history(HISTORY, Register()), HISTORY, isolated).violations
    assert violation.evidence["symptom"] == symptom


@pytest.mark.parametrize(("cleared", "is_cited"), [(9, False), (11, True)])
def test_a_crash_that_was_over_before_the_write_was_sent_is_not_cited(cleared, is_cited):
    seen = {"action": "PowerCut", "node": "n1", "outcome": {"lost": []}}
    cut = FaultRecord("cut", "power-cut", nodes=("n1",), began=5, cleared=cleared, evidence=(seen,))
    violations = check_history(HISTORY, Register()).violations
    assert (last_strike([cut], violations, HISTORY) is not None) == is_cited
