"""A lock server: who may ask it, and which one answers."""

import pytest

from splitbrain.systems.errors import NOT_SUPPORTED
from splitbrain.systems.lock_service import LockService
from splitbrain.systems.topology import Up
from tests.systems.one_node import OneNode

ONLY_WORKER2 = {"access": {"x": ["worker2"]}}


def elected(server):
    server.wait(1.0).hear("server2", "prevote", term=0, granted=True, **{"for": 1}).sync()
    return server.hear("server2", "vote", term=1, granted=True)


@pytest.fixture
def server():
    return OneNode(LockService, "server1").sync()


@pytest.mark.parametrize("wish", ["open", "acquire", "release", "read"])
def test_locks_are_none_of_a_clients_business(server, wish):
    """Section 2.3: access control."""
    server.hear("c0", wish, msg_id=1, session="worker1.1.1", lock="x").sync()
    assert [(client, body["code"]) for client, _, body in server.replies] == [("c0", NOT_SUPPORTED)]


def test_only_the_master_takes_a_wish(server):
    """Section 2.2."""
    server.sent.clear()
    server.hear("worker1", "ask", session="worker1.1.1", number=1, wish="open", lock="").sync()
    assert server.sent == []
    assert server.node.log.last_index == 0


def test_a_client_may_talk_to_workers_alone():
    assert LockService.served_by(LockService.members()) == ("worker1", "worker2", "worker3")


def test_a_wish_is_answered_though_a_sign_of_life_is_committed_with_it(server):
    """Both come again at fixed intervals: if the one hid the other once, it might do so for ever."""
    elected(server)
    wishes = ["open", "acquire", "keep_alive"]
    for number, wish in enumerate(wishes, 1):
        server.hear("worker1", "ask", session="worker1.1.1", number=number, wish=wish, lock="x")
    server.wait(0.01).sync().hear("server2", "appended", term=1, round=1, match=4)
    told = [body["answer"]["type"] for _, body in server.sent if body["type"] == "told"]
    assert told == [f"{wish}_ok" for wish in wishes]


@pytest.mark.parametrize(
    ("worker", "lock", "denied"), [("worker1", "x", True), ("worker2", "x", False), ("worker1", "y", False)]
)
def test_a_lock_with_an_access_list_is_for_those_on_it(worker, lock, denied):
    """Section 2.3."""
    server = elected(OneNode(LockService, "server1", settings=ONLY_WORKER2).sync())
    logged = server.node.log.last_index
    server.hear(worker, "ask", session=f"{worker}.1.1", number=1, wish="acquire", lock=lock)
    assert ((worker, {"type": "denied", "lock": lock}) in server.sent) is denied
    assert server.node.log.last_index == logged + (not denied)


def test_it_claims_to_serve_only_while_somebody_on_each_access_list_is_up():
    members = LockService.members(settings=ONLY_WORKER2)
    everyone = {each.name for each in members}
    assert LockService.serves(Up(members, everyone - {"worker1", "worker3"}))
    assert not LockService.serves(Up(members, everyone - {"worker2"}))
