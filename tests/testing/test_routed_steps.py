"""A step without `at` goes where the adapter's own client would send it."""

import pytest

from splitbrain.testing import Cluster, NeverHappened
from tests.testing.redis_adapters import Pair

pytestmark = [pytest.mark.slow, pytest.mark.cluster, pytest.mark.needs("redis-server", "ip")]


def test_a_client_of_the_sentinels_does_not_read_from_a_former_primary():
    with Cluster("redis-sentinel") as cluster:
        old = cluster.leader()
        cluster.kill(old)
        cluster.leader(other_than=old)
        cluster.call("add", "set", 1)
        cluster.restart(old)
        cluster.run(1)
        assert cluster.call("final-read", "set") == [1]
    assert {line["node"] for line in cluster.history if line["type"] == "ok"} == {""}


def test_a_refused_call_is_repeated_for_the_whole_recovery_time():
    cluster = Cluster(Pair).start()
    began = cluster.now
    with pytest.raises(NeverHappened, match="replica"):
        cluster.call("add", "set", 1, at="n2")
    assert cluster.now - began > 0.8 * Pair.recovery
    cluster.close()
