"""A server of Multi-Paxos: who leads, what it takes over, and in which order commands are carried out.

Sections of Lamport, Paxos Made Simple, 2001. What single-decree Paxos requires of an acceptor holds here for
each slot.
"""

import pytest

from splitbrain.systems.multipaxos import MultiPaxos
from tests.systems.one_node import OneNode

OTHERS = ["n2", "n3"]


class Server(OneNode):
    """n1, which takes its own messages as well."""

    def __init__(self, *bugs, **more):
        super().__init__(MultiPaxos, "n1", *bugs, **more)

    def next_life(self, log, torn=None):
        return Server(*self.made_of[2:], log=log, torn=torn)

    def settle(self):
        """Let everything become durable, and every message to oneself arrive."""
        self.sync()
        while mine := [body for dest, body in self.sent if dest == "n1"]:
            self.sent = [each for each in self.sent if each[0] != "n1"]
            for body in mine:
                fields = dict(body)
                self.hear("n1", fields.pop("type"), **fields)
            self.sync()
        return self

    def told(self, kind, *names):
        """Return what the others were told in messages of a kind, and forget it."""
        found = [body for dest, body in self.sent if body["type"] == kind and dest == "n2"]
        self.sent = [each for each in self.sent if each[1]["type"] != kind]
        return [tuple(body[name] for name in names) for body in found]

    def campaign(self):
        """Let it time out, and get the pre-vote of n2."""
        return self.wait(0.9).settle().hear("n2", "prevote", highest=[0, ""]).settle()

    def elect(self, *accepted):
        """Let it lead, with what n2 says it accepted."""
        self.campaign()
        ballot = self.node.highest
        self.hear("n2", "promise", ballot=ballot, accepted=list(accepted)).settle()
        return ballot

    def ask(self, value, msg_id=1, client="c1", kind="write"):
        more = {} if kind == "read" else {"value": value}
        return self.hear(client, kind, msg_id=msg_id, key="x", **more).settle()

    def answers(self):
        return [(client, msg_id, body.get("value", body["type"])) for client, msg_id, body in self.replies]


def write(value, msg_id=1, client="c9"):
    return [client, msg_id, {"type": "write", "key": "x", "value": value}, 0]


def test_a_server_that_hears_no_leader_asks_for_promises_for_all_slots_at_once():
    """3: a newly chosen leader executes phase 1 for infinitely many instances."""
    node = Server()
    node.hear("n2", "chosen", first=1, commands=[write(1)]).campaign()
    assert node.told("prepare", "ballot", "first")[-1] == ([node.node.highest[0], "n1"], 2)


def test_a_server_that_hears_its_leader_does_not():
    node = Server()
    for _ in range(20):
        node.hear("n2", "heartbeat", ballot=[1, "n2"], done=0).wait(0.1)
    assert node.told("request_prevote", "first") == []


@pytest.mark.parametrize(
    ("bugs", "proposed"),
    [
        ((), [(1, write("new")), (2, None), (3, write("third"))]),
        (("P9",), []),
        (("P10",), [(1, write("new")), (3, write("third"))]),
    ],
    ids=["correct", "P9", "P10"],
)
def test_only_a_broken_leader_leaves_a_slot_that_may_be_decided_or_a_gap(bugs, proposed):
    """3: the value of the highest ballot for each instance, and a no-op where there is none."""
    node = Server(*bugs)
    node.hear("n3", "accept", ballot=[1, "n3"], slot=1, command=write("old")).settle()
    ballot = node.elect([1, [2, "n2"], write("new")], [3, [1, "n3"], write("third")])
    assert node.told("accept", "ballot", "slot", "command") == [(ballot, *each) for each in proposed]


def test_a_command_takes_one_round_once_there_is_a_leader():
    """3: phase 1 is executed once; phase 2 for each command."""
    node = Server()
    ballot = node.elect()
    node.ask(5)
    assert node.told("accept", "ballot", "slot") == [(ballot, 1)]
    assert node.replies == []
    node.hear("n3", "accepted", ballot=ballot, slot=1)
    assert node.answers() == [("c1", 1, "write_ok")]
    assert node.told("chosen", "first") == [(1,)]


def test_a_leader_is_only_so_many_slots_ahead():
    """3: a leader can be alpha commands ahead of what it knows to be chosen."""
    node = Server()
    node.elect()
    for number in range(25):
        node.ask(number, client=f"c{number}")
    assert len(node.told("accept", "slot")) == 20
    assert [body["code"] for _, _, body in node.replies] == [11] * 5


def test_it_asks_again_for_what_is_not_chosen():
    node = Server()
    node.elect()
    node.ask(5).told("accept", "slot")
    assert node.wait(0.11).told("accept", "slot") == [(1,)]


def test_a_follower_names_the_leader():
    node = Server().hear("n2", "heartbeat", ballot=[1, "n2"], done=0)
    node.ask(5)
    assert node.replies[0][2]["leader"] == "n2"


def test_a_leader_that_is_outbid_leads_no_more():
    """2.4."""
    node = Server()
    node.elect()
    node.hear("n2", "outbid", ballot=[9, "n3"]).told("accept", "slot")
    node.ask(5)
    assert node.told("accept", "slot") == []
    assert node.replies[0][2]["leader"] == "n3"


def test_a_promise_holds_for_all_slots():
    """3, and 2.2, P1a."""
    node = Server().hear("n2", "prepare", ballot=[5, "n2"], first=1)
    node.hear("n3", "accept", ballot=[4, "n3"], slot=7, command=None).sync()
    assert node.sent[-1] == ("n3", {"type": "outbid", "ballot": [5, "n2"]})


def test_what_was_promised_and_accepted_survives_a_crash():
    """2.5."""
    node = Server().hear("n2", "accept", ballot=[5, "n2"], slot=1, command=write(1)).sync().power_cut()
    node.hear("n3", "prepare", ballot=[4, "n3"], first=1).sync()
    node.hear("n3", "prepare", ballot=[6, "n3"], first=1).sync()
    outbid, promise = (body for dest, body in node.sent if dest == "n3")
    assert outbid["ballot"] == [5, "n2"]
    assert promise["accepted"] == [[1, [5, "n2"], write(1)]]


def test_no_ballot_is_used_in_two_incarnations():
    """2.5."""
    node = Server().campaign()
    first = node.told("prepare", "ballot")
    assert first
    assert first[-1] < node.power_cut().campaign().told("prepare", "ballot")[0]


@pytest.mark.parametrize(("bugs", "done"), [((), [1]), (("P8",), [1, 3])], ids=["correct", "P8"])
def test_only_a_broken_server_carries_out_a_command_before_one_that_it_missed(bugs, done):
    """3: a server can't execute a command before it has executed all those of the slots before."""
    node = Server(*bugs)
    for slot in (1, 3):
        node.hear("n2", "chosen", first=slot, commands=[write(slot)])
    assert [fields["slot"] for kind, fields in node.notes if kind == "applied"] == done


def test_a_server_asks_for_what_it_missed_and_is_told():
    """2.3: of its own accord it might never find out."""
    node = Server().hear("n2", "chosen", first=1, commands=[write(1)])
    node.hear("n2", "heartbeat", ballot=[1, "n2"], done=3).sync()
    assert node.told("missed", "first") == [(2,)]
    node.hear("n2", "missed", first=1)
    assert node.told("chosen", "first", "commands") == [(1, [write(1)])]


@pytest.mark.parametrize(("bugs", "read"), [((), 2), (("P11",), 1)], ids=["correct", "P11"])
def test_only_a_broken_server_carries_out_a_request_twice_that_was_chosen_twice(bugs, read):
    node = Server(*bugs)
    for slot, command in enumerate((write(1), write(2, client="c8"), write(1)), start=1):
        node.hear("n2", "chosen", first=slot, commands=[command])
    ballot = node.elect()
    node.ask(None, kind="read")
    node.hear("n2", "accepted", ballot=ballot, slot=4)
    assert node.answers() == [("c1", 1, read)]


def test_a_client_that_asks_again_gets_its_answer_from_any_server():
    node = Server().hear("n2", "chosen", first=1, commands=[write(1, client="c1")])
    assert node.ask(1).answers() == [("c1", 1, "write_ok")]
    assert node.power_cut().hear("n2", "chosen", first=1, commands=[write(1, client="c1")]).ask(1).replies


def test_a_request_whose_slot_went_to_another_command_may_be_made_again():
    node = Server()
    node.elect()
    node.ask(5)
    node.hear("n2", "chosen", first=1, commands=[write(1)])
    assert [body["code"] for _, _, body in node.replies] == [11]
