"""All three gateways read, but only the last one writes. The others refuse, and name no other node."""

from building_blocks import REFUSED, Gateway, Gateways, gateways


class ReadingGateway(Gateway):
    def may_write(self):
        return self.name == "gateway3"

    def serve_any(self, request, operation):
        if operation["type"] == "read" or self.may_write():
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "read-only")


class Good(Gateways):
    name = "one-writer"
    roles = gateways(ReadingGateway)


class DemotedGateway(ReadingGateway):
    def may_write(self):
        return super().may_write() and not self.was_restarted


class Bad(Good):
    """The writer comes back from a restart as a reader."""

    roles = gateways(DemotedGateway)
