"""Versions, and assumptions about single keys, order the values of a register where nothing else does."""

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import ListAppend, ModelMismatch, RwRegister
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from tests.checkers.isolation.every_level import compare


def in_turn(*transactions):
    """Return the history of (process, action, ...), one after the other."""
    return build_history(
        {"process": process, "type": kind, "f": "txn", "value": [each[:parts] for each in actions]}
        for process, *actions in transactions
        for kind, parts in (("invoke", 3), ("ok", 4))
    )


def stale_read(reader):
    return in_turn((0, ["w", "x", 1]), (0, ["w", "x", 2]), (reader, ["r", "x", 1]))


def serializable(history, assume=None):
    return check_history(history, RwRegister, consistency="serializable", assume=assume)


@pytest.mark.parametrize(
    ("reader", "assume", "valid"),
    [
        (0, None, True),
        (0, "sequential-keys", False),
        (1, "sequential-keys", True),
        (1, "linearizable-keys", False),
    ],
)
def test_a_stale_read_is_serializable_unless_more_is_assumed_of_its_key(reader, assume, valid):
    assert serializable(stale_read(reader), assume).valid is valid


def test_a_conviction_names_its_assumption_and_is_no_proof_without_it():
    history = stale_read(1)
    found = serializable(history, "linearizable-keys")
    assert found.reason.endswith("Assumed: linearizable-keys.")
    assert "--assume linearizable-keys" in verify(found.certificate, history).reason
    assert verify({**found.certificate, "assume": None}, history).holds is False


def test_an_order_against_what_is_assumed_is_no_proof():
    history = stale_read(1)
    proof = serializable(history).certificate
    assert verify(proof, history).holds is True
    assert verify({**proof, "assume": "linearizable-keys"}, history).holds is False


def test_versions_show_a_write_cycle_that_nobody_read():
    history = in_turn(
        (0, ["w", "x", 1, {"version": 1}], ["w", "y", 1, {"version": 2}]),
        (1, ["w", "x", 2, {"version": 2}], ["w", "y", 2, {"version": 1}]),
    )
    evidence = serializable(history).violations[0].evidence
    assert evidence["anomaly"] == "G0"
    assert "wrote y = 2, and with a higher version transaction 0 wrote y = 1" in " ".join(
        evidence["explanation"]
    )


def test_nothing_can_be_assumed_of_lists():
    with pytest.raises(ModelMismatch, match="leave out --assume"):
        check_history(in_turn((0, ["append", "x", 1])), ListAppend, assume="sequential-keys")


@pytest.mark.slow
@pytest.mark.seeds(fixed=100, seconds=90, least=300)
@pytest.mark.parametrize(
    ("assume", "versions"), [("sequential-keys", False), ("linearizable-keys", False), (None, True)]
)
def test_every_level_agrees_with_the_oracle(assume, versions, seeds):
    compare(seeds, lists=False, assume=assume, versions=versions, least=5)


def test_a_search_that_ignores_versions_passes_no_history_that_has_them():
    backwards = (0, ["w", "x", 1, {"version": 2}]), (1, ["w", "x", 2, {"version": 1}])
    repeated = (0, ["w", "y", 1]), (0, ["w", "y", 1]), (0, ["r", "y", 1])
    assert check_history(in_turn(*repeated), RwRegister).valid is True
    assert check_history(in_turn(*backwards, *repeated), RwRegister).valid == "unknown"
