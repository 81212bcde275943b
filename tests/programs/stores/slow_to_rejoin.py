"""A restarted gateway loads its routes for 8 s. Meanwhile it says "try again", and the others serve."""

from building_blocks import BUSY, Gateway, Gateways, gateways


class LoadingGateway(Gateway):
    def is_loading(self):
        return self.is_just_back(self.settings["loading"])

    def serve_any(self, request, operation):
        if self.name == "gateway2" and self.is_loading():
            self.refuse(request, BUSY, "loading the routes")
        else:
            self.forward(request, operation)


class Good(Gateways):
    name = "slow-to-rejoin"
    roles = gateways(LoadingGateway)
    settings = {"loading": 8.0}


class StuckGateway(LoadingGateway):
    def is_loading(self):
        return self.was_restarted


class Bad(Good):
    """The gateway never finishes loading."""

    roles = gateways(StuckGateway)
