"""Certificates of liveness that claim what is not so are refused with one sentence."""

from __future__ import annotations

import pytest

from splitbrain.checkers.liveness import HealthySpan, check_liveness
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history

SECOND = 1_000_000_000
BOUND = 10 * SECOND


def line(process, kind, time):
    return {"process": process, "type": kind, "f": "read", "value": None, "time": time * SECOND}


STALLED = build_history(
    [
        line(0, "invoke", 1),
        line(0, "ok", 2),
        line(1, "invoke", 3),
        line(2, "invoke", 4),
        line(2, "info", 6),
        line(3, "invoke", 30),
        line(3, "ok", 31),
    ]
)
SERVED = build_history([line(0, "invoke", 1), line(0, "ok", 2)])
STALL = {
    "kind": "stall",
    "bound": BOUND,
    "span": {"start": 0, "end": 20 * SECOND, "nodes": ["n1", "n2"]},
    "from": 2 * SECOND,
    "to": 20 * SECOND,
    "operations": [2],
}
PROGRESS = {
    "kind": "progress",
    "bound": BOUND,
    "spans": [{"start": 0, "end": 20 * SECOND, "nodes": ["n1", "n2"], "served": 1}],
}


def test_the_certificates_that_are_broken_below_hold_as_they_are():
    assert verify(STALL, STALLED).holds is True
    assert verify(PROGRESS, SERVED).holds is True
    spans = [HealthySpan(0, 20 * SECOND, ("n1", "n2"))]
    assert check_liveness(spans, SERVED, BOUND).certificate == PROGRESS
    told = check_liveness(spans, STALLED, BOUND).certificate
    assert told == {**STALL, "operations": [2, 3]}


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"bound": 0}, "must be positive"),
        ({"bound": "10"}, "nanoseconds"),
        ({"span": None}, "healthy span"),
        ({"span": {"start": 0, "end": 20 * SECOND, "nodes": "n1"}}, "list of names"),
        ({"span": {"start": 3 * SECOND, "end": 20 * SECOND, "nodes": []}}, "must lie in the healthy span"),
        ({"span": {"start": 0, "end": 19 * SECOND, "nodes": []}}, "must lie in the healthy span"),
        ({"from": 11 * SECOND}, "at least 10 s long"),
        ({"from": 0}, "was served between"),
        ({"to": True}, "nanoseconds"),
        ({"operations": [0]}, "did not wait"),
        ({"operations": [5]}, "did not wait"),
        ({"operations": [1]}, "no operation at position 1"),
        ({"operations": ["2"]}, "list of positions"),
        ({"operations": []}, "may have been idle"),
        ({"operations": [3]}, "may have been idle"),
    ],
)
def test_a_false_or_malformed_stall_is_refused(change, complaint):
    verification = verify({**STALL, **change}, STALLED)
    assert verification.holds is False
    assert complaint in verification.reason
    assert verification.reason.endswith(".")


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"bound": -1}, "must be positive"),
        ({"spans": []}, "at least one healthy span"),
        ({"spans": [1]}, "healthy span"),
        ({"spans": [{**PROGRESS["spans"][0], "served": 2}]}, "the history has 1"),
        (
            {"spans": [{**PROGRESS["spans"][0], "start": 3 * SECOND, "served": 0}]},
            "No operation was served while enough nodes were healthy",
        ),
    ],
)
def test_false_or_malformed_progress_is_refused(change, complaint):
    verification = verify({**PROGRESS, **change}, SERVED)
    assert verification.holds is False
    assert complaint in verification.reason


def test_progress_over_a_stall_is_refused():
    verification = verify(PROGRESS, STALLED)
    assert verification.holds is False
    assert verification.reason == "No operation was served from 2 s to 20 s, though operations waited."


def test_progress_over_a_stall_whose_load_ended_is_refused():
    given_up = build_history(
        [line(0, "invoke", 1), line(0, "ok", 2), line(1, "invoke", 3), line(1, "info", 15)]
    )
    verification = verify(PROGRESS, given_up)
    assert verification.reason == "No operation was served from 2 s to 15 s, though operations waited."


def test_an_operation_that_was_answered_early_did_not_wait():
    early = build_history([line(0, "invoke", 1), line(1, "invoke", 2), line(0, "ok", 4)])
    stall = {**STALL, "span": {**STALL["span"], "start": 2 * SECOND}}
    assert verify({**stall, "operations": [1]}, early).holds is True
    refused = verify({**stall, "operations": [0, 1]}, early)
    assert refused.reason == "Operation 0 did not wait from 2 s to 20 s."


def test_operations_without_times_are_no_evidence():
    timeless = build_history(
        [{"process": 0, "type": "invoke", "f": "read", "value": None}, line(1, "invoke", 1)]
    )
    assert verify({**STALL, "operations": [0]}, timeless).holds is False
