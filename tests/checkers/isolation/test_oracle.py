"""The oracle knows the anomalies of the textbooks, and which levels allow them."""

import pytest

from splitbrain.histories import build_history
from tests.checkers.isolation.oracle import LEVELS, ORDERS, holds
from tests.checkers.isolation.small_transactions import lines_of


def at_once(*transactions):
    """Return a history in which each process runs one transaction, all at the same time."""
    lines = [
        {"process": n, "type": "invoke", "f": "txn", "value": value} for n, value in enumerate(transactions)
    ]
    return build_history(lines + [{**line, "type": "ok"} for line in lines])


def one_by_one(*transactions):
    """Return a history of (process, actions), each completed before the next begins."""
    lines = [{"process": process, "f": "txn", "value": value} for process, value in transactions]
    return build_history({**line, "type": kind} for line in lines for kind in ("invoke", "ok"))


def strongest(history, order="any"):
    """Name the strongest level that holds, after asking that all weaker ones do."""
    found = [level for level in LEVELS if (level, order) in holds(history)]
    assert found == list(LEVELS[: len(found)])
    return found[-1] if found else None


REGISTERS = {
    "dirty read of what nobody wrote": (None, [["r", "x", 1]]),
    "intermediate read": ("read-uncommitted", [["w", "x", 1], ["w", "x", 2]], [["r", "x", 1]]),
    "circular information flow": (
        "read-uncommitted",
        [["w", "x", 1], ["r", "y", 1]],
        [["w", "y", 1], ["r", "x", 1]],
    ),
    "non-monotonic view": (
        "read-committed",
        [["w", "x", 1], ["w", "y", 1]],
        [["r", "x", 1], ["r", "y", None]],
    ),
    "fractured read": (
        "monotonic-atomic-view",
        [["w", "x", 1], ["w", "y", 1]],
        [["r", "x", None], ["r", "y", 1]],
    ),
    "causality violation": (
        "read-atomic",
        [["w", "x", 1]],
        [["r", "x", 1], ["w", "y", 2]],
        [["r", "y", 2], ["r", "x", None]],
    ),
    "lost update": ("causal", [["r", "x", None], ["w", "x", 1]], [["r", "x", None], ["w", "x", 2]]),
    "long fork": (
        "parallel-snapshot-isolation",
        [["w", "x", 1]],
        [["w", "y", 2]],
        [["r", "x", 1], ["r", "y", None]],
        [["r", "x", None], ["r", "y", 2]],
    ),
    "write skew": (
        "snapshot-isolation",
        [["r", "x", None], ["w", "y", 1]],
        [["r", "y", None], ["w", "x", 2]],
    ),
    "nothing wrong": ("serializable", [["r", "x", None], ["w", "x", 1]], [["r", "x", 1], ["w", "x", 2]]),
}


@pytest.mark.parametrize("name", REGISTERS)
def test_anomalies_on_registers_leave_the_level_that_allows_them(name):
    level, *transactions = REGISTERS[name]
    assert strongest(at_once(*transactions)) == level


LISTS = {
    "garbage read": (None, [["r", "x", [1]]]),
    "incompatible order": (
        None,
        *([["append", "x", n]] for n in (1, 2)),
        [["r", "x", [1]]],
        [["r", "x", [2]]],
    ),
    "lost update": (
        "causal",
        [["r", "x", []], ["append", "x", 1]],
        [["r", "x", []], ["append", "x", 2]],
        [["r", "x", [1, 2]]],
    ),
    "write skew": (
        "snapshot-isolation",
        [["r", "x", []], ["append", "y", 1]],
        [["r", "y", []], ["append", "x", 2]],
    ),
    "own append not seen": ("monotonic-atomic-view", [["append", "x", 1], ["r", "x", []]]),
}


@pytest.mark.parametrize("name", LISTS)
def test_anomalies_on_lists_leave_the_level_that_allows_them(name):
    level, *transactions = LISTS[name]
    assert strongest(at_once(*transactions)) == level


def test_a_stale_read_is_serializable_but_not_in_the_order_of_its_session_or_of_time():
    history = one_by_one((0, [["w", "x", 1]]), (0, [["r", "x", None]]))
    assert strongest(history, "any") == "serializable"
    assert strongest(history, "session") == strongest(history, "real-time") == "monotonic-atomic-view"
    assert strongest(one_by_one((0, [["w", "x", 1]]), (1, [["r", "x", None]])), "session") == "serializable"


@pytest.mark.parametrize("lists", [False, True])
@pytest.mark.slow
def test_the_histories_satisfy_each_level_often_and_fail_it_often(lists):
    found = [holds(build_history(lines_of(seed, lists=lists))) for seed in range(300)]
    for level in LEVELS[1:]:
        for order in ORDERS:
            assert 20 < sum((level, order) in each for each in found) < 298, (level, order)
