"""Each anomaly of list-append in the smallest history that has it; one that differs by a read has none."""

import json

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.models import ListAppend
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from splitbrain.verdict import conclude

OK, FAIL = "ok", "fail"


def at_once(transactions, ends=()):
    """Return a history in which each process runs one transaction, all at the same time."""
    lines = [
        {"process": number, "type": "invoke", "f": "txn", "value": _asked(actions)}
        for number, actions in enumerate(transactions)
    ]
    done = [
        {**line, "type": kind, "value": actions if kind == OK else line["value"]}
        for line, actions, kind in zip(
            lines, transactions, [*ends, *[OK] * (len(lines) - len(ends))], strict=True
        )
    ]
    return build_history(lines + done, keyed="no")


def one_by_one(*transactions):
    """Return a history of processes and their transactions, each completed before the next one begins."""
    return build_history(
        [
            {
                "process": process,
                "type": kind,
                "f": "txn",
                "value": _asked(actions) if kind == "invoke" else actions,
            }
            for process, actions in transactions
            for kind in ("invoke", OK)
        ],
        keyed="no",
    )


def _asked(actions):
    return [[f, key, None if f == "r" else value] for f, key, value in actions]


def r(key, *found):
    return ["r", key, list(found)]


def a(key, element):
    return ["append", key, element]


AT_ONCE = {
    "duplicate-elements": ([[a("x", 1)], [r("x", 1, 1)]], [[a("x", 1)], [r("x", 1)]], None),
    "garbage-read": ([[r("x", 1)]], [[r("x")]], None),
    "incompatible-order": (
        [[a("x", 1)], [a("x", 2)], [r("x", 1, 2)], [r("x", 2)]],
        [[a("x", 1)], [a("x", 2)], [r("x", 1, 2)], [r("x", 1)]],
        None,
    ),
    "G1b": (
        [[a("x", 1), a("x", 2)], [r("x", 1)]],
        [[a("x", 1), a("x", 2)], [r("x", 1, 2)]],
        "read-uncommitted",
    ),
    "internal": ([[a("x", 1), r("x")]], [[a("x", 1), r("x", 1)]], "monotonic-atomic-view"),
    "lost-update": (
        [[r("x"), a("x", 1)], [r("x"), a("x", 2)]],
        [[r("x"), a("x", 1)], [r("x", 1), a("x", 2)]],
        "causal",
    ),
    "G0": (
        [[a("x", 1), a("y", 1)], [a("x", 2), a("y", 2)], [r("x", 1, 2), r("y", 2, 1)]],
        [[a("x", 1), a("y", 1)], [a("x", 2), a("y", 2)], [r("x", 1, 2), r("y", 1, 2)]],
        None,
    ),
    "G1c": (
        [[a("x", 1), r("y", 1)], [a("y", 1), r("x", 1)]],
        [[a("x", 1), r("y")], [a("y", 1), r("x", 1)]],
        "read-uncommitted",
    ),
    "G-single": (
        [[a("x", 1), a("y", 1)], [r("x"), r("y", 1)]],
        [[a("x", 1), a("y", 1)], [r("x", 1), r("y", 1)]],
        "monotonic-atomic-view",
    ),
    "G-nonadjacent": (
        [[a("x", 1)], [a("y", 1)], [r("x", 1), r("y")], [r("x"), r("y", 1)]],
        [[a("x", 1)], [a("y", 1)], [r("x", 1), r("y")], [r("x", 1), r("y", 1)]],
        "parallel-snapshot-isolation",
    ),
    "G2-item": (
        [[r("x"), a("y", 1)], [r("y"), a("x", 1)]],
        [[r("x", 1), a("y", 1)], [r("y"), a("x", 1)]],
        "strong-snapshot-isolation",
    ),
}
"""Of each anomaly a history, one without it, and the strongest level that the first one has."""


@pytest.mark.parametrize("anomaly", AT_ONCE)
def test_an_anomaly_is_named_where_it_is(anomaly):
    shown, close, level = AT_ONCE[anomaly]
    _is_named(at_once(shown), anomaly, level)
    assert check_isolation(at_once(close), ListAppend).valid is True


def test_a_read_of_what_was_aborted_is_named():
    _is_named(at_once([[a("x", 1)], [r("x", 1)]], [FAIL]), "G1a", "read-uncommitted")
    assert check_isolation(at_once([[a("x", 1)], [r("x")]], [FAIL]), ListAppend).valid is True


def test_an_append_behind_an_aborted_one_is_a_dirty_update():
    history = at_once([[a("x", 1)], [a("x", 2)], [r("x", 1, 2)]], [FAIL])
    found = [each.evidence["anomaly"] for each in check_isolation(history, ListAppend).violations]
    assert found == ["G1a", "dirty-update"]


def test_a_stale_read_breaks_the_order_of_time_and_in_one_session_that_of_the_session():
    _is_named(one_by_one((0, [a("x", 1)]), (1, [r("x")])), "G-single-realtime", "strong-session-serializable")
    _is_named(one_by_one((0, [a("x", 1)]), (0, [r("x")])), "G-single-process", "serializable")
    assert check_isolation(one_by_one((0, [a("x", 1)]), (0, [r("x", 1)])), ListAppend).valid is True


def _is_named(history, anomaly, level):
    result = check_isolation(history, ListAppend)
    assert result.valid is False
    assert anomaly in [each.evidence["anomaly"] for each in result.violations]
    assert result.reason.endswith(
        f"satisfies the weaker level {level}." if level else " and all weaker levels."
    )
    verification = verify(json.loads(json.dumps(result.certificate)), history)
    assert verification.holds is True, verification.reason


def test_a_run_of_session_edges_is_one_edge():
    history = one_by_one((0, [a("x", 1)]), (0, [a("y", 1)]), (0, [a("z", 1)]), (0, [r("x")]))
    _is_named(history, "G-single-process", "serializable")
    cycle = check_isolation(history, ListAppend).violations[0].evidence["circle"]
    assert [(each["from"], each["why"]) for each in cycle] == [(6, "rw"), (0, "process")]


def test_a_stale_read_is_also_shown_by_real_time_where_that_is_shorter():
    history = one_by_one((0, [a("x", 1)]), (0, [a("y", 1)]), (1, [r("y", 1)]), (1, [r("x")]))
    violations = conclude([check_isolation(history, ListAppend)], history=history).violations
    shown = [(found.evidence["anomaly"], len(found.evidence["circle"])) for found in violations]
    assert shown == [("G-single-realtime", 2), ("G-single-process", 4)]


def test_an_element_appended_twice_leaves_the_decision_to_the_search():
    result = check_isolation(at_once([[a("x", 1)], [a("x", 1)], [r("x", 1, 1)]]), ListAppend)
    assert result.valid == "unknown"
    assert "a read doesn't show which of the two appends it saw" in result.reason


def test_a_history_in_which_nothing_completed_is_unknown():
    result = check_isolation(at_once([[a("x", 1)], [r("x")]], ["info", FAIL]), ListAppend)
    assert result.valid == "unknown"
    assert "nothing was tested" in result.reason


def test_on_snapshots_one_of_two_transactions_that_appended_to_a_list_saw_the_other():
    """Nobody read x, so either may have been first, and each missed something of the other."""
    blind = at_once(
        [
            [["append", "z", 1], ["append", "x", 2], ["r", "y", []]],
            [["r", "z", []], ["append", "y", 3], ["append", "x", 4]],
        ]
    )
    for level in ("parallel-snapshot-isolation", "snapshot-isolation"):
        found = check_isolation(blind, ListAppend, consistency=level)
        assert found.valid is False
        assert len(found.violations[0].evidence["explanation"]) == 2
        assert verify(json.loads(json.dumps(found.certificate)), blind).holds is True
    found = check_isolation(blind, ListAppend, consistency="causal")
    assert found.valid is True


def test_a_view_that_went_back_to_the_beginning_is_proved():
    back = at_once([[["append", "x", 2]], [["r", "x", [2]], ["r", "x", []], ["append", "x", 4]]])
    found = check_isolation(back, ListAppend, consistency="monotonic-atomic-view")
    assert found.violations[0].evidence["anomaly"] == "G-monotonic"
    assert verify(json.loads(json.dumps(found.certificate)), back).holds is True
