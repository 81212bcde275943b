"""What timestamps promise: each rule can be broken, and the verifier agrees, with code of its own."""

from __future__ import annotations

import pytest

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.protocols.timestamps import Timestamps
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.properties import NodeNote, Run

NOTES = {"a": [NodeNote("a", 0, 0, "started", {})]}
EPOCH = 1_000_000_000_000
MILLISECOND = 1_000_000
CLAIMED = "but claimed an error of at most 1.000 ms."


def stamp(began, ended, time, *, node="a", error=0, brought=None):
    """A request for a timestamp that was under way from `began` to `ended`, in milliseconds."""
    result = {
        "node": node,
        "time": [EPOCH + round(time * MILLISECOND), 0],
        "error": round(error * MILLISECOND),
    }
    value = None if brought is None else [EPOCH + round(brought * MILLISECOND), 0]
    return "stamp", began, ended, value, result


def an_id(began, ended, name):
    return "id", began, ended, None, name


def checked(*operations, epoch=EPOCH):
    """Judge operations, and have the verifier look at the answer."""
    lines = []
    for process, (f, began, ended, value, result) in enumerate(operations):
        common = {"process": process, "f": f}
        lines.append({**common, "type": "invoke", "value": value, "time": began * MILLISECOND})
        lines.append({**common, "type": "ok", "value": result, "time": ended * MILLISECOND})
    history = build_history(sorted(lines, key=lambda line: (line["time"], line["type"])))
    result = decide(Timestamps(), Run(members=(), operations=history, notes=NOTES, epoch=epoch))
    verification = verify_notes(result.certificate, NOTES, history, epoch=epoch)
    assert verification.holds is True, verification.reason
    other = {"kind": "promise-kept", "promise": "timestamps", "notes": {"a": 1}}
    assert verify_notes(other, NOTES, history, epoch=epoch).holds is result.valid
    return result


def test_timestamps_that_go_on_and_are_as_exact_as_they_say_keep_every_rule():
    result = checked(
        stamp(0, 2, 1),
        stamp(3, 5, 4),
        stamp(3, 6, 4.5, node="b", brought=4),
        stamp(7, 8, 12, error=5),
        an_id(1, 2, "a-1"),
        an_id(1, 2, "b-1"),
    )
    assert result.valid is True


def test_of_requests_under_way_together_any_may_come_first():
    assert checked(stamp(0, 9, 6), stamp(1, 8, 5), stamp(2, 9, 4)).valid is True


@pytest.mark.parametrize(
    ("operations", "kind", "sentence"),
    [
        ((stamp(0, 2, 1), stamp(3, 5, 0, error=9)), "MONO", "The clock of a went back by 1.000 ms."),
        ((stamp(0, 5, 3), stamp(6, 8, 3, error=9)), "MONO", "The clock of a did not advance."),
        (
            (stamp(0, 5, 3, node="b", brought=4),),
            "CAUSAL",
            "b returned a timestamp 1.000 ms before the one that the client sent; it must be later.",
        ),
        (
            (stamp(5, 7, 9, error=1),),
            "BOUND",
            f"a returned a timestamp at least 2.000 ms ahead of true time, {CLAIMED}",
        ),
        (
            (stamp(5, 7, 1, error=1),),
            "BOUND",
            f"a returned a timestamp at least 4.000 ms behind true time, {CLAIMED}",
        ),
        ((an_id(0, 1, "a-1"), an_id(4, 5, "a-1")), "DUP", "The id a-1 was issued twice."),
    ],
)
def test_each_rule_can_be_broken(operations, kind, sentence):
    result = checked(*operations)
    assert [(each.kind, each.summary) for each in result.violations] == [(kind, sentence)]


def test_where_nobody_knows_true_time_no_bound_is_wrong_and_the_verdict_says_that_none_was_judged():
    result = checked(stamp(5, 7, 100, error=1), epoch=None)
    assert result.valid is True
    assert "The error bounds of timestamps were not checked" in result.reason
    assert "not checked" not in checked(stamp(5, 7, 6, error=1)).reason
