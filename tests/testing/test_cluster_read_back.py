"""A scenario's ending reads back the accounts and waits for the jobs that its test has named."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.simulation.repetition import repeat
from splitbrain.simulation.replay_file import read_replay
from splitbrain.systems import Node
from splitbrain.systems.contract import Client, Complete, Invoke, Received, Send
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role
from splitbrain.testing import Cluster, ViolationFound


class Plain(Client):
    def step(self, event, now):
        if isinstance(event, Invoke):
            return [Send(self.preferred, {"type": "do", "msg_id": now, "f": event.f, "value": event.value})]
        return [Complete("ok", event.body["value"])] if isinstance(event, Received) else []


class InMemory(Node):
    """Accounts that begin with 100, and jobs that end when the next one comes. A restart forgets both."""

    def setup(self):
        self.balances = {}
        self.jobs = []

    def serve_any(self, request, operation):
        f, value = operation["f"], operation["value"]
        if f == "submit":
            for job in self.jobs:
                self.note("job-start", job=job)
                self.note("job-end", job=job)
            self.jobs = [value]
        elif f == "transfer":
            for end, sign in (("from", -1), ("to", 1)):
                self.balances[value[end]] = self.balances.get(value[end], 100) + sign * value["amount"]
        else:
            value = {account: self.balances.get(account, 100) for account in value}
        self.reply(request, {"type": "do_ok", "value": value})


class Forgetful(System):
    name = "forgetful"
    summary = "one node that keeps everything in memory"
    roles = {"node": Role(InMemory, 1)}
    client = Plain
    workloads = ("plain-bank", "background-jobs")


def transfer(cluster):
    cluster.call("read", "bank", ["me", "you"])
    cluster.call("transfer", "bank", {"from": "me", "to": "you", "amount": 5})


def submit(cluster):
    cluster.call("submit", value="mine")


CASES = [
    ({"workload": "plain-bank"}, transfer),
    ({"workload": "background-jobs", "workload_options": {"patience": 2}}, submit),
]


@pytest.mark.parametrize(("options", "steps"), CASES)
def test_what_was_kept_passes(options, steps):
    with Cluster(Forgetful, **options) as cluster:
        steps(cluster)
    assert len(cluster._seen.lines) > len(cluster.history)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "steps"), CASES)
def test_what_was_lost_is_found_and_replays(options, steps, tmp_path):
    cluster = Cluster(Forgetful, directory=tmp_path, **options).start()
    steps(cluster)
    cluster.restart(*cluster.nodes)
    with pytest.raises(ViolationFound, match=r"\b(mine|me)\b") as failure:
        cluster.check()
    assert repeat(read_replay(failure.value.path)).assessment.kinds == failure.value.kinds


def test_a_job_whose_name_is_given_as_a_key_is_refused():
    cluster = Cluster(Forgetful, workload="background-jobs").start()
    with pytest.raises(UsageError, match="value="):
        cluster.call("submit", "mine")
    cluster.close()
