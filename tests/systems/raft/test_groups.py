"""Raft under a system of one's own: in several groups, beside other roles, with another state machine."""

from __future__ import annotations

from splitbrain.systems import Node, Role, System
from splitbrain.systems.contract import Received
from splitbrain.systems.raft.node import RaftNode
from tests.systems.one_node import OneNode


class Doors:
    """A state machine that puts clients off until the server itself opens it."""

    def __init__(self):
        self.open = 0

    def is_read(self, command):
        return False

    def apply(self, command, at):
        if command["type"] == "open":
            self.open += 1
        return {"type": "enter_ok"} if self.open else {"type": "error", "code": 11}


class Watched(RaftNode):
    """A server that also hears from members of another role, and opens when a leader is told to."""

    machine = Doors

    def on_hint(self, src, text: str):
        self.note("heard", src=src)
        if self.leadership is not None:
            self.propose(self.leadership, {"type": text})


class Shards(System):
    """Two Raft groups, and a member that is no Raft server."""

    name = "shards"
    summary = "two groups and a watcher"
    roles = {"server": Role(Watched, 3, groups=2), "watcher": Role(Node)}


def leader():
    """A leader by the vote of one of the two others."""
    server = OneNode(Shards, "server1-1").wait(1.0).sync()
    server.hear("server1-2", "prevote", **{"term": 0, "for": 1, "granted": True}).sync()
    return server.hear("server1-2", "vote", term=1, granted=True)


def commit(server):
    """Let one of the two others store what the leader has."""
    led = server.wait(0).sync().node.leadership
    index = server.node.log.last_index
    return server.hear("server1-2", "appended", term=1, round=led.round, match=index)


def test_a_majority_of_its_own_group_elects_a_leader():
    server = leader()
    assert server.node.role == "leader"
    asked = {dest for dest, body in server.sent if body["type"] == "request_prevote"}
    assert asked == {"server1-2", "server1-3"}


def test_it_says_who_makes_up_its_cluster():
    (recovered,) = (fields for kind, fields in OneNode(Shards, "server2-3").notes if kind == "recovered")
    assert recovered["cluster"] == ["server2-1", "server2-2", "server2-3"]


def test_a_message_of_another_role_has_no_term_and_needs_none():
    server = OneNode(Shards, "server1-1").hear("watcher", "hint", text="?")
    assert server.notes[-1] == ("heard", {"src": "watcher"})
    assert server.node.term == 0


def test_what_a_server_proposes_by_itself_is_replicated_and_answers_nobody():
    server = leader().hear("watcher", "hint", text="open")
    assert server.node.state_machine.open == 0
    assert commit(server).node.state_machine.open == 1
    assert not server.replies


def test_an_operation_that_the_state_machine_put_off_may_be_tried_again():
    """Thesis 6.3 has each operation executed once; one that was put off was not executed."""
    server = leader()
    for _ in range(2):
        commit(server.tell(Received("c", {"type": "enter", "msg_id": 1})))
        server.hear("watcher", "hint", text="open")
    assert [body.get("code") for _, _, body in server.replies] == [11, None]
