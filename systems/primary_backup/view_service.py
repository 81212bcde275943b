"""The view service, which chooses the primary and its backup.

A view is a number, a primary and a backup. It becomes *active* when the backup has all that the primary has,
and only an active view serves. So both servers of the newest active view have every answered operation, and
the next primary is one of them. (This is Vertical Paxos with two acceptors and its configuration master,
Lamport, Malkhi & Zhou 2009.)

Failure detection may be wrong. That costs time, but never safety.
"""

from collections.abc import Sequence
from typing import NamedTuple

from .. import Heartbeats, Node


class View(NamedTuple):
    """A primary and its backup. Views are ordered by number, and then inactive before active."""

    number: int
    active: bool
    primary: str
    backup: str

    @property
    def pair(self) -> tuple[str, str]:
        """Its two servers."""
        return self.primary, self.backup

    def is_newer_than(self, other: "View") -> bool:
        return (self.number, self.active) > (other.number, other.active)


def first_view(servers: Sequence[str]) -> View:
    """Return the initial view. It is active, since there is no data to copy yet."""
    primary, backup = servers[:2]
    return View(number=1, active=True, primary=primary, backup=backup)


class Views:
    """The newest view, and the servers that have all data (`complete`)."""

    def __init__(self, first: View) -> None:
        self.newest = first
        self.complete = first.pair

    def take(self, view: View) -> None:
        """Adopt a view if it is newer."""
        if not view.is_newer_than(self.newest):
            return
        self.newest = view
        # Until a view is active its backup may lack data, so the former pair remains the complete one.
        if view.active:
            self.complete = view.pair


class ViewService(Node):
    """Chooses a new primary and backup when the current pair fails."""

    views: Views

    def setup(self) -> None:
        super().setup()
        self.views = Views(first_view(self.of_role("server")))

    def started(self) -> None:
        """Assume that all servers are alive, since this service heard nothing while it was down."""
        super().started()
        self.heartbeats = Heartbeats(self.settings["patience"])
        for server in self.of_role("server"):
            self.heartbeats.hear(server, self.now)
        self.proved = self.now  # when the present pair was last known to work

    def on_ping(self, src: str, number: int, paired: bool) -> None:
        """Record a heartbeat, activate or replace the view if due, and answer with the view."""
        self.heartbeats.hear(src, self.now)
        view = self.views.newest
        if paired and (number, src) == (view.number, view.primary):
            self.proved = self.now
            if not view.active:
                self.decide(view._replace(active=True))
        elif self.now - self.proved > self.settings["patience"]:
            self.replace_pair(view)
        self.send(src, "view", **self.views.newest._asdict())

    def replace_pair(self, view: View) -> None:
        """Pair a server that has all data with any live server, trying each such pair in turn."""
        alive = self.heartbeats.alive(self.now)
        pairs = [(primary, backup) for primary in self.able(alive) for backup in alive if backup != primary]
        if not pairs:
            return
        # Both servers of a pair may be alive and yet not reach each other, so the next pair gets its turn.
        turn = 0
        if view.pair in pairs:
            turn = (pairs.index(view.pair) + 1) % len(pairs)
        primary, backup = pairs[turn]
        self.proved = self.now
        self.decide(View(number=view.number + 1, active=False, primary=primary, backup=backup))

    def able(self, alive: list[str]) -> list[str]:
        """Return the servers that can be primary: those that have every answered operation."""
        return [server for server in self.views.complete if server in alive]

    def decide(self, view: View) -> None:
        """Persist a view before announcing it."""
        self.persist("view", **view._asdict())

    def wrote_view(self, number: int, active: bool, primary: str, backup: str) -> None:
        self.views.take(View(number, active, primary, backup))
