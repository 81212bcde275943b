"""A note that a promise can't read lets no run pass, and convicts none."""

import pytest

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.plugins import registry
from splitbrain.systems.properties import NodeNote, Run

KEPT = {
    "atomic-commitment": {"decided": {"txn": "t", "outcome": "commit"}, "voted": {"txn": "t", "yes": True}},
    "balance": {"weights": {"weights": {"a": 1}}, "routed": {"to": "a", "among": ["a"]}},
    "consensus": {"chosen": {"value": 1}, "proposed": {"value": 1}, "issued": {"ballot": 1, "value": 1}},
    "exactly-once": {
        "executed": {"key": 1},
        "routed": {"key": 1, "to": "a"},
        "ejected": {"server": "a"},
        "readmitted": {"server": "a"},
    },
    "mutual-exclusion": {"holds": {"lock": "x", "token": 7}, "guarded": {"lock": "x", "token": 7}},
    "placement": {"placed": {"groups": ["a"], "owners": ["a"], "before": ["a"]}},
    "shard-ownership": {
        "owns": {"group": "a", "shards": [[0, 1]]},
        "took-effect": {"group": "a", "client": "c", "msg_id": 1},
    },
    "state-machine-safety": {"applied": {"slot": 0, "value": 1}},
}
"""For each promise the notes of a run that keeps it, one of each kind."""

FIELDS = [(name, kind, field) for name, notes in KEPT.items() for kind in notes for field in notes[kind]]


def judged(name, *told):
    """Return the result of a promise for the notes of one node, and whether the verifier would pass them."""
    notes = {"n1": [NodeNote("n1", line, line, *each) for line, each in enumerate(told)]}
    kept = {"kind": "promise-kept", "promise": name, "notes": {"n1": len(told)}}
    result = decide(registry.find("promises", name).make(), Run((), (), notes))
    return result, verify_notes(kept, notes).holds


@pytest.mark.parametrize("name", KEPT)
def test_notes_with_all_their_fields_pass(name):
    result, verified = judged(name, *KEPT[name].items())
    assert (result.valid, verified) == (True, True)


@pytest.mark.parametrize(("name", "kind", "field"), FIELDS)
def test_one_note_with_a_misspelt_field_among_good_ones_decides_nothing(name, kind, field):
    misspelt = {"typo" if each == field else each: value for each, value in KEPT[name][kind].items()}
    result, verified = judged(name, *KEPT[name].items(), (kind, misspelt))
    assert (result.valid, verified) == ("unknown", False)
    assert f"n1 noted {kind!r} without `{field}` (it has " in result.reason


@pytest.mark.parametrize(
    ("name", "kind", "fields", "flaw"),
    [
        ("mutual-exclusion", "holds", {"token": "7"}, 'with `token` "7", which is not a whole number'),
        ("mutual-exclusion", "holds", {"token": True}, "which is not a whole number"),
        ("atomic-commitment", "decided", {"outcome": "committed"}, 'which is not "commit" or "abort"'),
        ("balance", "routed", {"among": ["a", "b"]}, "before it had noted `weights` for all servers"),
        ("balance", "weights", {"weights": {"a": "heavy"}}, "with a weight that is negative or not a number"),
        ("placement", "placed", {"before": []}, "`owners` and `before` of different lengths"),
        ("shard-ownership", "owns", {"shards": [0, 1]}, "not pairs of a shard and its turn"),
    ],
)
def test_a_field_that_holds_something_else_decides_nothing(name, kind, fields, flaw):
    result, verified = judged(name, *KEPT[name].items(), (kind, {**KEPT[name][kind], **fields}))
    assert (result.valid, verified) == ("unknown", False)
    assert flaw in result.reason


def test_the_votes_of_raft_are_not_taken_for_those_of_a_commit_protocol_on_top_of_it():
    decided, voted = KEPT["atomic-commitment"].items()
    of_raft = "voted", {"term": 1, "for": "n1"}
    result, verified = judged("atomic-commitment", of_raft, voted, decided)
    assert (result.valid, verified) == (True, True)
    result, verified = judged("atomic-commitment", of_raft, decided)
    assert (result.valid, verified) == ("unknown", False)


def test_consensus_without_proposals_says_that_validity_was_not_judged():
    assert "were not compared" in judged("consensus", ("chosen", {"value": 1}))[0].reason
    assert "were not compared" not in judged("consensus", *KEPT["consensus"].items())[0].reason


def test_the_verifier_confirms_no_conviction_beside_a_note_that_might_excuse_it():
    told = [("proposed", {"value": 1}), ("chosen", {"value": 2})]
    certificate = judged("consensus", *told)[0].certificate
    for more, holds in (((), True), ((("proposed", {"val": 2}),), False)):
        notes = {"n1": [NodeNote("n1", line, line, *each) for line, each in enumerate((*told, *more))]}
        assert verify_notes(certificate, notes).holds is holds
