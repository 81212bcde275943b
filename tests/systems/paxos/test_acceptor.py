"""An acceptor: what it promised and accepted, whatever comes after (Lamport, Paxos Made Simple, 2001)."""

import pytest

from splitbrain.systems.paxos import Paxos
from tests.systems.one_node import OneNode

NOTHING = [[0, ""], None]


@pytest.fixture
def acceptor():
    return OneNode(Paxos, "acceptor1")


def prepare(node, number, proposer="proposer1", key="k"):
    """Ask for a promise; return what was answered once that is on disk."""
    node.hear(proposer, "prepare", key=key, ballot=[number, proposer]).sync()
    return node.sent[-1][1]


def accept(node, number, value, proposer="proposer1"):
    node.hear(proposer, "accept", key="k", ballot=[number, proposer], value=value).sync()
    return node.sent[-1][1]


def test_it_promises_the_first_proposer_that_asks(acceptor):
    """2.2, phase 1b."""
    assert prepare(acceptor, 1) == {
        "type": "promise",
        "key": "k",
        "ballot": [1, "proposer1"],
        "accepted": NOTHING,
    }


def test_with_a_promise_comes_the_highest_proposal_that_it_accepted(acceptor):
    """2.2, phase 1b."""
    accept(acceptor, 1, "v1")
    accept(acceptor, 2, "v2")
    assert prepare(acceptor, 3)["accepted"] == [[2, "proposer1"], "v2"]


@pytest.mark.parametrize("number", [1, 2])
def test_it_promises_nothing_to_a_ballot_that_is_not_higher_and_says_which_one_is(acceptor, number):
    """2.2, phase 1b; 2.3: it should inform the proposer, who can abandon its proposal."""
    prepare(acceptor, 2, "proposer2")
    assert prepare(acceptor, number) == {"type": "outbid", "key": "k", "ballot": [2, "proposer2"]}


def test_it_accepts_nothing_below_a_promise(acceptor):
    """2.2, P1a."""
    prepare(acceptor, 2, "proposer2")
    assert accept(acceptor, 1, "late")["type"] == "outbid"
    assert prepare(acceptor, 3)["accepted"] == NOTHING


def test_it_accepts_what_it_never_promised_anything_about(acceptor):
    """2.2, P1: an acceptor must accept the first proposal that it receives."""
    assert accept(acceptor, 1, "v")["type"] == "accepted"


def test_to_accept_is_to_promise(acceptor):
    """2.2, P1a: a lower proposal that comes late may not take the place of a higher one."""
    accept(acceptor, 2, "new")
    assert accept(acceptor, 1, "old")["type"] == "outbid"
    assert prepare(acceptor, 3)["accepted"] == [[2, "proposer1"], "new"]


def test_it_tells_the_proposer_and_every_learner_what_it_accepts(acceptor):
    """2.3."""
    accept(acceptor, 1, "v")
    assert [dest for dest, body in acceptor.sent] == ["proposer1", "learner"]


def test_keys_are_decided_apart(acceptor):
    prepare(acceptor, 5, key="other")
    assert prepare(acceptor, 1)["type"] == "promise"


def test_it_says_nothing_before_that_is_on_disk(acceptor):
    """2.5: an acceptor records its intended response in stable storage before actually sending it."""
    acceptor.hear("proposer1", "prepare", key="k", ballot=[1, "proposer1"])
    acceptor.hear("proposer1", "accept", key="k", ballot=[1, "proposer1"], value="v")
    assert acceptor.sent == []


@pytest.mark.parametrize(("bugs", "remembers"), [((), True), (("P3",), False)], ids=["correct", "P3"])
def test_only_a_broken_acceptor_forgets_in_a_crash(bugs, remembers):
    """2.2: it remembers the highest proposal accepted, and the highest ballot answered, even if it fails."""
    node = OneNode(Paxos, "acceptor1", *bugs)
    accept(node, 1, "v")
    prepare(node, 2, "proposer2")
    node = node.power_cut()
    assert (prepare(node, 2)["type"] == "outbid") is remembers
    assert (prepare(node, 3)["accepted"] == [[1, "proposer1"], "v"]) is remembers
