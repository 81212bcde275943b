"""The logs of the reference systems stay short, and a restart from a compacted one loses nothing."""

import pytest

from splitbrain.systems import Role
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.multipaxos import MultiPaxos
from splitbrain.systems.paxos import Paxos
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from tests.systems.one_node import OneNode
from tests.systems.timed_cluster import TimedCluster

ADD = [["add", "a", 1], ["add", "b", 1]]


def restart_from_short_logs(net):
    net.run(0.1)
    assert max(len(host.records) for host in net.hosts.values()) <= 10
    for name in net.hosts:
        net.restart(name, power=True)
    net.run(2)


@pytest.mark.parametrize("system", [KvSystem, MultiPaxos])
def test_a_store_keeps_its_values_and_knows_a_retry(system):
    net = TimedCluster(system, compact_after=5)
    net.run(2)

    def ask(kind, **fields):
        server = next(name for name in net.hosts if getattr(net[name], "leads", True))
        return net.ask(server, kind, key="k", **fields)

    for number in range(30):
        ask("append", client=f"client{number}", value="x")
    restart_from_short_logs(net)
    assert ask("append", client="client0", value="x") == {"type": "append_ok"}
    assert ask("read")["value"] == "x" * 30


def test_paxos_keeps_its_decisions_and_uses_no_ballot_again():
    net = TimedCluster(Paxos, compact_after=5)
    for number in range(30):
        net.ask("proposer1", "propose", key=f"k{number}", value="first")
    restart_from_short_logs(net)
    assert net.ask("proposer1", "propose", key="k0", value="second")["value"] == "first"
    assert net.noted("issued")[-1]["ballot"] == [2, "proposer1"]


def test_two_phase_commit_finishes_a_commit_that_only_snapshots_hold():
    net = TimedCluster(TwoPhaseCommit, compact_after=1)
    for _ in range(20):
        net.ask("coordinator", "txn", key="k", value=ADD)
        net.run(0.01)
    net.latency = lambda src, dest, body: None if body["type"] == "decision" else 0.001
    net.ask("coordinator", "txn", key="k", value=ADD)
    restart_from_short_logs(net)
    net.latency = lambda *_: 0.001
    net.run(1)
    assert net.ask("coordinator", "txn", key="k", value=[["r", "a", None]])["value"] == [["r", "a", 21]]


def test_a_participant_does_not_prepare_a_forgotten_transaction_again():
    node = OneNode(TwoPhaseCommit, "participant1", settings={"compact_after": 2})
    share = {"key": "k", "actions": [[0, "add", "a", 1]]}
    node.hear("coordinator", "prepare", txn="coordinator.1.9", **share)
    node = node.hear("coordinator", "decision", txn="coordinator.1.9", outcome="commit").kill()
    for txn in ("coordinator.1.9", "coordinator.1.10"):
        node.hear("coordinator", "prepare", txn=txn, **share)
    assert (list(node.node.prepared), node.node.outcomes) == (["coordinator.1.10"], {})


def test_a_subclass_with_state_of_its_own_keeps_its_log_and_claims_no_bound():
    class Counting(KvNode):
        count = 0

        def wrote_operation(self, request, operation):
            super().wrote_operation(request, operation)
            self.count += 1

    class Counted(KvSystem):
        roles = {"server": Role(Counting)}

    node = OneNode(Counted, settings={"compact_after": 2})
    for number in range(9):
        node.hear("c1", "write", msg_id=number, key="k", value=number)
    assert (node.kill().node.count, Counted.bounded_log) == (9, False)


@pytest.mark.parametrize(
    ("system", "counts"), [(KvSystem, None), (MultiPaxos, None), (RaftSystem, {"server": 1})]
)
def test_the_bytes_written_for_a_write_stay_level_as_the_state_grows(system, counts):
    net = TimedCluster(system, counts, compact_after=10, snapshot_after=10)
    net.run(2)
    name = next(name for name in net.hosts if getattr(net[name], "leads", True))
    host = net.hosts[name]
    store = host.store
    written = []

    def count(up_to):
        for write in host.pending:
            if write.id <= up_to:
                written[-1] += sum(map(len, getattr(write, "records", None) or [write.record]))
        store(up_to)

    host.store = count
    for key in range(400):
        if key % 100 == 0:
            written.append(0)
        net.ask(name, "write", client="c", msg_id=key + 1, key=key, value="x" * 500)
    assert written[-1] < 2 * written[0]


def far_follower_under_load(**settings):
    """Return a Multi-Paxos cluster whose distant follower missed the first 30 of 400 writes."""
    net = TimedCluster(MultiPaxos, compact_after=10, **settings)
    net.run(2)
    leader = next(name for name in net.hosts if net[name].leads)
    far = net.others(leader)[0]
    net.latency = lambda src, dest, body: 0.05 if far in (src, dest) else 0.001
    net.isolate(far)
    for number in range(1, 401):
        if number == 30:
            net.isolate()
        net.send(leader, "write", client="c", msg_id=number, key="k", value=number)
        net.run(0.01)
    return net, leader, far


def test_a_transfer_that_outlasts_many_compactions_ends_and_the_follower_keeps_up():
    net, leader, far = far_follower_under_load(snapshot_chunk=4)
    assert net[leader].done - net[far].done < 15
    assert net.noted("snapshot-arriving")


def test_the_log_of_a_follower_stays_short_while_it_waits_for_a_snapshot():
    net, leader, far = far_follower_under_load(snapshot_chunk=1)
    assert net[leader].done - net[far].done > 300
    assert sum(map(len, net.hosts[far].records)) < 5_000
