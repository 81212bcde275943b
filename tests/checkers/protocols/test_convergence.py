"""Convergence: what the last reads have to show, and from when on.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest

from splitbrain.checkers.protocols.convergence import Convergence
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import FaultSpan, NodeNote, Run

NOTES = {"n1": [NodeNote("n1", 0, 0, "started", {})]}


def checked(*operations, heals=0):
    """Check operations (second, process, function, value, how it ended), each of which takes a tenth.

    A fault is on from the beginning until `heals`.
    """
    lines = [fault("begin", 0), fault("end", heals)]
    for second, process, f, value, *how in operations:
        line = {"process": process, "f": f, "key": "x"}
        began = {"type": "invoke", "value": value if f == "put" else None}
        ended = {"type": how[0] if how else "ok", "value": value}
        lines += [{**line, **began, "time": at(second)}, {**line, **ended, "time": at(second + 0.1)}]
    history = build_history(sorted(lines, key=lambda line: line["time"]))
    faults = [FaultSpan("cut", "partition", ("n1",), 0, at(heals))]
    result = decide(Convergence(), Run((), history, NOTES, faults))
    if result.valid != "unknown":
        verification = verify_notes(result.certificate, NOTES, history)
        assert verification.holds is True, verification.reason
    return result


def at(second):
    return round(second * SECOND)


def fault(phase, second):
    value = {"id": "cut", "phase": phase, "nodes": ["n1"]}
    return {"process": "nemesis", "type": "info", "f": "partition", "value": value, "time": at(second)}


QUIET = "Replicas disagree about x though nothing has changed for 3 s"
LOST = "and nothing newer was written, but in the end process 1 reads"
PUTS = (0, 1, "put", 5), (1, 2, "put", 6)


def test_replicas_that_end_with_the_newest_value_have_converged():
    assert checked(*PUTS, (9, 1, "get", 6), (9, 2, "get", 6)).valid is True


@pytest.mark.parametrize(
    ("operations", "sentence"),
    [
        (
            (*PUTS, (9, 1, "get", 6), (9.5, 2, "get", 5)),
            f"{QUIET}: process 1 reads 6, and process 2 reads 5.",
        ),
        (
            (*PUTS, (9, 1, "get", 5), (9.5, 2, "get", 5)),
            f"x was set to 6 by process 2, {LOST} 5.",
        ),
        (
            (*PUTS, (2, 1, "delete", None), (9, 1, "get", 6)),
            f"x was deleted by process 1, {LOST} 6.",
        ),
        (
            ((0, 3, "delete", None), *PUTS, (9, 1, "get", None)),
            f"x was set to 6 by process 2, {LOST} nothing.",
        ),
    ],
    ids=["they differ", "the newest is lost", "a delete is undone", "all is lost"],
)
def test_what_is_no_convergence_is_told(operations, sentence):
    result = checked(*operations)
    assert [violation.summary for violation in result.violations] == [sentence]
    assert [violation.kind for violation in result.violations] == ["CONV"]


@pytest.mark.parametrize(
    "operations",
    [
        ((0, 1, "put", 5), (0.05, 2, "put", 6), (9, 1, "get", 5)),
        ((0, 1, "put", 5, "info"), (1, 2, "put", 6), (9, 1, "get", 5)),
        ((0, 1, "put", 5), (1, 2, "put", 6, "info"), (9, 1, "get", 5)),
        ((0, 1, "put", 5), (1, 2, "put", 6, "fail"), (9, 1, "get", 5)),
        ((0, 3, "delete", None, "info"), *PUTS, (9, 1, "get", None)),
    ],
    ids=["at the same time", "perhaps later", "perhaps never", "refused", "perhaps deleted"],
)
def test_any_of_several_values_may_be_the_newest(operations):
    assert checked(*operations).valid is True


@pytest.mark.parametrize(("second", "heals"), [(3.5, 0), (9, 7)], ids=["a write", "a fault"])
def test_replicas_have_three_seconds_after(second, heals):
    result = checked(*PUTS, (second, 1, "get", 5), heals=heals)
    assert result.valid == "unknown"
    assert "so nothing was tested" in result.reason


@pytest.mark.parametrize(("last", "is_valid"), [(1, True), (None, False)])
def test_only_the_reads_after_the_clients_have_paused_are_final(last, is_valid):
    load = [(0, 0, "put", 1), (2, 1, "get", None), (4, 1, "get", None)]
    assert checked(*load, (34, 0, "get", 1), (34, 1, "get", last)).valid is is_valid
