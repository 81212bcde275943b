"""Consensus: each of its rules can be broken, and what a crash excuses breaks none.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.consensus import Consensus
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote, Run


def proposed(node, value, **decision):
    return node, "proposed", {"value": value, **decision}


def chosen(node, value, **decision):
    return node, "chosen", {"value": value, **decision}


def issued(node, ballot, value, **decision):
    return node, "issued", {"ballot": ballot, "value": value, **decision}


def checked(*notes):
    """Check notes that were made in this order, and have the verifier re-check the answer."""
    own: dict[str, list[NodeNote]] = {}
    for time, (node, kind, fields) in enumerate(notes):
        of_node = own.setdefault(node, [])
        of_node.append(NodeNote(node, len(of_node), time, kind, fields))
    result = decide(Consensus(), Run(members=(), operations=(), notes=own))
    if not any(kind == "chosen" for _, kind, _ in notes):
        assert result.valid == "unknown"  # nothing was tested
        return result
    verification = verify_notes(result.certificate, own)
    assert verification.holds is True, verification.reason
    return result


def test_one_value_that_was_proposed_keeps_every_rule():
    assert checked(proposed("a", 1), proposed("b", 2), chosen("a", 2), chosen("b", 2)).valid is True


@pytest.mark.parametrize(
    ("notes", "kind", "sentence"),
    [
        (
            (chosen("a", "v1", key="x"), chosen("b", "v2", key="x")),
            "AGR",
            'a learnt that "v1" was chosen for key "x", and b learnt that "v2" was.',
        ),
        (
            (chosen("a", [1], slot=7), chosen("a", None, slot=7)),
            "AGR",
            "a learnt that [1] was chosen for slot 7, and later that null was.",
        ),
        ((proposed("a", 1), chosen("b", 2)), "VALIDITY", "b learnt 2, which was never proposed."),
        (
            (proposed("a", 1, key="x"), chosen("b", 1, key="y")),
            "VALIDITY",
            'b learnt 1 for key "y", which was never proposed.',
        ),
        (
            (issued("a", [1, "p"], 1, key="x"), issued("b", [1, "p"], 2, key="x"), chosen("c", 2, key="x")),
            "BALLOT",
            'Ballot [1, "p"] was used to propose both 1 and 2 for key "x".',
        ),
    ],
    ids=["agreement", "integrity", "validity", "validity of one decision", "ballot"],
)
def test_each_rule_can_be_broken(notes, kind, sentence):
    result = checked(*notes)
    assert result.valid is False
    assert [(violation.kind, violation.summary) for violation in result.violations] == [(kind, sentence)]


def test_a_decision_that_a_restart_learns_again_is_the_same_one():
    assert checked(chosen("a", 1), chosen("a", 1)).valid is True


def test_one_ballot_may_stand_for_a_value_of_each_key():
    notes = issued("a", [1, "p"], 1, key="x"), issued("a", [1, "p"], 2, key="y"), chosen("a", 1, key="x")
    assert checked(*notes).valid is True


def test_decisions_of_other_keys_and_slots_have_nothing_to_do_with_each_other():
    notes = chosen("a", 1, key="x", slot=1), chosen("a", 2, key="x", slot=2), chosen("a", 3, key="y", slot=1)
    assert checked(*notes).valid is True


def test_numbers_and_truths_are_different_values():
    assert checked(chosen("a", 1), chosen("b", True)).valid is False


VALUES = st.sampled_from([1, True, None])
KEYS = st.sampled_from("xy")
NOTES = st.lists(
    st.one_of(st.builds(each, st.sampled_from("ab"), VALUES, key=KEYS) for each in (proposed, chosen)),
    min_size=1,
    max_size=8,
)


@pytest.mark.costly
@given(NOTES)
def test_checker_and_verifier_agree_on_any_notes(notes):
    checked(*notes)
