"""Gateways refuse one request in twenty, with or without faults. In a long run some moments look worse."""

from building_blocks import REFUSED, Gateway, Gateways, gateways

from splitbrain.systems import KeyValueRequests


class FlakyGateway(Gateway):
    def share_refused(self):
        return 0.05

    def serve_any(self, request, operation):
        if self.random.random() < self.share_refused():
            self.refuse(request, REFUSED, "the connection was recycled")
        else:
            self.forward(request, operation)


class Good(Gateways):
    name = "steady-errors"
    roles = gateways(FlakyGateway)
    client = KeyValueRequests("read", "write", unrepeatable=("write",))
    workloads = ("read-write",)

    @staticmethod
    def serves(up):
        return up.database.all and up.gateway.any


class SheddingGateway(FlakyGateway):
    def share_refused(self):
        return self.settings["share"]


class Shedding(Good):
    """Gateways refuse so much that a few clients may see no success for seconds."""

    roles = gateways(SheddingGateway)
    settings = {"share": 0.5}


class LeakingGateway(FlakyGateway):
    def share_refused(self):
        return 0.6 if self.was_restarted else 0.05


class Bad(Good):
    """After a restart a gateway refuses most requests."""

    roles = gateways(LeakingGateway)


class TiringGateway(SheddingGateway):
    def share_refused(self):
        is_worn_out = self.was_restarted and self.now > self.settings["until"]
        return 1.0 if is_worn_out else super().share_refused()


class StopsLate(Shedding):
    """A restarted gateway stops for good among the last operations, with the error that it always had."""

    roles = gateways(TiringGateway)
    settings = {"share": 0.7, "until": 110.0}
