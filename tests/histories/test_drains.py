"""Drains are read as dequeues, and operations that are known to have happened count."""

import json

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import FifoQueue, Queue
from splitbrain.checkers.models.etcd import Etcd
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history


def history(text):
    """Return a history of words such as `0 enqueue 1; 0 ok; 1 drain; 1 ok [1]`."""
    lines = []
    running = {}
    for each in text.split(";"):
        process, what, *value = each.split()
        told = json.loads(value[0]) if value else None
        if what in ("ok", "info", "fail"):
            f, asked = running[process]
            lines.append({"process": int(process), "type": what, "f": f, "value": told if value else asked})
        else:
            running[process] = what, told
            lines.append({"process": int(process), "type": "invoke", "f": what, "value": told})
    return build_history(lines, keyed="no")


@pytest.mark.parametrize(
    ("text", "valid"),
    [
        ("0 enqueue 1; 0 ok; 0 enqueue 2; 0 ok; 1 drain; 1 ok [1,2]", True),
        ("0 enqueue 1; 0 ok; 0 enqueue 2; 0 ok; 1 drain; 1 ok [1]", False),
        ("0 enqueue 1; 0 ok; 1 drain; 2 drain; 1 ok []; 2 ok [1]", True),
        ("0 enqueue 1; 0 ok; 1 drain; 1 ok [1,1]", False),
        ("0 enqueue 1; 0 ok; 1 drain; 1 info; 2 drain; 2 ok []", True),
        # 1 came while the drain ran, after 2; so it can't have found nothing before 2 was there.
        ("1 drain; 0 enqueue 2; 0 ok; 0 enqueue 1; 0 ok; 1 ok [1]; 3 dequeue; 3 ok 2", False),
    ],
)
def test_a_drain_takes_what_is_there_until_nothing_is(text, valid):
    for model in (Queue, FifoQueue):
        result = check_linearizable(history(text), model)
        assert result.valid is valid
        assert verify(json.loads(json.dumps(result.certificate)), history(text)).holds is True


def test_what_is_known_of_an_answer_that_never_came_counts():
    put = {"process": 0, "f": "put", "value": {"key": "a", "value": "1"}}
    lost = [{**put, "type": "invoke"}, {**put, "type": "info", "happened": {"revision": 3}}]
    other = [
        {**put, "process": 1, "type": kind, "value": value}
        for kind, value in (("invoke", put["value"]), ("ok", {"revision": 3}))
    ]
    assert (
        "both took revision 3" in check_linearizable(build_history([*lost, *other], keyed="no"), Etcd).reason
    )
