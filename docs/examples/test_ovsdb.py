"""This test fails with Open vSwitch 3.1.0 (docs/bugs/ovsdb.md)."""

from pathlib import Path

from splitbrain.testing import Cluster

OVSDB = f"{Path(__file__).with_name('ovsdb.py')}:Ovsdb"


def test_a_deposed_leader_answers_no_read():
    with Cluster(OVSDB) as cluster:
        old = cluster.leader()
        cluster.call("write", "x", 1, at=old)
        cluster.isolate(old)
        new = cluster.leader(other_than=old)
        cluster.call("write", "x", 2, at=new)
        cluster.invoke("read", "x", at=old)
