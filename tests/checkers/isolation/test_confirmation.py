"""Inferred dependencies convict no history that the verifier does not convict too."""

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.isolation import check, list_append, second_opinion
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history
from tests.checkers.isolation.small_transactions import lines_of

APPEND, READ = [["append", "x", 1]], [["r", "x", [1]]]


def one_by_one(*transactions):
    lines = [{"process": 0, "f": "txn", "value": actions} for actions in transactions]
    return build_history([{**line, "type": end} for line in lines for end in ("invoke", "ok")], keyed="no")


@pytest.mark.parametrize(("level", "valid"), [("strict-serializable", True), ("serializable", "unknown")])
def test_a_wrong_anomaly_is_valid_only_if_a_search_says_so(level, valid, monkeypatch):
    garbage = list_append.Flaw("garbage-read", "nobody appended 1", (1,))
    monkeypatch.setattr(list_append.ListAppends, "flaws", lambda _self: [garbage])
    result = check_history(one_by_one(APPEND, READ), ListAppend, consistency=level)
    assert (result.valid, result.violations) == (valid, ())
    assert check.OVERRULED in result.reason


def test_the_search_finds_the_real_violation_behind_a_wrong_one(monkeypatch):
    garbage = list_append.Flaw("garbage-read", "nobody appended 1", (1,))
    monkeypatch.setattr(list_append.ListAppends, "flaws", lambda _self: [garbage])
    result = check_history(one_by_one(APPEND, READ, [["r", "x", []]]), ListAppend)
    assert (result.valid, result.certificate["kind"]) == (False, "refutation")


def test_a_witness_beyond_the_verifiers_share_of_work_is_reported_as_unconfirmed(monkeypatch):
    monkeypatch.setattr(second_opinion, "MAX_VERIFIED_STEPS", 1)
    result = check_history(one_by_one(READ), ListAppend)
    assert result.valid is False
    assert check.UNCONFIRMED in result.reason


def test_the_verifier_gets_only_the_transactions_on_the_objects_of_the_witness(monkeypatch):
    monkeypatch.setattr(second_opinion, "MAX_VERIFIED_STEPS", 100)
    others = [[["append", "y", number]] for number in range(200)]
    result = check_history(one_by_one(*others, APPEND, [["r", "x", []]]), ListAppend)
    assert result.valid is False
    assert check.UNCONFIRMED not in result.reason


@pytest.mark.parametrize(("model", "lists"), [(ListAppend, True), (RwRegister, False)])
def test_real_violations_are_confirmed_under_any_name_of_the_model(model, lists):
    renamed = type("Mine", (model,), {"name": "mine"})
    invalid = 0
    for seed, level in enumerate([*LEVELS] * 8):
        result = check.check_isolation(
            build_history(lines_of(seed, lists=lists), keyed="no"), renamed, consistency=level
        )
        assert check.OVERRULED not in result.reason, seed
        assert check.UNCONFIRMED not in result.reason, seed
        invalid += result.valid is False
    assert invalid > 10
