"""Mutual exclusion: each rule can be broken, and what is not certain breaks none.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.mutual_exclusion import MutualExclusion
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote, Run


def holds(node, token, lock="door"):
    return node, "holds", {"lock": lock, "token": token}


def guarded(node, token, lock="door"):
    return node, "guarded", {"lock": lock, "token": token}


def checked(*notes, apart=1, margins=None):
    """Check notes that were made in this order, and have the verifier re-check the answer."""
    own: dict[str, list[NodeNote]] = {}
    for time, (node, kind, fields) in enumerate(notes):
        of_node = own.setdefault(node, [])
        of_node.append(NodeNote(node, len(of_node), time // apart, kind, fields))
    result = decide(MutualExclusion(), Run(members=(), operations=(), notes=own, margins=margins or {}))
    if any(kind == "holds" for _, kind, _ in notes):
        for violation in result.violations:
            verification = verify_notes(violation.evidence["certificate"], own, margins=margins)
            assert verification.holds is True, verification.reason
        if result.valid is True:
            verification = verify_notes(result.certificate, own, margins=margins)
            assert verification.holds is True, verification.reason
    return result


def test_a_lock_that_goes_from_hand_to_hand_has_one_holder_at_a_time():
    notes = holds("a", 1), guarded("files", 1), holds("b", 2), guarded("files", 2), holds("a", 3)
    assert checked(*notes).valid is True


def test_clocks_that_may_be_wrong_give_no_order_to_what_is_close_together():
    notes = holds("a", 1), holds("b", 2), holds("a", 1)
    assert checked(*notes).valid is False
    assert checked(*notes, margins={"a": 1}).valid is True
    assert checked(*notes, holds("a", 1), margins={"a": 1}).valid is False


UNFENCED = (
    "files let a former holder of the lock door (token 1) change the guarded resource, after the holder of"
    " token 2 had done so."
)


@pytest.mark.parametrize(
    ("notes", "sentence"),
    [
        ((holds("a", 1), holds("b", 1)), "a and b both held the lock door with token 1."),
        (
            (holds("a", 1), holds("b", 2), holds("a", 1)),
            "a acted as the holder of the lock door (token 1) after b had acquired it (token 2).",
        ),
        (
            (holds("a", 1), guarded("files", 2), guarded("files", 1)),
            UNFENCED,
        ),
    ],
    ids=["M1 a token has one owner", "M2 a lost lock is not used", "M3 fencing"],
)
def test_each_rule_can_be_broken(notes, sentence):
    result = checked(*notes)
    assert result.valid is False
    assert [violation.summary for violation in result.violations] == [sentence]
    assert {violation.kind for violation in result.violations} == {"MUTEX"}


def test_notes_of_two_nodes_at_one_instant_have_no_order():
    assert checked(holds("b", 2), holds("a", 1), apart=2).valid is True


def test_clocks_of_two_hosts_prove_nothing_within_their_margin():
    notes = {"a": [NodeNote("a", 0, 5, *holds("a", 1)[1:])], "b": [NodeNote("b", 0, 3, *holds("b", 2)[1:])]}
    assert list(MutualExclusion().check(Run((), (), notes, margins={"a": 1, "b": 1}))) == []
    assert list(MutualExclusion().check(Run((), (), notes)))


def test_two_locks_have_nothing_to_do_with_each_other():
    assert checked(holds("a", 2, "door"), holds("b", 1, "gate"), guarded("files", 1, "gate")).valid is True


def test_a_run_in_which_nobody_held_a_lock_tested_nothing():
    assert checked(guarded("files", 1)).valid == "unknown"


NOTES = st.lists(
    st.one_of(
        st.builds(holds, st.sampled_from("abc"), st.integers(1, 4), st.sampled_from("xy")),
        st.builds(guarded, st.sampled_from("fg"), st.integers(1, 4), st.sampled_from("xy")),
    ),
    min_size=1,
    max_size=10,
)


@pytest.mark.costly
@given(NOTES, st.integers(1, 3))
def test_checker_and_verifier_agree_on_any_notes(notes, apart):
    checked(*notes, apart=apart)
