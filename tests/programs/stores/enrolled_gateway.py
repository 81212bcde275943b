"""A gateway enrols once, and keeps its secret on disk. One that has lost its disk must be enrolled anew."""

from building_blocks import REFUSED, Database, Gateway, Gateways

from splitbrain.systems import Role


class Registry(Database):
    def setup(self):
        super().setup()
        self.secrets = {}

    def on_enrol(self, src, secret):
        if src not in self.secrets:
            self.persist("secret", gateway=src, secret=secret)
        self.send(src, "enrolled", is_known=self.secrets[src] == secret)

    def wrote_secret(self, gateway, secret):
        self.secrets[gateway] = secret


class EnrollingGateway(Gateway):
    secret = None
    is_known = True

    def started(self):
        if self.secret is None:
            self.keep(self.random.getrandbits(48))
        self.send("database", "enrol", secret=self.secret)

    def keep(self, secret):
        self.persist("secret", secret=secret)

    def wrote_secret(self, secret):
        self.secret = secret

    def on_enrolled(self, src, is_known):
        self.is_known = is_known

    def serve_any(self, request, operation):
        if self.is_known:
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "this name is enrolled with another secret")


class Good(Gateways):
    name = "enrolled-gateway"
    roles = {"gateway": Role(EnrollingGateway, 3, fixed=True), "database": Role(Registry, fixed=True)}


class ForgetfulGateway(EnrollingGateway):
    def keep(self, secret):
        self.secret = secret


class Bad(Good):
    """The gateway keeps its secret only in memory."""

    roles = {**Good.roles, "gateway": Role(ForgetfulGateway, 3, fixed=True)}
