"""What is checked again of a promise, and what isn't."""

import pytest

from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote

NOTES = {"n1": [NodeNote("n1", 0, 0, "owns", {"shard": 1})]}


def broken(**more):
    return {"kind": "promise-broken", "promise": "one-owner", "notes": [{"node": "n1", "line": 0}], **more}


def test_of_an_unknown_promise_only_the_citations_are_checked(written):
    history = written((0, "invoke", "put", 1), (0, "ok", "put", 1))
    told = verify_notes(broken(operations=[0]), NOTES, history)
    assert told.holds == "unknown"
    assert "the 1 cited note and 1 cited operation can be found" in told.reason


@pytest.mark.parametrize("operations", [[1], [7], ["0"], 3])
def test_a_cited_operation_that_is_not_there_is_refused(written, operations):
    history = written((0, "invoke", "put", 1), (0, "ok", "put", 1))
    assert verify_notes(broken(operations=operations), NOTES, history).holds is False
