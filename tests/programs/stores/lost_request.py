"""Clients wait for 10 s, and never send a request twice. So one that a crash has lost keeps them waiting."""

from building_blocks import Gateway, Gateways, gateways

from splitbrain.systems import KeyValueRequests


class Good(Gateways):
    name = "lost-request"
    roles = gateways(Gateway)
    client = KeyValueRequests("read", "write", unrepeatable=("read", "write"))
    workloads = ("read-write",)
    defaults = {"rate": 40, "operation_timeout": 10}

    @staticmethod
    def serves(up):
        return up.database.all and up.gateway.any


class DeafGateway(Gateway):
    def serve_any(self, request, operation):
        if not self.was_restarted:
            self.forward(request, operation)


class Bad(Good):
    """A restarted gateway loses every request."""

    roles = gateways(DeafGateway)
