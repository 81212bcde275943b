"""One scenario on every backend, and a published bug of etcd, as docs/pytest.md explains them."""

import pytest

from splitbrain.testing import Cluster


@pytest.mark.parametrize(
    ("system", "where"),
    [
        ("raft", {"on": "sim"}),
        ("raft", {"on": "local"}),
        ("etcd", {"on": "netns"}),
        ("etcd", {"on": "ssh", "hosts": ["h1", "h2", "h3"]}),
    ],
    ids=["sim", "local", "netns", "ssh"],
)
def test_a_deposed_leader_answers_no_read(system, where):
    with Cluster(system, nodes=3, **where) as cluster:
        old = cluster.leader()
        cluster.call("write", "x", 1, at=old)
        cluster.isolate(old)
        new = cluster.leader(other_than=old)
        cluster.call("write", "x", 2, at=new)
        cluster.invoke("read", "x", at=old)


def test_a_watch_sees_a_delete_at_the_compacted_revision():
    with Cluster("etcd", on="netns", nodes=1, workload="watch") as cluster:
        cluster.call("put", "watch/k", 1)
        revision = cluster.call("delete", "watch/k")
        cluster.end(cluster.begin("compact", "n1"))
        cluster.call("put", "watch/k", 2)
        cluster.call("watch", value=revision)
        cluster.run(0.5)
        cluster.call("poll")
