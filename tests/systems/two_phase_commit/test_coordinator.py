"""The coordinator: the commit record is the decision, and what has none was aborted."""

import json

import pytest

from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from tests.systems.one_node import OneNode

TRANSFER = [["add", "a0", -5], ["add", "a1", 5]]


def coordinator(*bugs):
    return OneNode(TwoPhaseCommit, "coordinator", *bugs)


def asked(node, value=TRANSFER, msg_id=1):
    """Ask for a transaction; return its name and whom the coordinator asked."""
    before = len(node.sent)
    node.hear("c1", "txn", msg_id=msg_id, key=7, value=[list(action) for action in value]).sync()
    questions = [(dest, body) for dest, body in node.sent[before:] if body["type"] == "prepare"]
    return questions[0][1]["txn"], {dest: body["actions"] for dest, body in questions}


def vote(node, src, txn, *, yes=True, results=()):
    return node.hear(src, "vote", txn=txn, yes=yes, results=list(results))


def commits(node):
    """The commit records."""
    return [record for record in map(json.loads, node.log) if record["type"] == "commit"]


def decisions(node):
    return {(dest, body["outcome"]) for dest, body in node.sent if body["type"] == "decision"}


def test_each_owner_is_asked_for_its_own_share():
    _, shares = asked(coordinator())
    assert shares == {"participant1": [[0, "add", "a0", -5]], "participant2": [[1, "add", "a1", 5]]}


def test_the_last_yes_commits_and_nobody_hears_before_the_record_is_durable():
    node = coordinator()
    txn, _ = asked(node)
    vote(node, "participant1", txn, results=[[0, 95]])
    assert commits(node) == []
    vote(node, "participant2", txn, results=[[1, 105]]).wait(0.01)
    assert len(commits(node)) == 1
    assert (node.replies, decisions(node)) == ([], set())
    node.sync().wait(0.15).sync()
    assert node.replies[0][2] == {"type": "txn_ok", "value": [["add", "a0", 95], ["add", "a1", 105]]}
    assert decisions(node) == {("participant1", "commit"), ("participant2", "commit")}


def test_one_yes_said_twice_is_one_yes():
    node = coordinator()
    txn, _ = asked(node)
    vote(vote(node, "participant1", txn), "participant1", txn)
    assert commits(node) == []


@pytest.mark.parametrize("silent", [False, True], ids=["a no", "no answer in time"])
def test_a_no_or_silence_aborts_and_writes_nothing(silent):
    node = coordinator()
    txn, _ = asked(node)
    if silent:
        node.wait(1)
    else:
        vote(node, "participant1", txn, yes=False)
    assert commits(node) == []
    assert node.replies[0][2]["type"] == "error"
    assert decisions(node) == {("participant1", "abort"), ("participant2", "abort")}


def committed(node):
    txn, _ = asked(node)
    vote(vote(node, "participant1", txn), "participant2", txn)
    return txn


def test_it_tells_a_commit_again_until_all_have_acknowledged_even_after_a_crash():
    node = coordinator()
    txn = committed(node)
    node = node.sync().power_cut().wait(0.01)
    assert decisions(node) == {("participant1", "commit"), ("participant2", "commit")}
    node.hear("participant1", "done", txn=txn).wait(0.2)
    assert node.sent[-1][0] == "participant2"
    node.hear("participant2", "done", txn=txn).sync()
    told = len(node.sent)
    assert len(node.wait(5).sent) == told


def test_whoever_asks_after_a_transaction_without_a_record_is_told_that_it_was_aborted():
    node = coordinator()
    txn, _ = asked(node)
    again = vote(node.power_cut(), "participant1", txn)
    assert decisions(again) == {("participant1", "abort")}


def test_a_client_that_asks_again_after_a_crash_gets_the_first_answer():
    node = coordinator()
    committed(node)
    first = node.sync().replies
    again = node.power_cut()
    again.hear("c1", "txn", msg_id=1, key=7, value=TRANSFER).sync()
    assert again.replies == first


@pytest.mark.parametrize(("bugs", "told"), [((), False), (("T1",), True)], ids=["correct", "T1"])
def test_only_a_broken_coordinator_tells_a_decision_that_a_power_cut_can_undo(bugs, told):
    node = coordinator(*bugs)
    txn = committed(node)
    assert bool(decisions(node)) is told
    assert vote(node.power_cut(), "participant2", txn).sent[-1][1]["outcome"] == "abort"


def test_without_recovery_nobody_in_doubt_is_answered():
    assert vote(coordinator("no-recovery"), "participant1", "t").sent == []
