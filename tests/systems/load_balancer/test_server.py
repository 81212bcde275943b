"""A server: each request has its effect once."""

from splitbrain.systems.load_balancer import LoadBalancer
from tests.systems.one_node import OneNode


def asked(server, number, client="c1"):
    request = [client, number, "request"]
    return server.hear("balancer", "request", request=request, key=f"{client}/{number}", value=None).sync()


def results(server):
    return [(body["request"][1], body["value"]) for _, body in server.sent if body["type"] == "result"]


def test_a_request_that_comes_again_gets_the_same_result_and_has_no_second_effect():
    server = asked(asked(OneNode(LoadBalancer, "server1"), 1), 1)
    assert results(server) == [(1, 1), (1, 1)]
    assert server.node.total == 1


def test_so_it_is_after_a_power_cut():
    again = asked(asked(OneNode(LoadBalancer, "server1"), 1).power_cut(), 1)
    assert results(again) == [(1, 1)]
    assert again.node.total == 1


def test_a_copy_that_comes_after_the_next_request_is_ignored():
    server = asked(asked(asked(OneNode(LoadBalancer, "server1"), 1), 2), 1)
    assert results(server) == [(1, 1), (2, 2)]


def test_nobody_hears_a_result_that_a_power_cut_could_take_back():
    server = OneNode(LoadBalancer, "server1")
    server.hear("balancer", "request", request=["c1", 1, "request"], key="g", value=None)
    assert results(server) == []
    assert ("executed", {"key": "g"}) not in server.notes


def test_a_heartbeat_waits_for_no_disk():
    server = OneNode(LoadBalancer, "server1")
    server.hear("balancer", "request", request=["c1", 1, "request"], key="g", value=None)
    assert [body["type"] for _, body in server.wait(0.05).sent] == ["alive", "alive"]
