"""Clients wait for 10 s, and never send a request twice. So one that a crash has lost keeps them waiting."""

from zlib import crc32

from building_blocks import Gateway, Gateways, Store, gateways, one_node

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


class OnlyStore(Good):
    """A kill of the one node leaves all clients waiting, so nobody asks it when it is back."""

    roles = one_node(Store)
    defaults = {**Good.defaults, "concurrency": 2}

    @staticmethod
    def serves(up):
        return up.store.all


class RarelyDeafStore(Store):
    def started(self):
        super().started()
        self.is_deaf = self.was_restarted and crc32(str(self.clock.wall).encode()) % 50 == 0

    def serve_any(self, request, operation):
        if not self.is_deaf:
            self.finish(request, operation)


class RarelyDeaf(OnlyStore):
    """One restart in fifty leaves the store deaf, behind the same waiting clients."""

    roles = one_node(RarelyDeafStore)
