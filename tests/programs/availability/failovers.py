"""A primary with replicas, in ways that only a long cut of the primary or a cut of a follower tells apart."""

from parts import Replica, Replicated
from splitbrain.systems import Leader, Role, System


class Manual(System):
    """An operator would have to promote a replica. Nothing says that it serves without its primary."""

    name, summary = "manual", "a primary whose failover is manual"
    roles = Replicated.roles
    redirects_clients = True
    recovery = 2.0
    defaults = {"rate": 40}


class Announcing(Replica):
    def started(self):
        super().started()
        if self.name == "n1":
            self.note("leads", term=1)


class NeverElects(Manual):
    """Its leader has a term, so it means to hold elections."""

    roles = {"server": Role(Announcing, 3, fixed=True)}
    leaders = {"leader": Leader("leads", rank_by="term")}


class Led(Replicated):
    roles = NeverElects.roles
    leaders = NeverElects.leaders


class Lonely(Announcing):
    """A replica that hears from no other node for a while answers reads by itself."""

    heard = 0.0

    def started(self):
        super().started()
        self.heard = self.now
        self.when_greet()

    def when_greet(self):
        self.send(self.peers, "greeting")
        self.timer("greet", delay=0.2)

    def on_greeting(self, src):
        self.heard = self.now

    def serve_any(self, request, operation):
        if self.name != "n1" and operation["type"] == "read" and self.now - self.heard > 1.5:
            self.reply(request, self.machine.apply(operation))
        else:
            super().serve_any(request, operation)


class LonelyReads(Led):
    roles = {"server": Role(Lonely, 3, fixed=True)}
