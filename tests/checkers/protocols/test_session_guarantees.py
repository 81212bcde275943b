"""Session guarantees: each of the four can be broken, and what replicas may do breaks none.

Histories are written as `process function key value`, one operation after the other. The verifier, which
decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.protocols.session_guarantees import SessionGuarantees
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.properties import NodeNote, Run

NOTES = {"n1": [NodeNote("n1", 0, 0, "started", {})]}


def checked(*operations, ends="ok"):
    """Check operations that came one at a time, and have the verifier re-check the answer."""
    lines = []
    for process, f, key, value in operations:
        line = {"process": process, "f": f, "key": key}
        how = ends if f != "get" else "ok"
        lines += [{**line, "type": "invoke", "value": None if f == "get" else value}]
        lines += [{**line, "type": how, "value": value}]
    return judged(build_history(lines))


def judged(history):
    result = decide(SessionGuarantees(), Run(members=(), operations=history, notes=NOTES))
    if not any(each.f == "get" and each.status == "ok" for each in history):
        assert result.valid == "unknown"  # nothing was tested
        return result
    verification = verify_notes(result.certificate, NOTES, history)
    assert verification.holds is True, verification.reason
    return result


def sentence(*operations):
    result = checked(*operations)
    assert result.valid is False
    assert {violation.kind for violation in result.violations} == {"SESSION"}
    return result.violations[0].summary


def test_a_session_reads_its_own_writes():
    told = sentence((1, "put", "x", 5), (1, "get", "x", None))
    assert told == (
        "Process 1 read nothing from x, which is stale: earlier, it wrote 5 to x itself (read your writes)."
    )


def test_a_session_reads_its_own_deletes():
    operations = (1, "put", "x", 5), (1, "delete", "x", None), (1, "get", "x", 5)
    assert sentence(*operations).endswith("earlier, it deleted x itself (read your writes).")


def test_a_session_never_reads_an_older_value_than_before():
    operations = (1, "put", "x", 5), (1, "put", "x", 6), (2, "get", "x", 6), (2, "get", "x", 5)
    assert sentence(*operations).endswith("earlier, it had read 6 (monotonic reads).")


def test_a_session_that_reads_two_values_in_turn_went_back():
    """Nobody knows which of the two is newer, but it can't be both."""
    operations = (1, "put", "x", 5), (2, "put", "x", 6), *((3, "get", "x", value) for value in (5, 6, 5))
    assert sentence(*operations).endswith("earlier, it had read 6 (monotonic reads).")


def test_whoever_sees_a_write_sees_what_its_session_wrote_before():
    operations = (1, "put", "x", 5), (1, "put", "y", 6), (2, "get", "y", 6), (2, "get", "x", None)
    assert sentence(*operations).endswith(
        "earlier, it had seen 6 in y, which process 1 wrote after process 1 wrote 5 to x (monotonic writes)."
    )


def test_whoever_sees_a_write_sees_what_its_session_had_read():
    operations = (
        *((1, "put", "x", 5), (2, "get", "x", 5), (2, "put", "y", 6)),
        *((3, "get", "y", 6), (3, "get", "x", None)),
    )
    assert sentence(*operations).endswith(
        "it had seen 6 in y, which process 2 wrote after process 1 wrote 5 to x (writes follow reads)."
    )


def test_sessions_agree_which_of_two_writes_is_newer():
    operations = (
        *((1, "put", "x", 5), (2, "put", "x", 6)),
        *((3, "get", "x", 5), (3, "get", "x", 6), (4, "get", "x", 6), (4, "get", "x", 5)),
    )
    assert checked(*operations).valid is False


def test_a_value_that_nobody_wrote_is_none_that_a_session_may_read():
    assert sentence((1, "get", "x", 7)) == "Process 1 read 7 from x, which was never written."


@pytest.mark.parametrize(
    "operations",
    [
        ((1, "put", "x", 5), (2, "get", "x", None), (2, "get", "x", 5)),
        ((1, "put", "x", 5), (2, "put", "x", 6), (1, "get", "x", 6), (2, "get", "x", 6)),
        ((1, "put", "x", 5), (2, "put", "x", 6), (1, "get", "x", 5), (2, "get", "x", 6)),
        ((1, "put", "x", 5), (2, "delete", "x", None), (1, "get", "x", None)),
        ((1, "put", "x", 5), (1, "put", "x", 5), (2, "get", "x", 5), (2, "get", "x", 5)),
        ((1, "put", "x", 5), (1, "get", "x", None), (1, "cas", "x", [5, 6]), (1, "get", "y", None)),
    ],
    ids=["late", "newer by another", "not yet known", "deleted by another", "twice the same", "cas"],
)
def test_what_replicas_may_do_is_no_violation(operations):
    assert checked(*operations).valid is True


def test_an_operation_of_unknown_outcome_ends_its_session():
    assert checked((1, "put", "x", 5), (1, "get", "x", None), ends="info").valid is True


OPERATIONS = st.lists(
    st.tuples(
        st.integers(0, 2),
        st.sampled_from(["put", "get", "get", "delete"]),
        st.sampled_from("xy"),
        st.sampled_from([None, 0, 1, 2, 3]),
        st.sampled_from(["ok", "ok", "ok", "info", "fail"]),
        st.booleans(),
    ),
    min_size=1,
    max_size=14,
)


@pytest.mark.costly
@given(OPERATIONS)
def test_checker_and_verifier_agree_on_any_history(operations):
    """Operations overlap: one that is held back ends before the next one of its process."""
    lines = []
    held = {}
    for process, f, key, value, how, late in operations:
        lines += [held.pop(process)] if process in held else []
        line = {"process": process, "f": f, "key": key}
        lines.append({**line, "type": "invoke", "value": value if f == "put" else None})
        end = {**line, "type": how, "value": value if f != "delete" else None}
        if late:
            held[process] = end
        else:
            lines.append(end)
    judged(build_history([*lines, *held.values()]))
