"""A restarted gateway is slow for a minute, so its clients ask another one, which answers first."""

from building_blocks import Gateway, Gateways, gateways


class ColdGateway(Gateway):
    def setup(self):
        self.waiting = {}

    def serve_any(self, request, operation):
        if self.name != "gateway2" or not self.is_just_back(60.0):
            self.forward(request, operation)
        elif request not in self.waiting:
            self.waiting[request] = operation
            self.timer("looked_up", *request, delay=0.5)

    def when_looked_up(self, *request):
        self.forward(request, self.waiting.pop(request))


class Good(Gateways):
    name = "cold-gateway"
    roles = gateways(ColdGateway)


class ForgetfulGateway(ColdGateway):
    def when_looked_up(self, *request):
        del self.waiting[request]


class Bad(Good):
    """The gateway drops a request after the look-up."""

    roles = gateways(ForgetfulGateway)
