"""Each anomaly of registers in its smallest form is named, and rules out its level and no weaker one."""

import sys
from itertools import product
from random import Random

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.isolation.choices import MAX_GUESSES, Choices, NoOrderError, SolverMissingError
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.models import RwRegister
from splitbrain.histories import build_history

ANOMALIES = {
    "garbage-read": ("read-uncommitted", [["r", "x", 1]]),
    "G1b": ("read-committed", [["w", "x", 1], ["w", "x", 2]], [["r", "x", 1]]),
    "G1c": ("read-committed", [["w", "x", 1], ["r", "y", 1]], [["w", "y", 1], ["r", "x", 1]]),
    "G-monotonic": (
        "monotonic-atomic-view",
        [["w", "x", 1], ["w", "y", 1]],
        [["r", "x", 1], ["r", "y", None]],
    ),
    "internal": ("read-atomic", [["w", "x", 1], ["r", "x", None]]),
    "future-read": ("read-committed", [["r", "x", 1], ["w", "x", 1]]),
    "fractured-read": (
        "read-atomic",
        [["w", "x", 1], ["w", "y", 1]],
        [["r", "x", None], ["r", "y", 1]],
    ),
    "causality": (
        "causal",
        [["w", "x", 1]],
        [["r", "x", 1], ["w", "y", 2]],
        [["r", "y", 2], ["r", "x", None]],
    ),
    "lost-update": (
        "parallel-snapshot-isolation",
        [["r", "x", None], ["w", "x", 1]],
        [["r", "x", None], ["w", "x", 2]],
    ),
    "G-nonadjacent": (
        "snapshot-isolation",
        [["w", "x", 1]],
        [["w", "y", 2]],
        [["r", "x", 1], ["r", "y", None]],
        [["r", "x", None], ["r", "y", 2]],
    ),
    "G2-item": (
        "repeatable-read",
        [["r", "x", None], ["w", "y", 1]],
        [["r", "y", None], ["w", "x", 2]],
    ),
}


def at_once(*transactions):
    """Return a history in which each process runs one transaction, all at the same time."""
    lines = [
        {"process": n, "type": "invoke", "f": "txn", "value": value} for n, value in enumerate(transactions)
    ]
    return build_history(lines + [{**line, "type": "ok"} for line in lines], keyed="no")


@pytest.mark.parametrize("anomaly", ANOMALIES)
def test_an_anomaly_is_named_and_rules_out_its_level_and_no_weaker_one(anomaly):
    level, *transactions = ANOMALIES[anomaly]
    history = at_once(*transactions)
    broken = check_isolation(history, RwRegister, consistency=level)
    assert broken.valid is False
    assert broken.violations[0].evidence["anomaly"] == anomaly
    for weaker in LEVELS[level].implies:
        assert check_isolation(history, RwRegister, consistency=weaker).valid is True, weaker


def test_a_lost_update_is_not_blamed_for_a_write_cycle_that_another_order_avoids():
    history = at_once(
        [["r", "x", None], ["w", "x", 1]],
        [["r", "x", None], ["w", "x", 2], ["r", "y", None], ["w", "y", 3]],
        [["r", "x", 1], ["w", "x", 4], ["r", "y", 3], ["w", "y", 5]],
    )
    result = check_isolation(history, RwRegister, consistency="snapshot-isolation")
    assert [each.evidence["anomaly"] for each in result.violations] == ["lost-update"]
    assert "still satisfies the weaker level" in result.reason


def test_a_read_of_what_was_aborted_is_named():
    lines = [
        {"process": 0, "type": "invoke", "f": "txn", "value": [["w", "x", 1]]},
        {"process": 0, "type": "fail", "f": "txn", "value": [["w", "x", 1]]},
        {"process": 1, "type": "invoke", "f": "txn", "value": [["r", "x", None]]},
        {"process": 1, "type": "ok", "f": "txn", "value": [["r", "x", 1]]},
    ]
    result = check_isolation(build_history(lines), RwRegister, consistency="read-committed")
    assert result.reason.startswith("G1a (aborted read)")


def test_a_value_that_was_written_twice_and_read_leaves_the_answer_open():
    history = at_once([["w", "x", 1]], [["w", "x", 1]], [["r", "x", 1]])
    result = check_isolation(history, RwRegister)
    assert result.valid == "unknown"
    assert "the read's source is ambiguous" in result.reason


def test_what_each_order_of_writes_would_lead_to_is_told():
    history = at_once(
        [["w", "x", 1], ["w", "y", 1]], [["w", "x", 2], ["w", "y", 2]], [["r", "x", 1], ["r", "y", 2]]
    )
    (violation,) = check_isolation(history, RwRegister, consistency="serializable").violations
    assert violation.summary.endswith("Every other order of these writes also gives a cycle.")
    assert all(sentence.startswith("If ") for sentence in violation.evidence["explanation"])


@pytest.mark.costly
def test_without_a_solver_many_combinations_of_orders_stay_open(monkeypatch):
    choices = Choices()
    choices.exclude({(1, 2), (3, 4)}, "one")
    choices.exclude({(2, 1), (4, 3)}, "two")
    assert set(choices.decide()) in ({(1, 2), (4, 3)}, {(2, 1), (3, 4)})
    monkeypatch.setitem(sys.modules, "pysat.solvers", None)
    assert set(choices.decide()) in ({(1, 2), (4, 3)}, {(2, 1), (3, 4)})
    for write in range(5, 5 + MAX_GUESSES):
        choices.exclude({(1, write), (3, write)}, "more")
    with pytest.raises(SolverMissingError):
        choices.decide()


def test_without_a_solver_few_combinations_are_decided_as_by_trying_all(monkeypatch):
    monkeypatch.setitem(sys.modules, "pysat.solvers", None)
    both_ways = [((0, write), (write, 0)) for write in range(1, 6)]
    refuted = 0
    for random in map(Random, range(100)):
        clauses = [
            set(map(random.choice, random.sample(both_ways, random.choice((2, 3))))) for _ in range(16)
        ]
        choices = Choices()
        for clause in clauses:
            choices.exclude(clause, clause)
        try:
            chosen = set(choices.decide())
        except NoOrderError as error:
            core = error.reasons
            refuted = refuted + 1
        else:
            assert not any(chosen.issuperset(ways) for ways in both_ways)
            assert all(any(pair[::-1] in chosen for pair in clause) for clause in clauses)
            continue
        assert all(any(clause <= set(order) for clause in core) for order in product(*both_ways))
    assert 20 < refuted < 80


def test_write_skew_needs_no_solver(monkeypatch):
    monkeypatch.setitem(sys.modules, "pysat.solvers", None)
    history = at_once(
        [["w", "x", 1], ["w", "y", 1]], [["r", "x", 1], ["w", "y", 2]], [["r", "y", 1], ["w", "x", 2]]
    )
    assert check_isolation(history, RwRegister, consistency="serializable").valid is False
