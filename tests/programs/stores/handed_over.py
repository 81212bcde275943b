"""The first gateway takes over the clients of one that is restarted, and keeps them."""

from building_blocks import Gateway, Gateways, gateways


class RedirectingGateway(Gateway):
    successor = "gateway1"

    def serve_any(self, request, operation):
        if self.was_restarted and self.name != "gateway1":
            self.redirect(request, self.successor)
        else:
            self.forward(request, operation)


class Good(Gateways):
    name = "handed-over"
    roles = gateways(RedirectingGateway)


class LostGateway(RedirectingGateway):
    successor = None


class Bad(Good):
    """The restarted gateway neither serves its clients nor knows who does."""

    roles = gateways(LostGateway)
