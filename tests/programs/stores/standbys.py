"""One gateway serves, and the others refuse. With TWIN=1, a restart breaks a gateway that should serve."""

import os

from building_blocks import REFUSED, Gateway, Gateways, gateways

from splitbrain.testing import Cluster

BAD = os.environ.get("TWIN") == "1"


class Standby(Gateway):
    def is_active(self):
        return self.name == "gateway1"

    def serve_any(self, request, operation):
        if self.is_active():
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "not active")


class Good(Gateways):
    name = "fixed-standbys"
    roles = gateways(Standby)


class Fragile(Standby):
    def is_active(self):
        return not self.was_restarted


class Bad(Good):
    roles = gateways(Fragile)


def test_the_others_refuse_after_their_restart():
    with Cluster(Bad if BAD else Good) as cluster:
        cluster.call("write", "x", 1, at="gateway1")
        cluster.restart("gateway2")
        cluster.restart("gateway3")
