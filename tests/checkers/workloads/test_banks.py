"""The total of a bank whose accounts are read one at a time."""

import re

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models.workloads import PlainBank
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history

MOVE = {"from": "a", "to": "b", "amount": 3}


def checked(ending, *rounds):
    """Two accounts begin with 10. One transfer has that ending, and then both are read in rounds."""
    calls = [("read", [name], "ok", {name: 10}) for name in "ab"] + [("transfer", MOVE, ending, MOVE)]
    for balances in rounds:
        for name, balance in zip("ab", balances, strict=False):
            calls.append(("final-read", [name], "ok", {} if balance is None else {name: balance}))
    lines = []
    for process, (f, value, status, result) in enumerate(calls):
        lines.append({"process": process, "type": "invoke", "f": f, "value": value})
        lines.append({"process": process, "type": status, "f": f, "value": result})
    history = build_history(lines, keyed="no")
    result = check_history(history, PlainBank())
    assert result.certificate is None or verify(result.certificate, history).holds
    return result


def test_a_transfer_that_timed_out_may_take_effect_between_two_final_reads():
    assert "late transfer" in checked("info", (10, 13)).reason
    assert checked("info", (10, 13), (7, 13)).violations == []


def test_a_transfer_that_stays_half_done_is_named():
    result = checked("info", (10, 13), (10, 13))
    assert result.valid is False
    assert "add up to 23, but the bank began with 20" in result.reason
    assert "credited but not debited" in result.reason


def test_a_lost_transfer_is_found_although_the_total_is_right():
    assert {violation.kind for violation in checked("ok", (10, 10)).violations} == {"wrong-balance"}


def test_an_account_that_was_not_read_at_the_end_leaves_the_bank_undecided():
    result = checked("ok", (7,))
    assert result.valid == "unknown"
    assert "no final read of b" in result.reason.lower()


def test_a_read_may_show_a_transfer_that_is_refused_only_if_it_is_undone_in_the_end():
    assert checked("fail", (7, 10), (10, 10)).violations == []
    assert [violation.kind for violation in checked("fail", (7, 13)).violations] == ["wrong-balance"] * 2


def test_a_read_may_not_show_a_transfer_twice():
    assert {violation.kind for violation in checked("ok", (4, 13), (7, 13)).violations} == {
        "unexpected-balance"
    }


def test_an_account_that_is_missing_from_an_answer_is_told_as_missing():
    summaries = [violation.summary for violation in checked("ok", (None, 13)).violations]
    assert len(summaries) == 3
    assert all("a is missing" in summary and not re.search(r"\b0\b in|a=0", summary) for summary in summaries)
