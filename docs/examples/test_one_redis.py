"""An adapter for one Redis server, and a scenario for it, as docs/pytest.md explains them."""

import redis

from splitbrain.servers import Servers
from splitbrain.testing import Cluster


class OneRedis(Servers):
    """One server, which logs its writes."""

    nodes = 1
    port = 6379
    workloads = ("read-write",)
    settings = {"log": "yes"}

    def start(self, node):
        listen = ["--bind", node.address, "--protected-mode", "no"]
        return ["redis-server", *listen, "--appendonly", self.settings["log"]]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)

    def read(self, db, key):
        value = db.get(key)
        return None if value is None else int(value)

    def write(self, db, key, value):
        db.set(key, value)


def test_a_write_survives_a_kill():
    with Cluster(OneRedis) as cluster:
        cluster.call("write", "x", 1, at="n1")
        cluster.kill("n1")
        cluster.restart("n1")
        assert cluster.call("read", "x") == 1
