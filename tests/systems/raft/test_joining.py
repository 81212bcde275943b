"""An emptied server is misled neither by other emptied servers nor by what its forerunner was told."""

from splitbrain.systems.raft import RaftSystem
from tests.systems.timed_cluster import Host, TimedCluster


def change(cluster, among, kind, server):
    assert cluster.ask(cluster.leader(among), kind, server=server)["type"] == f"{kind}_ok"


def test_spare_servers_found_no_second_cluster_while_the_members_are_replaced_in_turn():
    cluster = TimedCluster(RaftSystem, {"server": 5})
    leader = cluster.leader()
    follower, *spares = cluster.others(leader)
    members = [follower, leader]
    cluster.ask(leader, "write", key="k", value="kept")
    for spare in spares:
        change(cluster, members, "remove_server", spare)
        cluster.replace_disk(spare)

    for member in members * 2:
        remaining = [name for name in members if name != member]
        change(cluster, members, "remove_server", member)
        cluster.replace_disk(member)
        cluster.run(0.3)  # it tells the spares that its log is empty
        assert all(cluster[spare].abstains() for spare in spares)
        change(cluster, remaining, "add_server", member)

    assert cluster.leader(spares, wait=2) is None
    assert cluster.ask(cluster.leader(members), "read", key="k")["value"] == "kept"


def test_a_deposed_leader_does_not_admit_a_server_that_starts_with_the_seed_of_its_forerunner():
    cluster = TimedCluster(RaftSystem, {"server": 3})
    deposed = cluster.leader()
    successor, replaced = cluster.others(deposed)

    def replace_with_the_same_seed():
        cluster.kill(replaced)
        cluster.hosts[replaced] = Host()
        cluster.start(replaced)

    change(cluster, [deposed], "remove_server", replaced)
    replace_with_the_same_seed()
    change(cluster, [deposed], "add_server", replaced)
    cluster.ask(deposed, "write", key="k", value="old")
    cluster.run(0.2)
    paused = cluster[deposed]
    cluster.hosts[deposed].node = None
    cluster.ask(cluster.leader([successor, replaced]), "write", key="k", value="new")
    change(cluster, [successor, replaced], "remove_server", deposed)
    change(cluster, [successor, replaced], "remove_server", replaced)
    replace_with_the_same_seed()

    cluster.isolate(successor)
    cluster.hosts[deposed].node = paused
    cluster.ask(deposed, "read", key="k")  # this begins a round of heartbeats
    assert cluster[replaced].admission.needed_index is None
