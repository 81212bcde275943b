"""Whole clusters in situations that other Raft libraries test or have got wrong, or that ours once did."""

import pytest

from splitbrain.systems.raft import RaftSystem
from tests.systems.timed_cluster import TimedCluster


@pytest.fixture(params=[0, 1])
def seed(request):
    return request.param


def raft(seed, servers, **settings):
    net = TimedCluster(RaftSystem, {"server": servers}, seed=seed, **settings)
    leader = net.leader()
    net.run(0.1)
    return net, leader, *net.others(leader)


def writes(net, among=None, value=1):
    """Return whether one of these servers acknowledges a write within the 3 s that Raft claims."""
    end = net.time + 3
    while net.time < end:
        leader = net.leader(among, wait=0.1)
        if leader and net.ask(leader, "write", key="k", value=value, wait=0.3).get("type") == "write_ok":
            return True
    return False


def agree(net, names):
    net.run(2)
    return len({(net[name].applied_index, str(net[name].state_machine.snapshot())) for name in names}) == 1


def test_a_voter_with_an_old_term_helps_to_elect(seed):
    """A server that slept through several terms is needed for the next election (etcd issue 8243)."""
    net, a, b, c = raft(seed, 3)
    net.isolate(c)
    for _ in range(3):
        net.restart(net.leader([a, b]))
    net.kill(net.leader([a, b]))
    net.isolate()
    assert writes(net)


def test_a_higher_term_with_a_shorter_log_blocks_no_election(seed):
    """One survivor has the higher term, and the other the longer log (etcd 8501, openraft 1796)."""
    net, a, b, c = raft(seed, 3)
    net.isolate(a)
    net.send(a, "write", key="k", value=0)
    net.latency = lambda src, dest, body: None if body["type"] == "vote" else 0.001
    net.run(4)
    assert net[b].term > net[a].term + 1
    net.kill(c)
    net.latency = lambda *_: 0.001
    net.isolate()
    assert writes(net)


def test_a_leader_that_reaches_one_follower_is_replaced(seed):
    """The leader keeps one follower from voting, and a fifth server is down (pre-vote needs CheckQuorum)."""
    net, a, b, c, d, e = raft(seed, 5)
    net.kill(e)
    net.cut = {(a, c), (c, a), (a, d), (d, a)}
    assert writes(net, [b, c, d])


def test_one_cut_link_deposes_no_leader(seed):
    """A follower that can't hear the leader must not depose it (etcd's test of pre-votes)."""
    net, a, b, _ = raft(seed, 3)
    term = net[a].term
    net.cut = {(a, b), (b, a)}
    net.run(10)
    assert writes(net, [a])
    assert net[a].term == term


def test_a_leader_with_a_stalled_disk_goes_on_serving(seed):
    """The leader's syncs never end, while its heartbeats go on (hashicorp/raft 503)."""
    net, a, *_ = raft(seed, 3)
    net.sync = lambda name: 1e6 if name == a else 0.0005
    assert writes(net)


def test_a_sync_of_replaced_entries_acknowledges_nothing(seed):
    """A late sync of overwritten entries must not count for their successors (etcd's asynchronous writes)."""
    net, a, b, c, d, e = raft(seed, 5)
    net.sync = lambda name: 3.0 if name == b else 0.0005
    net.isolate(a, b)
    for value in range(5):
        net.send(a, "write", key="k", value=value)
    began = net.time
    new = net.leader([c, d, e])
    net.kill(a)
    net.kill(net.others(a, b, new)[0])
    net.isolate()
    write = net.send(new, "write", key="k", value="new")
    net.run(began + 3.1 - net.time)
    assert net.answers.get(write, {}).get("type") != "write_ok"


def test_the_leader_of_two_can_remove_itself(seed):
    """It restarts while it alone has the entry, so it must win although it is no member (thesis 4.2.2)."""
    net, a, b, c = raft(seed, 3)
    net.ask(a, "remove_server", server=c)
    net.kill(c)
    net.isolate(a)
    net.ask(a, "remove_server", server=a, wait=0.1)
    net.restart(a)
    net.isolate()
    assert writes(net, [b])


def test_no_change_is_made_before_the_first_commit(seed):
    """A new leader refuses a change until it has committed in its term (raft-dev, 2015)."""
    net, a, b, c, d = raft(seed, 4)
    net.isolate(a)
    net.send(a, "remove_server", server=d)
    net.latency = lambda src, dest, body: None if body["type"] == "append_entries" else 0.001
    net.run(5, lambda: any(net[name].leadership for name in (b, c, d)))
    new = next(name for name in (b, c, d) if net[name].leadership)
    assert net.ask(new, "remove_server", server=a, wait=0.1).get("code") == 11


def test_a_newcomer_votes_before_it_knows_of_its_addition(seed):
    """A server that has missed its own addition is needed as a voter (etcd's test that learners vote)."""
    net, a, *_ = raft(seed, 3)
    net.ask(a, "remove_server", server=a)
    new = net.leader(net.others(a))
    net.latency = lambda src, dest, body: None if dest == a and a in net[new].configuration.members else 0.001
    assert net.ask(new, "add_server", server=a)["type"] == "add_server_ok"
    assert not net[a].is_member
    net.latency = lambda *_: 0.001
    net.kill(new)
    assert writes(net)


def test_a_snapshot_brings_members_and_sessions(seed):
    """A server learns both only from a snapshot, which a power cut interrupts (hashicorp/raft 212)."""
    net, a, b, *_, e = raft(seed, 5, snapshot_after=3, snapshot_chunk=16)
    net.kill(b)
    net.ask(a, "append", client="twice", key="t", value="x")
    net.ask(a, "remove_server", server=e)
    for value in range(9):
        writes(net, value=value)
    net.start(b)
    assert net.run(3, lambda: net[b].incoming)
    net.restart(b, power=True)
    net.run(2)
    net.kill(a)
    net.latency = lambda src, dest, body: None if body["type"] == "request_prevote" and src != b else 0.001
    net.leader([b])
    net.ask(b, "append", client="twice", key="t", value="x")
    assert net.ask(b, "read", key="t").get("value") == "x"
    assert e not in net[b].configuration.members


def test_a_cluster_shrinks_to_one_and_grows_again(seed):
    """A single server must sync before it answers (etcd's test of one node)."""
    net, a, b, c = raft(seed, 3)
    for server in (b, c):
        net.ask(a, "remove_server", server=server)
    writes(net, value="alone")
    net.restart(a, power=True)
    net.leader([a])
    for server in (b, c):
        net.ask(a, "add_server", server=server)
    assert net.ask(a, "read", key="k").get("value") == "alone"
    assert agree(net, [a, b, c])


def test_an_emptied_server_is_added_again(seed):
    """An old acknowledgement arrives after the server was removed, emptied and added (raft-rs 571)."""
    net, a, b, c = raft(seed, 3)
    net.latency = lambda src, dest, body: 0.2 if src == c else 0.001
    writes(net)
    net.ask(a, "remove_server", server=c)
    net.replace_disk(c)
    net.send(a, "add_server", server=c)
    net.run(1)
    net.latency = lambda *_: 0.001
    net.run(10)
    assert agree(net, [a, b, c])


def test_emptied_servers_wait_to_be_added(seed):
    """Two servers are removed and emptied. They must not found a cluster (etcd has a flag for joining)."""
    net, a, b, c = raft(seed, 3)
    for server in (b, c):
        net.ask(a, "remove_server", server=server)
        net.kill(server)
        net.hosts[server].records = []
    net.isolate(a)
    net.start(b)
    net.start(c)
    assert writes(net, [a])
    assert not writes(net, [b, c])


def test_an_emptied_server_does_not_elect_one_that_missed_its_own_removal(seed):
    net, a, b, c = raft(seed, 3)
    for server in (c, b):
        net.ask(a, "remove_server", server=server)
    net.replace_disk(b)
    net.isolate(a)
    net.run(1)
    net.restart(b)
    assert not writes(net, [b, c])


def test_a_replaced_server_votes_once_it_was_added(seed):
    net, a, b, c = raft(seed, 3, snapshot_after=2)
    writes(net, value="kept")
    net.ask(a, "remove_server", server=c)
    net.replace_disk(c)
    assert net.ask(a, "add_server", server=c)["type"] == "add_server_ok"
    net.kill(a)
    net.run(0.1)
    net.restart(c)
    assert net.ask(net.leader([b, c]), "read", key="k")["value"] == "kept"


def test_a_deposed_leader_confirms_no_addition(seed):
    net, old, *others = raft(seed, 5)
    net.isolate(old)
    new = net.leader(others)
    server = net.others(old, new)[0]
    assert net.ask(new, "remove_server", server=server)["type"] == "remove_server_ok"
    assert net[old].leadership
    assert net.ask(old, "add_server", server=server) == {}


@pytest.mark.parametrize(("delay", "needs_snapshots"), [(0.01, False), (0.1, True)])
def test_a_distant_follower_does_not_stop_compaction(delay, needs_snapshots):
    net, leader, far, _ = raft(1, 3, snapshot_after=100)
    net.latency = lambda src, dest, body: delay if far in (src, dest) else 0.001
    for number in range(600):
        net.send(leader, "write", key="k", value=number)
        net.run(0.005)
    assert len(net.hosts[leader].records) <= 260
    assert bool(net.noted("snapshot-installed")) == needs_snapshots


@pytest.mark.parametrize("servers", [1, 2])
def test_the_smallest_clusters_keep_a_write_through_a_power_cut(servers):
    net, *names = raft(1, servers)
    assert writes(net, value="kept")
    for name in names:
        net.restart(name, power=True)
    assert net.ask(net.leader(), "read", key="k")["value"] == "kept"


def test_a_batch_of_large_entries_is_limited_in_bytes():
    net, leader, late, other = raft(1, 3)
    net.kill(late)
    for _ in range(8):
        net.ask(leader, "write", key="k", value="x" * 400_000)
    net.latency = lambda src, dest, body: 0.001 if len(str(body)) < 2**20 else None
    net.start(late)
    net.kill(other)
    assert writes(net)


def test_an_emptied_server_does_not_keep_a_deposed_leader_in_office(seed):
    net, old, *_ = raft(seed, 3)
    writes(net, value="old")
    net.isolate(old)
    for follower in net[old].leadership.followers.values():
        follower.heard += 5 * 10**9  # as if its clock stood still meanwhile
    new = net.leader(net.others(old))
    (replaced,) = net.others(old, new)
    assert writes(net, [new], value="new")
    for server in (old, replaced):
        assert net.ask(new, "remove_server", server=server)["type"] == "remove_server_ok"
    net.replace_disk(replaced)
    net.isolate(old, replaced)
    assert net[old].leadership is not None
    assert "value" not in net.ask(old, "read", key="k")


def test_a_deposed_leader_does_not_admit_a_server_that_it_wants_to_add(seed):
    net, old, _, replaced = raft(seed, 3)
    net.ask(old, "remove_server", server=replaced)
    net.replace_disk(replaced)
    net.isolate(old, replaced)
    net.ask(old, "add_server", server=replaced)
    assert net[replaced].log.last_index == 0


@pytest.mark.parametrize("snapshot_after", [1, 1000])
def test_a_new_member_votes_although_it_never_heard_of_its_addition(seed, snapshot_after):
    net, a, b, c = raft(seed, 3, snapshot_after=snapshot_after)
    net.ask(a, "remove_server", server=c)
    net.replace_disk(c)
    addition = net.send(a, "add_server", server=c)
    assert net.run(2, lambda: c in net[a].configuration.members)
    net.isolate(c)
    assert net.run(2, lambda: addition in net.answers)
    net.restart(c, power=True)
    net.kill(a)
    net.isolate()
    assert writes(net, [b, c])
