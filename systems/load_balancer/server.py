"""A server behind the balancer: it carries out each request once, however often it hears of it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .. import Node

if TYPE_CHECKING:
    from .. import Json, Request


class Server(Node):
    """Counts what it was asked for: an effect that would show if it came twice."""

    def setup(self) -> None:
        self.total = 0
        self.results: dict[str, tuple[int, Json]] = {}  # the newest request of each client, and its result

    def started(self) -> None:
        self.timer("heartbeat", delay=0)

    def when_heartbeat(self) -> None:
        """Send a heartbeat without waiting for the disk, so that a busy disk doesn't look like a crash."""
        self.send(self.of_role("balancer"), "alive", after=None)
        self.timer("heartbeat", delay=self.settings["heartbeat"])

    def on_request(self, src: str, request: Request, key: Json, value: Json) -> None:
        """Carry out a new request; one that comes again gets the result that it had."""
        client, number, _ = request
        if client not in self.results or number > self.results[client][0]:
            self.persist("executed", request=request, key=key, value=value)
        newest, result = self.results[client]
        if number == newest:
            self.send(src, "result", request=request, value=result)

    def wrote_executed(self, request: Request, key: Json, value: Json) -> None:
        client, number, _ = request
        self.total += 1
        self.results[client] = number, self.total
        self.note("executed", key=key)
