"""Registers that held something before the first transaction."""

import json

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import RwRegister
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history

SKEW = ([["r", "x", 0], ["w", "y", 1]], [["r", "y", "new"], ["w", "x", 2]])
INITIAL = {"x": 0, "y": "new"}


def at_once(*transactions):
    """Return a history in which each process runs one transaction, all at the same time."""
    lines = [
        {"process": process, "f": "txn", "value": actions} for process, actions in enumerate(transactions)
    ]
    return build_history([{**line, "type": kind} for kind in ("invoke", "ok") for line in lines])


def decided(history, level, initial):
    """Return the verdict on a level, whose certificate must hold."""
    found = check_history(history, RwRegister, consistency=level, initial=initial)
    assert verify(json.loads(json.dumps(found.certificate)), history).holds is True
    return found


@pytest.mark.parametrize(
    ("level", "holds"),
    [("causal", True), ("snapshot-isolation", True), ("serializable", False), ("strict-serializable", False)],
)
def test_levels_are_decided_from_the_values_that_registers_began_with(level, holds):
    found = decided(at_once(*SKEW), level, INITIAL)
    assert found.valid is holds
    assert holds or found.violations[0].evidence["anomaly"] == "G2-item"


def test_a_value_that_was_not_there_at_first_is_one_that_nobody_wrote():
    found = decided(at_once(*SKEW), "read-committed", {"x": 0})
    assert found.violations[0].evidence["anomaly"] == "garbage-read"


def test_null_is_wrong_where_a_register_began_with_a_value():
    assert decided(at_once([["r", "x", None]]), "serializable", {"x": 0}).valid is False


def test_a_read_of_what_nobody_wrote_is_told_whatever_the_last_transaction_did():
    lines = [{"process": 0, "type": kind, "f": "txn", "value": [["r", "x", 5]]} for kind in ("invoke", "ok")]
    lines.append({"process": 1, "type": "invoke", "f": "txn", "value": [["r", "x", None]]})
    assert "no transaction wrote that" in check_history(build_history(lines), RwRegister).reason


@pytest.mark.parametrize("initial", [{"1": 5}, {1: 5}])
@pytest.mark.parametrize("level", ["strict-serializable", "snapshot-isolation"])
@pytest.mark.parametrize(("read", "valid"), [(5, True), (None, False)])
def test_a_numbered_register_gets_its_initial_value_by_number_or_text(initial, level, read, valid):
    found = decided(at_once([["r", 1, read], ["w", 1, 6]]), level, initial)
    assert found.valid is valid
    assert "report this bug" not in found.reason
