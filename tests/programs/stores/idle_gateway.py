"""A scenario uses two of three equal gateways. With TWIN=1, the database's restart breaks the idle one."""

import os

from building_blocks import REFUSED, Database, Gateway, Gateways

from splitbrain.systems import Role
from splitbrain.testing import Cluster

BAD = bool(os.environ.get("TWIN"))


class Announcing(Database):
    def started(self):
        super().started()
        if self.was_restarted:
            self.send(self.of_role("gateway"), "reset")


class Pooling(Gateway):
    is_connected = is_closed = False

    def on_reset(self, src):
        self.is_closed = BAD and not self.is_connected

    def serve_any(self, request, operation):
        if self.is_closed:
            self.refuse(request, REFUSED, "the pool is closed")
        else:
            self.is_connected = True
            self.forward(request, operation)


class Pooled(Gateways):
    name = "pooled"
    roles = {"gateway": Role(Pooling, 3, fixed=True), "database": Role(Announcing, fixed=True)}


def test_the_database_restarts():
    with Cluster(Pooled) as cluster:
        cluster.call("write", "x", 1, at="gateway1")
        cluster.call("read", "x", at="gateway2")
        cluster.restart("database")
        cluster.run(1)
        cluster.call("read", "x", at="gateway1")
