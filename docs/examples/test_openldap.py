"""A scenario for a server whose replicas may differ for a while."""

from pathlib import Path

from splitbrain.testing import Cluster

OPENLDAP = f"{Path(__file__).with_name('openldap.py')}:OpenLdap"


def test_both_sides_of_a_partition_are_merged():
    with Cluster(OPENLDAP) as cluster:
        cluster.isolate("n1")
        cluster.call("add", "set", 1, at="n1")
        cluster.call("add", "set", 2, at="n2")
        assert cluster.call("read", "set", at="n1") == [1]
