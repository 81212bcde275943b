"""Seeded bugs of the load balancer: each removes one rule by overriding one method."""

from ..system import SeededBugs
from .balancer import Balancer

BUGS = SeededBugs({"balancer": Balancer}, time_limit=8)


@BUGS.seed("H1", "DUP", "nginx trac 488")
class RetryAnything(Balancer):
    """A request that isn't answered in time is sent to another server.

    A request that was carried out, and whose answer is late, is carried out by another server too.
    """

    def when_unanswered(self, client: str) -> None:
        """Send a request that was not answered in time to another server.

        The correct rule: only the same server may be asked again.
        """
        if client in self.sent:
            request, key, value, server = self.sent[client]
            others = [each for each in self.healthy() if each != server] or [server]
            self.persist("assigned", request=request, key=key, value=value, server=self.choose(others))
            self.forward(client)


@BUGS.seed("H2", "LOST", "-")
class IgnoreHeartbeats(Balancer):
    """Servers whose heartbeats stopped still get requests.

    Requests still go to a dead server, and their clients get no answer.
    """

    def healthy(self) -> list[str]:
        """Treat all servers as healthy, even those whose heartbeats have stopped.

        The correct rule: a silent server gets no new requests.
        """
        return list(self.weights)


@BUGS.seed("H3", "BALANCE", "traefik issue 2986")
class ForgottenWeight(Balancer):
    """A server that rejoins gets the smallest weight instead of its own."""

    def readmit(self, server: str) -> None:
        """Take a recovered server back, but reset its weight to 1.

        The correct rule: a server that returns has the weight that it had before.
        """
        super().readmit(server)
        self.weights[server] = 1
