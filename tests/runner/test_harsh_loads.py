"""A run that tests only safety may overload its system. That must not keep the run from ending in order."""

import json

import pytest

from splitbrain import run

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SYSTEMS = """
from dataclasses import replace

from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.kv.system import KvSystem
from splitbrain.systems.raft.node import RaftNode
from splitbrain.systems.raft.system import RaftSystem


class OneAtATimeNode(KvNode):
    current = None

    def serve_any(self, request, operation):
        if self.current:
            self.refuse(request, 13, "too many requests")
        else:
            self.current = request, operation
            self.timer("work", delay=0.02)

    def when_work(self):
        current, self.current = self.current, None
        super().serve_any(*current)


class OneAtATime(KvSystem):
    name, bugs = "one-at-a-time", ()
    roles = {"server": replace(KvSystem.roles["server"], node=OneAtATimeNode)}


class SlowToAddNode(RaftNode):
    last_request = 0.0

    def receive_request(self, client, body):
        if body["type"] != "add_server":
            self.last_request = self.now
        if body["type"] != "add_server" or self.now > self.last_request + 1:
            super().receive_request(client, body)


class SlowToAdd(RaftSystem):
    name, bugs = "slow-to-add", ()
    roles = {"server": replace(RaftSystem.roles["server"], node=SlowToAddNode)}
"""


def plan_with(folder, fault):
    plan = {"version": 2, "seed": 1, "duration": 3, "recovery": 1, "faults": [fault]}
    (folder / "plan.json").write_text(json.dumps({**plan, "dense": True, "safety_only": True}))
    return str(folder / "plan.json")


def test_keys_are_read_back_although_the_clients_keep_each_other_from_being_served(tmp_path):
    (tmp_path / "system.py").write_text(SYSTEMS)
    plan = plan_with(tmp_path, {"id": "pause", "fault": "pause", "at": 1, "for": 0.3})
    verdict = run(
        f"{tmp_path}/system.py:OneAtATime",
        on="local",
        plan=plan,
        rate=40,
        concurrency=12,
        seed=1,
        store=tmp_path,
    )
    assert verdict.valid is True, verdict.reason


def test_the_load_pauses_for_a_member_that_can_not_catch_up_with_it(tmp_path):
    (tmp_path / "system.py").write_text(SYSTEMS)
    plan = plan_with(tmp_path, {"id": "removed", "fault": "membership", "at": 2, "for": 0.9})
    verdict = run(
        f"{tmp_path}/system.py:SlowToAdd", on="local", nodes=3, plan=plan, rate=40, seed=1, store=tmp_path
    )
    assert {sanity_check.gate: sanity_check.held for sanity_check in verdict.gates}["faults-ended"]
