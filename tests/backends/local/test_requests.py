"""Administrators' requests to real nodes, and what only a simulator can do."""

from __future__ import annotations

import pytest

from splitbrain.backends.base import (
    Kill,
    Pause,
    Request,
    Restart,
    Resume,
    SetClock,
    SetDisk,
)
from splitbrain.backends.events import ClientDisconnected, ClientMessage, ClientUnreachable
from splitbrain.plugins.registry import Shipment

pytestmark = pytest.mark.cluster
KV = Shipment("splitbrain.systems.kv:KvSystem", None)
APPEND = {"type": "append", "key": "k", "value": "a"}
PATIENCE = 20.0


def client_events(harness):
    return [
        event
        for event in harness.events
        if isinstance(event, ClientMessage | ClientUnreachable | ClientDisconnected)
    ]


@pytest.mark.costly
def test_a_request_that_is_made_twice_is_carried_out_twice_and_no_client_hears_of_it(deploy):
    harness = deploy(1, system=KV, watch=())
    for _ in range(2):
        assert harness.do(Request("n1", APPEND, PATIENCE))["answer"]["type"] == "append_ok"
    assert harness.do(Request("n1", {"type": "read", "key": "k"}, PATIENCE))["answer"]["value"] == "aa"
    assert client_events(harness) == []


@pytest.mark.costly
def test_a_request_to_a_node_that_is_down_has_no_answer_and_does_not_wait_for_one(deploy):
    harness = deploy(1, watch=())
    harness.do(Kill("n1"))
    # Longer than the harness waits for anything.
    assert harness.do(Request("n1", {"type": "read"}, within=1000.0)) == {"answer": None}
    harness.do(Restart("n1"))
    assert harness.do(Request("n1", {"type": "read"}, PATIENCE))["answer"]["values"] == []


@pytest.mark.costly
def test_a_request_that_a_stopped_node_leaves_lying_is_given_up_and_its_late_answer_dropped(deploy):
    harness = deploy(1, watch=())
    harness.do(Pause("n1"))
    began = harness.cluster.now()
    assert harness.do(Request("n1", {"type": "write", "value": 1}, within=0.1)) == {"answer": None}
    assert harness.cluster.now() - began >= 100_000_000
    harness.do(Resume("n1"))
    assert harness.request("n1", type="read")["values"] == [1]
    assert len(client_events(harness)) == 1


@pytest.mark.costly
@pytest.mark.parametrize("action", [SetClock("n1", rate=1.1), SetDisk("n1", lose_syncs=True)])
def test_an_action_fails_if_its_capability_was_not_requested(deploy, action):
    assert "the host's" in deploy(1, watch=()).attempt(action).error
