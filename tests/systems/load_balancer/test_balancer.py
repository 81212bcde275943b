"""The balancer: whom it chooses, whom it asks again, and whom it leaves alone."""

from collections import Counter

import pytest

from splitbrain.systems.load_balancer import LoadBalancer
from tests.systems.one_node import OneNode

SERVERS = ("server1", "server2", "server3", "server4")


def balancer(policy="weighted", *bugs):
    return OneNode(LoadBalancer, "balancer", *bugs, settings={"policy": policy})


def ask(node, client="c1", number=1):
    """Send a request and return the server that got it."""
    node.sent.clear()
    node.hear(client, "request", msg_id=number, key=f"{client}/{number}", value=None).sync()
    return node.sent[0][0] if node.sent else None


def answer(node, server, client="c1", number=1, value=7):
    return node.hear(server, "result", request=[client, number, "request"], value=value)


def alive(node, seconds, *servers):
    """Let time pass in which only these servers are heard."""
    for _ in range(round(seconds / 0.05)):
        node.wait(0.05)
        for server in servers:
            node.hear(server, "alive")
    return node


def served(node, count):
    """How many of so many requests, each answered at once, each server gets."""
    counts = Counter()
    for number in range(count):
        server = ask(node, number=number + 1)
        answer(node, server, number=number + 1)
        counts[server] += 1
    return counts


def test_a_server_hears_of_a_request_when_it_is_on_disk_whose_it_is():
    node = balancer()
    node.hear("c1", "request", msg_id=1, key="g", value=None)
    assert node.sent == []
    assert [body["type"] for _, body in node.sync().sent] == ["request"]


def test_an_answer_reaches_the_client_once():
    node = balancer()
    server = ask(node)
    answer(answer(node, server), server)
    assert node.replies == [("c1", 1, {"type": "request_ok", "value": 7})]


def test_a_late_copy_of_an_answer_is_not_taken_for_that_of_the_next_request():
    node = balancer()
    first = ask(node)
    answer(node, first)
    second = ask(node, number=2)
    answer(answer(node, first), second, number=2, value=8)
    assert [(number, body["value"]) for _, number, body in node.replies] == [(1, 7), (2, 8)]


@pytest.mark.parametrize("bug", [(), ("retry-anything",)], ids=["correct", "H1"])
def test_only_a_broken_balancer_asks_another_server_where_an_answer_is_late(bug):
    node = balancer("weighted", *bug)
    first = ask(node)
    for _ in range(5):
        alive(node, 0.2, *SERVERS).sync()
    asked = [server for server, _ in node.sent]
    assert len(asked) > 4
    assert (set(asked) == {first}) is (not bug)


def test_after_a_crash_it_asks_the_server_that_it_had_chosen():
    node = balancer()
    server = ask(node)
    again = node.power_cut()
    assert [dest for dest, _ in again.sent] == [server]
    again.hear("c1", "request", msg_id=1, key="c1/1", value=None).sync()
    assert [dest for dest, _ in again.sent] == [server]
    assert answer(again, server).replies == [("c1", 1, {"type": "request_ok", "value": 7})]


@pytest.mark.costly
def test_servers_get_requests_by_their_weights():
    counts = served(balancer("weighted"), 3000)
    assert [round(counts[server] / 200) for server in SERVERS] == [8, 4, 2, 1]


def test_in_turn_each_server_gets_the_same():
    assert served(balancer("round-robin"), 40) == dict.fromkeys(SERVERS, 10)


def test_at_random_each_server_gets_about_the_same():
    assert all(400 < count < 600 for count in served(balancer("random"), 2000).values())


def test_whoever_has_least_to_do_is_chosen():
    node = balancer("least-loaded")
    assert {ask(node, f"c{number}") for number in range(4)} == set(SERVERS)
    busy = [ask(node, f"c{number}") for number in range(4, 7)]
    assert {*busy, ask(node, "c7")} == set(SERVERS)


@pytest.mark.parametrize("bug", [(), ("ignore-heartbeats",)], ids=["correct", "H2"])
def test_a_silent_server_is_ejected_and_only_a_broken_balancer_uses_it(bug):
    node = alive(balancer("round-robin", *bug), 0.5, "server1", "server2")
    assert [fields["server"] for kind, fields in node.notes if kind == "ejected"] == ["server3", "server4"]
    assert ("server3" in served(node, 8)) is bool(bug)


@pytest.mark.parametrize(("bug", "share"), [((), 8), (("forgotten-weight",), 1)], ids=["correct", "H3"])
def test_a_server_that_is_heard_again_gets_the_share_that_it_had(bug, share):
    node = alive(balancer("weighted", *bug), 0.5, *SERVERS[1:])
    alive(node, 0.1, *SERVERS)
    assert ("readmitted", {"server": "server1"}) in node.notes
    assert node.node.weights["server1"] == share
    assert served(node, 200)["server1"] > 0


def test_with_no_server_left_clients_are_told_to_try_again_and_served_later():
    node = alive(balancer(), 0.5)
    assert ask(node) is None
    assert node.replies[0][2]["code"] == 11
    assert ask(alive(node, 0.1, "server2")) == "server2"
