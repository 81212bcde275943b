"""A proposer: which value it asks for, under which ballot (Lamport, Paxos Made Simple, 2001)."""

import pytest

from splitbrain.main import main
from splitbrain.systems.paxos import Paxos
from tests.systems.one_node import OneNode

NOTHING = [[0, ""], None]


def proposer(*bugs):
    return OneNode(Paxos, "proposer1", *bugs)


def asked(node, value="mine", msg_id=1):
    """Propose a value for a client; return the ballot for which promises were asked."""
    node.hear(f"c{msg_id}", "propose", msg_id=msg_id, key="k", value=value).sync()
    return last(node, "prepare")[1]["ballot"]


def last(node, kind):
    """Return to whom the last message of a kind went, and what it said."""
    found = [(dest, body) for dest, body in node.sent if body["type"] == kind]
    return [dest for dest, body in found if body == found[-1][1]], found[-1][1]


def promise(node, src, ballot, accepted=NOTHING):
    return node.hear(f"acceptor{src}", "promise", key="k", ballot=ballot, accepted=accepted)


def proposals(node):
    """The values for which acceptance was asked, each with its ballot."""
    accepts = [(body["ballot"][0], body["value"]) for _, body in node.sent if body["type"] == "accept"]
    return list(dict.fromkeys(accepts))


def accepted(node, src, ballot, value):
    return node.hear(f"acceptor{src}", "accepted", key="k", ballot=ballot, value=value)


def test_it_asks_all_acceptors_for_promises():
    """2.2, phase 1a."""
    node = proposer()
    assert asked(node) == [1, "proposer1"]
    assert last(node, "prepare")[0] == ["acceptor1", "acceptor2", "acceptor3"]


def test_it_proposes_a_clients_value_with_the_promises_of_a_majority_and_not_before():
    """2.2, phase 2a."""
    node = proposer()
    ballot = asked(node)
    promise(promise(node, 1, ballot), 1, ballot)
    assert proposals(node) == []
    promise(node, 3, ballot)
    assert proposals(node) == [(1, "mine")]
    assert last(node, "accept")[0] == ["acceptor1", "acceptor3"]


NEWEST = [[1, "proposer2"], "a"]
OLDER = [[0, "proposer2"], "b"]


@pytest.mark.parametrize(
    ("bug", "value"), [(None, "a"), ("P4", "mine"), ("P5", "b")], ids=["correct", "P4", "P5"]
)
def test_only_a_broken_proposer_asks_for_another_value_than_that_of_the_highest_ballot(bug, value):
    """2.2, P2c: the value of the highest-numbered proposal among all that a majority has accepted."""
    node = proposer(*([bug] if bug else []))
    ballot = asked(node)
    promise(promise(node, 1, ballot, NEWEST), 3, ballot, OLDER)
    assert proposals(node) == [(1, value)]


def test_a_promise_that_comes_after_the_proposal_does_not_change_its_value():
    """2.1: a proposal is a number and one value."""
    node = proposer()
    ballot = asked(node)
    for src, said in ((1, NOTHING), (2, NOTHING), (3, NEWEST)):
        promise(node, src, ballot, said)
    assert proposals(node) == [(1, "mine")]


@pytest.mark.parametrize(("bugs", "counted"), [((), False), (("P1",), True)], ids=["correct", "P1"])
def test_only_a_broken_proposer_counts_promises_for_an_earlier_ballot(bugs, counted):
    """2.2, phase 2a: responses to *its* prepare requests numbered n."""
    node = proposer(*bugs)
    old = asked(node)
    new = last(node.wait(0.2).sync(), "prepare")[1]["ballot"]
    assert new > old
    promise(promise(node, 1, old), 2, new)
    assert bool(proposals(node)) is counted


def test_it_goes_above_the_ballot_that_outbid_it():
    """2.3, at its end, and 2.4."""
    node = proposer()
    asked(node)
    node.hear("acceptor1", "outbid", key="k", ballot=[7, "proposer2"]).wait(0.2).sync()
    assert [8, "proposer1"] in [body["ballot"] for _, body in node.sent]


def test_it_waits_longer_each_time():
    """2.4: two proposers could outbid each other for ever."""
    node = proposer()
    asked(node)
    tries = []
    for _ in range(2):
        before = len(node.sent)
        tries.append(len(node.wait(2).sync().sent) - before)
    assert tries[0] > tries[1] > 0


@pytest.mark.parametrize(("bugs", "reused"), [((), False), (("P2",), True)], ids=["correct", "P2"])
def test_only_a_broken_proposer_uses_a_ballot_in_two_incarnations(bugs, reused):
    """2.5: it remembers the highest-numbered proposal that it has tried to issue, in stable storage."""
    node = proposer(*bugs)
    first = asked(node)
    assert (asked(node.power_cut(), "another", 2) == first) is reused


def test_a_ballot_is_on_disk_before_anybody_hears_of_it():
    """2.5."""
    node = proposer().hear("c1", "propose", msg_id=1, key="k", value="v")
    assert node.sent == []
    assert node.sync().sent != []


def test_a_value_is_chosen_when_a_majority_accepted_it_under_one_ballot():
    """2.1, and 2.3 for who learns it."""
    node = proposer()
    ballot = asked(node)
    accepted(node, 1, ballot, "a")
    accepted(accepted(node, 1, ballot, "a"), 2, [2, "proposer2"], "a")
    assert node.replies == []
    accepted(node, 3, ballot, "a").sync()
    assert [body["value"] for _, _, body in node.replies] == ["a"]


def test_every_client_learns_the_same_value_the_late_ones_at_once():
    node = proposer()
    ballot = asked(node)
    node.hear("c2", "propose", msg_id=1, key="k", value="yours")
    accepted(accepted(node, 1, ballot, "mine"), 2, ballot, "mine").sync()
    node.hear("c3", "propose", msg_id=1, key="k", value="late").sync()
    assert [(client, body["value"]) for client, _, body in node.replies] == [
        ("c1", "mine"),
        ("c2", "mine"),
        ("c3", "mine"),
    ]


def test_it_stops_when_a_value_was_chosen():
    node = proposer()
    ballot = asked(node)
    accepted(accepted(node, 1, ballot, "mine"), 2, ballot, "mine").sync()
    before = len(node.sent)
    assert len(node.wait(5).sync().sent) == before


def test_a_learner_that_proposes_nothing_learns_too():
    """2.3."""
    node = OneNode(Paxos, "learner")
    accepted(accepted(node, 1, [1, "proposer1"], "v"), 2, [1, "proposer1"], "v")
    assert node.notes == [("chosen", {"key": "k", "value": "v"})]


@pytest.mark.costly
def test_a_patient_proposer_that_was_often_outbid_still_decides_within_the_recovery(tmp_path, capsys):
    main(["explore", "paxos", "--seed", "20270105000043", "--runs", "1", "--store", str(tmp_path)])
    assert "No violation in 1 run, which is too few" in capsys.readouterr().out
