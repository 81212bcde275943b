"""A participant: what a yes promises, and what it waits for."""

import pytest

from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from tests.systems.one_node import OneNode

PREPARE = {"txn": "t", "key": 7, "actions": [[0, "add", "a1", 5], [1, "r", "a1", None]]}


@pytest.fixture
def participant():
    return OneNode(TwoPhaseCommit, "participant1")


def prepared(participant, txn="t", cell="a1"):
    participant.hear("coordinator", "prepare", txn=txn, key=7, actions=[[0, "add", cell, 5]])
    return participant.sync().wait(0.01).sync()


def votes(participant):
    return [(body["txn"], body["yes"]) for _, body in participant.sent if body["type"] == "vote"]


def test_a_yes_is_said_only_when_its_share_is_on_disk(participant):
    participant.hear("coordinator", "prepare", **PREPARE).wait(0.01)
    assert votes(participant) == []
    participant.sync()
    assert votes(participant) == [("t", True)]


def test_actions_see_what_those_before_them_did(participant):
    participant.hear("coordinator", "prepare", **PREPARE).sync().wait(0.01).sync()
    assert participant.sent[0][1]["results"] == [[0, 5], [1, 5]]


def test_nothing_changes_before_the_commit_and_everything_after_it(participant):
    prepared(participant)
    assert participant.node.cells == {}
    participant.hear("coordinator", "decision", txn="t", outcome="commit")
    assert participant.node.cells == {"7/a1": 5}


def test_a_transaction_that_needs_a_held_cell_is_voted_down_at_once(participant):
    prepared(participant)
    prepared(participant, "u")
    prepared(participant, "v", cell="b1")
    assert ("u", False) in votes(participant)
    assert ("v", True) in votes(participant)


def test_an_abort_lets_go_of_the_cells(participant):
    prepared(participant).hear("coordinator", "decision", txn="t", outcome="abort").sync()
    prepared(participant, "u")
    assert ("u", True) in votes(participant)
    assert participant.node.cells == {}


def test_after_a_power_cut_it_still_stands_by_its_yes_and_asks_after_the_outcome(participant):
    again = prepared(participant).power_cut().wait(0.01).sync()
    assert votes(again) == [("t", True)]
    again.hear("coordinator", "decision", txn="t", outcome="commit").sync()
    assert again.power_cut().node.cells == {"7/a1": 5}


def test_a_decision_that_comes_twice_is_carried_out_once_and_acknowledged_twice(participant):
    prepared(participant)
    for _ in range(2):
        participant.hear("coordinator", "decision", txn="t", outcome="commit").sync()
    assert participant.node.cells == {"7/a1": 5}
    assert [body["type"] for _, body in participant.sent].count("done") == 2


def test_an_abort_that_overtakes_the_question_makes_it_void(participant):
    participant.hear("coordinator", "decision", txn="t", outcome="abort")
    prepared(participant)
    assert votes(participant) == []
    assert participant.node.prepared == {}


@pytest.mark.parametrize(
    ("bug", "still_prepared"), [((), True), (("prepare-in-memory",), False)], ids=["correct", "T2"]
)
def test_only_a_participant_that_wrote_nothing_down_forgets_its_yes(bug, still_prepared):
    again = prepared(OneNode(TwoPhaseCommit, "participant1", *bug)).power_cut()
    assert bool(again.node.prepared) is still_prepared


@pytest.mark.parametrize(
    ("bug", "outcome"), [((), None), (("abort-after-yes",), "abort")], ids=["correct", "T3"]
)
def test_only_a_broken_participant_gives_up_after_its_yes(bug, outcome):
    waiting = prepared(OneNode(TwoPhaseCommit, "participant1", *bug)).wait(5)
    assert waiting.node.outcomes.get("t") == outcome
