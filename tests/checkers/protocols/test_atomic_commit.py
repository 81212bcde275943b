"""Atomic commitment: each of its rules can be broken, and what a crash excuses breaks none.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.atomic_commit import AtomicCommitment
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote, Run


def voted(node, yes, txn="t"):
    return node, "voted", {"txn": txn, "yes": yes}


def decided(node, outcome, txn="t", **fields):
    return node, "decided", {"txn": txn, "outcome": outcome, **fields}


def checked(*notes):
    """Check notes that were made in this order, and have the verifier re-check the answer."""
    own: dict[str, list[NodeNote]] = {}
    for time, (node, kind, fields) in enumerate(notes):
        of_node = own.setdefault(node, [])
        of_node.append(NodeNote(node, len(of_node), time, kind, fields))
    result = decide(AtomicCommitment(), Run(members=(), operations=(), notes=own))
    if not any(kind == "decided" for _, kind, _ in notes):
        assert result.valid == "unknown"  # nothing was tested
        return result
    verification = verify_notes(result.certificate, own)
    assert verification.holds is True, verification.reason
    return result


YES = voted("p1", True), voted("p2", True)
BOTH = {"yes": ["p1", "p2"], "of": ["p1", "p2"]}


def test_a_transaction_that_all_commit_keeps_every_rule():
    result = checked(*YES, decided("c", "commit", **BOTH), decided("p1", "commit"), decided("p2", "commit"))
    assert result.valid is True


@pytest.mark.parametrize(
    ("notes", "sentence"),
    [
        (
            (*YES, decided("p1", "commit"), decided("p2", "abort")),
            "p1 decided to commit transaction t, and p2 decided to abort it.",
        ),
        (
            (*YES, decided("p1", "commit"), decided("p1", "abort")),
            "p1 decided to commit transaction t, and later to abort it.",
        ),
        (
            (voted("p1", True), voted("p2", False), decided("c", "commit")),
            "c decided to commit transaction t, though p2 had voted no.",
        ),
        (
            (*YES, decided("c", "abort", **BOTH)),
            "c decided to abort transaction t, though all participants had voted yes.",
        ),
    ],
    ids=["AC1 one outcome", "AC2 no reversal", "AC3 commit needs every yes", "AC4 no needless abort"],
)
def test_each_rule_can_be_broken(notes, sentence):
    result = checked(*notes)
    assert result.valid is False
    assert [violation.summary for violation in result.violations] == [sentence]
    assert {violation.kind for violation in result.violations} == {"ATOM"}


def test_an_abort_before_every_yes_had_come_is_allowed():
    assert checked(*YES, decided("c", "abort", yes=["p1"], of=["p1", "p2"])).valid is True


def test_a_no_that_a_crash_made_its_node_forget_does_not_contradict_a_commit():
    notes = voted("p1", False), voted("p1", True), voted("p2", True), decided("c", "commit")
    assert checked(*notes).valid is True


def test_a_run_without_a_transaction_tested_nothing():
    notes = {"n1": [NodeNote("n1", 0, 0, "started", {}), NodeNote("n1", 1, 0, "decided", {})]}
    assert decide(AtomicCommitment(), Run((), (), {"n1": notes["n1"][:1]})).valid == "unknown"
    assert decide(AtomicCommitment(), Run((), (), notes)).valid == "unknown"


def test_two_transactions_may_end_differently():
    assert checked(decided("p1", "commit", "t"), decided("p1", "abort", "u")).valid is True


NOTES = st.lists(
    st.one_of(
        st.builds(voted, st.sampled_from("ab"), st.booleans(), st.sampled_from("tu")),
        st.builds(
            decided, st.sampled_from("ab"), st.sampled_from(["commit", "abort"]), st.sampled_from("tu")
        ),
    ),
    min_size=1,
    max_size=8,
)


@pytest.mark.costly
@given(NOTES)
def test_checker_and_verifier_agree_on_any_notes(notes):
    checked(*notes)


def test_a_certificate_for_other_notes_is_refused():
    certificate = {
        "kind": "promise-broken",
        "promise": "atomic-commitment",
        "violation": "ATOM",
        "notes": [{"node": "p1", "line": 0}],
        "operations": [],
    }
    notes = {"p1": [NodeNote("p1", 0, 0, *decided("p1", "commit")[1:])]}
    assert verify_notes(certificate, notes).holds is False
    held = {"kind": "promise-kept", "promise": "atomic-commitment", "notes": {"p1": 2}}
    assert verify_notes(held, notes).holds is False


def test_a_promise_of_ones_own_is_not_confirmed_by_who_does_not_know_it():
    held = {"kind": "promise-kept", "promise": "mine", "notes": {"p1": 1}}
    verification = verify_notes(held, {"p1": [NodeNote("p1", 0, 0, *decided("p1", "commit")[1:])]})
    assert verification.holds == "unknown"
    assert "only be checked by its own code" in verification.reason
