"""The network between programs, and its services, without processes."""

import json
from random import Random

import pytest

from splitbrain.agent.programs.network import Network
from splitbrain.agent.programs.services import new_services
from splitbrain.systems.program_protocol import Message

MILLISECOND = 1_000_000


class Inbox(list):
    def receive(self, lines):
        self.extend(map(json.loads, lines.splitlines()))

    def flush(self):
        pass


def network_of(latency=0.0, distribution="constant"):
    network = Network(
        lambda: 0, seed=1, latency=latency, distribution=distribution, to_client=lambda _: False
    )
    network.nodes = {"n0": Inbox(), "n1": Inbox()}
    return network, network.nodes["n1"]


def test_latency_delays_messages_between_servers_and_not_those_of_clients():
    network, inbox = network_of(0.1)
    network.send("n0", Message("n0", "n1", {}))
    network.send("n0", Message("c3", "n1", {}))
    network.send("n1", Message("n1", "lin-tso", {"type": "ts", "msg_id": 4}))
    for now, senders in ((99, ["c3"]), (100, ["c3", "n0", "lin-tso"])):
        network.pump(now * MILLISECOND)
        assert [each["src"] for each in inbox] == senders
    assert network.messages == {"n0": 1, "n1": 2}


@pytest.mark.parametrize(("distribution", "by_the_mean"), [("uniform", 500), ("exponential", 632)])
def test_random_latencies_reorder_messages(distribution, by_the_mean):
    network, inbox = network_of(0.1, distribution)
    for number in range(1000):
        network.send("n0", Message("n0", "n1", {"number": number}))
    network.pump(100 * MILLISECOND)
    numbers = [each["body"]["number"] for each in inbox]
    assert numbers != sorted(numbers)
    assert len(numbers) == pytest.approx(by_the_mean, abs=50)


def test_a_partition_cuts_what_a_node_prints_in_any_name_but_not_the_services():
    network, inbox = network_of()
    network.lay("cut", [("n0", "n1", {"cut": True}), ("n1", "n0", {"cut": True})])
    for src in ("n0", "c1"):
        network.send("n0", Message(src, "n1", {}))
    network.send("n1", Message("n1", "lin-kv", {"type": "read", "key": 1}))
    network.lift("cut")
    network.send("n0", Message("n0", "n1", {"after": True}))
    network.pump(0)
    assert [each["body"].get("code", "after") for each in inbox] == [20, "after"]


def service(name, seed=0):
    found = new_services(Random(seed))[name]
    return lambda client, kind, **fields: found.answer(client, {"type": kind, "key": "x", **fields})


@pytest.mark.parametrize("name", ["lin-kv", "seq-kv"])
def test_one_client_sees_a_register(name):
    ask = service(name)
    assert ask("n0", "read", msg_id=7) == {
        "type": "error",
        "code": 20,
        "text": "key does not exist",
        "in_reply_to": 7,
    }
    assert ask("n0", "cas", **{"from": None, "to": 1})["code"] == 20
    assert ask("n0", "cas", **{"from": 5, "to": 1}, create_if_not_exists=True)["type"] == "cas_ok"
    assert ask("n0", "cas", **{"from": True, "to": 2}, create_if_not_exists=True)["code"] == 22
    assert ask("n0", "cas", **{"from": 1, "to": None})["type"] == "cas_ok"
    assert ask("n0", "read")["value"] is None
    assert ask("n0", "delete")["code"] == 10


def test_seq_kv_serves_stale_values_but_never_goes_back_and_catches_up():
    ask = service("seq-kv")
    seen = []
    for number in range(300):
        ask("n0", "write", value=number)
        if number % 50 > 40:
            seen.append((ask("n1", "read")["value"], number))
    values = [value for value, _ in seen]
    assert values == sorted(values)
    assert any(value < newest for value, newest in seen)
    assert [ask("n1", "read")["value"] for _ in range(30)][-1] == 299


def test_seq_kv_loses_no_increment():
    ask = service("seq-kv")
    random = Random(1)
    added = 0
    ask("n0", "write", value=0)
    for _ in range(500):
        client = random.choice(["n0", "n1", "n2"])
        value = ask(client, "read").get("value")
        added += (
            value is not None and ask(client, "cas", **{"from": value, "to": value + 1})["type"] == "cas_ok"
        )
    ask("n0", "write", key="other", value=1)  # a write brings its client up to date
    assert 0 < added == ask("n0", "read")["value"] < 500


def test_lww_kv_misses_a_clients_own_write_and_converges():
    missed = 0
    for seed in range(20):
        ask = service("lww-kv", seed)
        for value in range(5):
            ask("n0", "write", value=value)
        reads = [ask("n0", "read").get("value") for _ in range(100)]
        missed += reads[0] != 4
        assert len(set(reads[-20:])) == 1
    assert missed


def test_lin_tso_counts_for_all_clients():
    ask = service("lin-tso")
    assert [ask(client, "ts")["ts"] for client in ("n0", "n1", "n0")] == [0, 1, 2]
