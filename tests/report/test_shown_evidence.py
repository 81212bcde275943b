"""Evidence reaches the reader as sentences, tables and quotations, and never as the fields of its JSON."""

import pytest

import splitbrain
from splitbrain.checkers.workloads.sets import LOST
from splitbrain.histories import build_history
from splitbrain.report.verdict import render_verdict
from splitbrain.report.witness.labels import value_text
from splitbrain.report.witness.page import render_page
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed
from splitbrain.verdict import KINDS
from tests.report.test_page import seen

RAW = 24655803405
FIELDS = {
    **dict.fromkeys(("from", "to", "time", "last_success", "stuck", "added_later"), RAW),
    "during": [f"kill-{RAW}"],
    "signature": {"seen": RAW, "shape": "read"},
    "nodes": ["n1", "n3"],
    "errors": "7 times: store is read-only",
    "log of n1": "lock file exists",
}


def outputs(kind, evidence):
    """Return what the terminal, `--verbose` and the page show of a violation."""
    violation = {"kind": kind, "summary": "It broke.", "evidence": evidence}
    verdict = {"valid": False, "reason": "It broke.", "file": "a.jsonl", "violations": [violation]}
    history = build_history([{"process": 0, "type": kind, "f": "read"} for kind in ("invoke", "ok")])
    printed = [
        render_verdict(typed(StoredVerdict, verdict), width=200, verbose=verbose) for verbose in (False, True)
    ]
    return [*printed, seen(render_page(typed(StoredVerdict, verdict), history)).text]


@pytest.mark.parametrize("kind", [*KINDS, LOST])
def test_no_kind_of_violation_shows_a_raw_field(kind):
    of_workload = {} if kind in KINDS else {"anomaly": kind}
    for text in outputs(kind, FIELDS | of_workload):
        assert str(RAW) not in text
        assert "added_later" not in text
        assert "store is read-only" in text
        assert "lock file exists" in text
        assert "The requests that failed went to n1 and n3." in text


def test_the_evidence_of_a_user_s_own_kind_is_shown():
    assert all("37 in stock" in text for text in outputs("OVERSOLD", {"shelf": "37 in stock"}))


def adds_and_a_read(count, found):
    calls = [*(("add", element, element) for element in range(count)), ("read", None, found)]
    return [
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, argument, result in calls
        for kind, value in (("invoke", argument), ("ok", result))
    ]


def test_a_set_says_how_many_elements_are_lost():
    reason = splitbrain.check(adds_and_a_read(8, [0, 1, 6, 7])).reason
    assert "it lacks 4 acknowledged elements: 2, 3, 4 and 5" in reason


def test_a_drawing_lists_at_most_eight_of_the_elements_that_a_node_lacks():
    lines = adds_and_a_read(1000, list(range(10)))
    lines += [line | {"process": 1} for line in adds_and_a_read(0, list(range(1000)))]
    lines[-4:] = [line | {"final": True} for line in lines[-4:]]
    text = " ".join(str(splitbrain.check(lines, model="g-set")).split())
    assert "without 10, 11, 12, 13, 14, 15, 16, 17 and 982 more" in text
    assert ", 18," not in text


def test_a_label_keeps_whole_elements_however_many_are_mentioned():
    numbers = list(range(1000, 1500))
    *first, gap, last = value_text(numbers, set(map(str, numbers))).strip("[]").split(", ")
    assert (first, gap, last) == (list(map(str, numbers[: len(first)])), "…", "1499")


def test_a_member_that_stays_behind_is_dated_by_its_stall_and_not_by_a_peer_s_note():
    note = {
        "node": "n1",
        "line": 3,
        "time": 897_000_000,
        "kind": "applied",
        "fields": {},
        "says": "it is ahead",
    }
    evidence = {"notes": [note], "nodes": ["n2"], "from": 2_800_000_000, "time": 9_000_000_000}
    violation = {"kind": "LAG", "summary": "n2 did not catch up.", "evidence": evidence}
    verdict = {"valid": False, "reason": "", "violations": [violation], "context": {"faults": []}}
    assert "The stall began at 2.8" in render_verdict(typed(StoredVerdict, verdict), width=200)
