"""Isolation levels of list-append histories, compared with the oracle that tries every order."""

import json

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.models import ListAppend
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from splitbrain.histories.history import OK
from tests.checkers.isolation.oracle import holds
from tests.checkers.isolation.small_transactions import lines_of

HISTORIES = 1000


@pytest.mark.slow
def test_strict_serializability_is_decided_as_by_trying_every_order():
    told = {True: 0, False: 0}
    for seed in range(HISTORIES):
        history = build_history(lines_of(seed, lists=True), keyed="no")
        expected = ("serializable", "real-time") in holds(history)
        result = check_isolation(history, ListAppend)
        if OK not in history.status:
            assert result.valid == "unknown"
            continue
        assert result.valid is expected, seed
        verification = verify(json.loads(json.dumps(result.certificate)), history)
        assert verification.holds is True, (seed, verification.reason)
        told[expected] += 1
    assert min(told.values()) > HISTORIES // 10
