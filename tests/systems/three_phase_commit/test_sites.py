"""Sites: nobody commits before all are ready to (Skeen 1981), and nobody waits for the dead."""

import json

import pytest

from splitbrain.systems.three_phase_commit import ThreePhaseCommit
from tests.systems.one_node import OneNode

TRANSFER = [["add", "a0", -5], ["add", "a1", 5]]
PATIENCE = ThreePhaseCommit.settings["patience"]


def site(name, *bugs):
    return OneNode(ThreePhaseCommit, name, *bugs)


def told(node, kind, dest=None):
    return [(to, body) for to, body in node.sent if body["type"] == kind and dest in (None, to)]


def whom(node, kind):
    return {to for to, _ in told(node, kind)}


def pass_time(node, seconds, *alive):
    """Let time pass in which these are heard."""
    for _ in range(round(seconds / 0.1)):
        for src in alive:
            node.hear(src, "beat")
        node.wait(0.1).sync()
    return node


def records(node):
    return [json.loads(record)["type"] for record in node.log]


# The coordinator.


def voted(node):
    """Have a transaction of participant1 and participant2, for which both vote; return its name."""
    node.hear("c1", "txn", msg_id=1, key=7, value=[list(action) for action in TRANSFER]).sync()
    txn = told(node, "prepare")[0][1]["txn"]
    for src in ("participant1", "participant2"):
        node.hear(src, "vote", txn=txn, yes=True, results=[])
    return txn


def test_the_last_yes_commits_nothing_yet_but_gets_all_ready():
    node = site("coordinator")
    voted(node)
    assert told(node, "move") == []
    assert whom(node.sync(), "move") == {"participant1", "participant2"}
    assert "commit" not in records(node)


def test_it_commits_when_all_who_are_up_are_ready():
    node = site("coordinator")
    txn = voted(node)
    node.sync().hear("participant1", "moved", txn=txn).sync()
    assert node.replies == []
    node.hear("participant2", "moved", txn=txn).sync()
    assert node.replies[0][2]["type"] == "txn_ok"


@pytest.mark.parametrize("how", ["it is silent", "it says that it crashed"])
def test_it_does_not_wait_for_a_participant_that_is_gone(how):
    node = site("coordinator")
    txn = voted(node)
    node.sync().hear("participant1", "moved", txn=txn)
    if how == "it is silent":
        pass_time(node, PATIENCE + 0.2, "participant1")
    else:
        node.hear("participant2", "ask", txn=txn, out=True).wait(0.2).sync()
    assert node.replies[0][2]["type"] == "txn_ok"


@pytest.mark.parametrize(("outcome", "answer"), [("commit", "txn_ok"), ("abort", "error")])
def test_after_a_crash_it_learns_from_the_participants_what_was_decided_without_it(outcome, answer):
    node = site("coordinator")
    txn = voted(node)
    node = node.sync().power_cut().wait(0.2).sync()
    assert whom(node, "ask") == {"participant1", "participant2", "participant3"}
    assert told(node, "move") == []
    node.hear("participant1", "decision", txn=txn, outcome=outcome).sync()
    node.hear("c1", "txn", msg_id=1, key=7, value=TRANSFER).sync()
    assert {body["type"] for _, _, body in node.replies} == {answer}
    again = node.power_cut()
    again.hear("participant2", "ask", txn=txn, out=False).sync()
    assert told(again, "decision", "participant2")[0][1]["outcome"] == outcome


def test_what_it_has_no_record_of_was_aborted():
    node = site("coordinator").hear("participant1", "ask", txn="t", out=False).sync()
    assert told(node, "decision")[0][1]["outcome"] == "abort"


def test_while_it_collects_votes_there_is_no_outcome_to_tell():
    node = site("coordinator").hear("c1", "txn", msg_id=1, key=7, value=TRANSFER).sync()
    txn = told(node, "prepare")[0][1]["txn"]
    node.hear("participant1", "ask", txn=txn, out=False).sync()
    assert told(node, "decision") == told(node, "out") == []


# Participants.


def prepared(node, *, committable=False):
    """Have a participant vote yes for transaction t, and get ready."""
    node.hear("coordinator", "prepare", txn="t", key=7, actions=[[0, "add", "a1", 5]]).sync().wait(
        0.01
    ).sync()
    if committable:
        node.hear("coordinator", "move", txn="t", committable=True).sync()
    return node


def test_it_is_ready_on_disk_before_it_says_so():
    node = prepared(site("participant1"))
    node.hear("coordinator", "move", txn="t", committable=True)
    assert told(node, "moved") == []
    assert whom(node.sync(), "moved") == {"coordinator"}
    assert "t" in node.power_cut().node.committable


def test_it_waits_for_the_coordinator_while_that_is_up():
    node = pass_time(prepared(site("participant1")), 2 * PATIENCE, "coordinator")
    assert node.node.outcomes == {}


@pytest.mark.parametrize(("committable", "outcome"), [(False, "abort"), (True, "commit")])
def test_the_first_that_is_left_takes_the_others_into_its_state_and_decides_by_it(committable, outcome):
    node = prepared(site("participant1"), committable=committable)
    pass_time(node, PATIENCE + 0.2, "participant2")
    assert [(to, body["committable"]) for to, body in told(node, "move")][:1] == [
        ("participant2", committable)
    ]
    assert whom(node, "move") == {"participant2"}
    assert node.node.outcomes == {}
    node.hear("participant2", "moved", txn="t").sync()
    assert node.node.outcomes == {"t": outcome}


def test_the_others_ask_the_first_that_is_left():
    node = pass_time(prepared(site("participant2")), PATIENCE + 0.2, "participant1")
    assert told(node, "move") == []
    node.hear("participant1", "decision", txn="t", outcome="commit").sync()
    assert node.node.cells == {"7/a1": 5}


def test_who_follows_a_new_leader_is_deaf_to_the_old_one():
    node = prepared(site("participant2"))
    node.hear("participant1", "move", txn="t", committable=False).sync()
    node.hear("coordinator", "move", txn="t", committable=True).sync()
    assert whom(node, "moved") == {"participant1"}
    assert "t" not in node.node.committable


def test_who_could_commit_already_follows_a_leader_that_can_not():
    node = prepared(site("participant2"), committable=True)
    node.hear("participant1", "move", txn="t", committable=False).sync()
    assert "t" not in node.power_cut().node.committable


def test_one_that_does_not_know_a_transaction_has_no_part_in_it():
    node = site("participant1").hear("participant2", "ask", txn="t", out=False).sync()
    assert whom(node, "out") == {"participant2"}
    alone = pass_time(prepared(site("participant2")), PATIENCE + 0.2, "participant1", "participant3")
    alone.hear("participant1", "out", txn="t")
    pass_time(alone, 0.2, "participant1", "participant3")
    assert whom(alone, "move") == {"participant3"}


# After a crash.


def test_whoever_crashed_decides_nothing_by_itself_and_asks_everybody():
    node = pass_time(prepared(site("participant1"), committable=True).power_cut(), 3 * PATIENCE)
    assert node.node.outcomes == {}
    assert whom(node, "ask") == {"coordinator", "participant2", "participant3"}
    assert told(node, "ask")[0][1]["out"] is True


def test_whoever_crashed_follows_no_leader():
    node = prepared(site("participant2")).power_cut()
    node.hear("participant1", "move", txn="t", committable=True).sync()
    assert told(node, "moved") == []
    assert whom(node, "out") == {"participant1"}


def test_if_all_have_crashed_and_nobody_has_decided_it_is_aborted():
    node = prepared(site("participant1"), committable=True).power_cut()
    for src in ("coordinator", "participant2"):
        node.hear(src, "out", txn="t").sync()
    assert node.node.outcomes == {}
    assert node.hear("participant3", "out", txn="t").sync().node.outcomes == {"t": "abort"}


# The bugs.


@pytest.mark.parametrize(("bugs", "outcome"), [((), {}), (("T7",), {"t": "commit"})], ids=["correct", "T7"])
def test_only_a_broken_participant_decides_while_others_may_be_in_another_state(bugs, outcome):
    node = prepared(site("participant2", *bugs), committable=True)
    assert pass_time(node, PATIENCE + 0.2, "participant1", "participant3").node.outcomes == outcome


@pytest.mark.parametrize(("bugs", "outcome"), [((), {}), (("T8",), {"t": "commit"})], ids=["correct", "T8"])
def test_only_a_broken_participant_decides_after_a_crash(bugs, outcome):
    node = prepared(site("participant1", *bugs), committable=True).power_cut()
    assert pass_time(node, PATIENCE + 0.2).node.outcomes == outcome
