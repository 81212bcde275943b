"""A load balancer that spreads requests over its healthy servers.

Requests are not idempotent, and a server that doesn't answer may still have executed one. So each request is
assigned to one server, and is only ever resent to that one. (Since 1.9.13, nginx doesn't retry such requests
at another server either.) The assignment is persisted before the request is forwarded, because a restarted
balancer would otherwise choose again.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from .. import Heartbeats, Node

if TYPE_CHECKING:
    from .. import Json, Request

POLICIES = ("weighted", "random", "round-robin", "least-loaded")


class Sent(NamedTuple):
    """A request that is not answered yet, and the server that it belongs to."""

    request: Request
    key: Json
    value: Json
    server: str


class Balancer(Node):
    """Chooses a server for each request, and passes on its answer."""

    def setup(self) -> None:
        self.sent: dict[str, Sent] = {}  # by client, since each has one request at a time
        self.turn = 0
        if self.settings["policy"] not in POLICIES:
            raise ValueError(f"the policy must be one of {', '.join(POLICIES)}")
        if min(self.settings["weights"], default=0) <= 0:
            raise ValueError("weights must be positive")

    def started(self) -> None:
        """Assume that all servers are healthy, and resend the requests that were in flight."""
        servers = self.of_role("server")
        weights = self.settings["weights"]
        equal = self.settings["policy"] != "weighted"
        self.weights = {
            server: 1 if equal else weights[place % len(weights)] for place, server in enumerate(servers)
        }
        self.note("weights", weights=self.weights)
        self.ejected: list[str] = []
        self.heartbeats = Heartbeats(self.settings["patience"])
        for server in servers:
            self.heartbeats.hear(server, self.now)
        self.timer("check", delay=self.settings["heartbeat"])
        for client in self.sent:
            self.forward(client)

    # Requests.

    def serve_request(self, request: Request, key: Json, value: Json) -> None:
        """Choose a server, persist the choice, and forward the request."""
        among = self.candidates()
        if not among:
            self.redirect(request)
            return
        server = self.choose(among)
        self.persist("assigned", request=request, key=key, value=value, server=server)
        self.note("routed", key=key, to=server, among=among)
        self.forward(request.client)

    def wrote_assigned(self, request: Request, key: Json, value: Json, server: str) -> None:
        """Record a request's server, replacing the client's previous request."""
        self.sent[request[0]] = Sent(request, key, value, server)

    def forward(self, client: str) -> None:
        """Send a request to its server, and schedule a retry."""
        request, key, value, server = self.sent[client]
        self.send(server, "request", request=request, key=key, value=value)
        self.timer("unanswered", client, delay=self.settings["retry"])

    def when_unanswered(self, client: str) -> None:
        """Resend an unanswered request to the same server, since only that one knows if it has run it."""
        if client in self.sent:
            self.forward(client)

    def on_result(self, src: str, request: Request, value: Json) -> None:
        """Forward a server's result to the client that waits for it."""
        client = request[0]
        if client in self.sent and self.sent[client].request == request:
            del self.sent[client]
            self.answer(request, value=value)

    # Policies.

    def candidates(self) -> list[str]:
        """Return the healthy servers, or with the policy `least-loaded` only the least busy of them."""
        healthy = self.healthy()
        if self.settings["policy"] != "least-loaded":
            return healthy
        load = Counter(each.server for each in self.sent.values())
        return [server for server in healthy if load[server] == min(load[each] for each in healthy)]

    def choose(self, among: list[str]) -> str:
        """Choose a server: the next one with the policy `round-robin`, and otherwise at random by weight."""
        if self.settings["policy"] == "round-robin":
            self.turn += 1
            return among[self.turn % len(among)]
        return self.random.choices(among, [self.weights[server] for server in among])[0]

    # Health.

    def on_alive(self, src: str) -> None:
        self.heartbeats.hear(src, self.now)

    def when_check(self) -> None:
        """Eject the servers that were silent for too long, and readmit those heard again."""
        alive = self.heartbeats.alive(self.now)
        for server in self.weights:
            if server not in alive and server not in self.ejected:
                self.eject(server)
            elif server in alive and server in self.ejected:
                self.readmit(server)
        self.timer("check", delay=self.settings["heartbeat"])

    def eject(self, server: str) -> None:
        self.ejected.append(server)
        self.note("ejected", server=server)

    def readmit(self, server: str) -> None:
        """Take a server back, with the weight that it had."""
        self.ejected.remove(server)
        self.note("readmitted", server=server)

    def healthy(self) -> list[str]:
        """Return the servers that may get new requests."""
        return [server for server in self.weights if server not in self.ejected]
