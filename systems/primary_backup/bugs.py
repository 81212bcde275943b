"""Seeded bugs of primary and backup: each removes one rule by overriding one method."""

from .. import Json, Request
from ..contract import Body
from ..system import SeededBugs
from .server import Server
from .view_service import ViewService

BUGS = SeededBugs({"server": Server, "view_service": ViewService}, time_limit=8)


@BUGS.seed("B1", "LIN", "repmgr issue 439")
class IgnoreSuccessor(Server):
    """A primary that comes back ignores that it was replaced.

    A primary that was away, and was replaced meanwhile, goes on as if it had only lost its backup.
    """

    def on_view(self, src: str, number: int, active: bool, primary: str, backup: str) -> None:
        """As primary, ignore a view that names another primary, and answer the waiting clients.

        The correct rule: all servers follow a newer view.
        """
        if self.view.primary == self.name != primary:
            self.release(self.place)
        else:
            super().on_view(src, number, active, primary, backup)


@BUGS.seed("B2", "LIN", "repmgr issue 439")
class PromoteOnTimeout(Server):
    """A backup that stops hearing from its primary promotes itself."""

    def before_message(self, src: str, body: Body) -> None:
        """Remember when the primary was heard of."""
        if src == self.view.primary:
            self.heartbeats.hear(src, self.now)

    def ask_backup(self) -> None:
        """Let a backup make itself the primary, and serve alone, once the primary is silent.

        The correct rule: only the view service decides which server is the primary.
        """
        silent = self.heartbeats.heard and self.view.primary not in self.heartbeats.alive(self.now)
        if self.view.backup == self.name and silent:
            self.view = self.view._replace(primary=self.name)
        if self.view.primary == self.view.backup:
            self.release(self.place)
        else:
            super().ask_backup()


@BUGS.seed("B3", "LC LIN", "Alsberg & Day 1976")
class AckBeforeBackup(Server):
    """An operation is answered before the backup has it."""

    def wrote_operation(self, request: Request, operation: dict[str, Json]) -> None:
        """Apply an operation and answer it without waiting for the backup.

        The correct rule: an operation is answered only when it is on both servers' disks.
        """
        super().wrote_operation(request, operation)
        self.release(self.place)


@BUGS.seed("B4", "LIN", "MIT 6.824 (2013), lab 2: an old primary does not serve Gets")
class ReadBackup(Server):
    """The backup answers reads by itself."""

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Let the backup answer reads from its own copy of the data.

        The correct rule: only the primary serves, and its backup confirms each read.
        """
        if self.view.backup == self.name and self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation))
        else:
            super().serve_any(request, operation)


@BUGS.seed(
    "B5",
    "LIN",
    "MIT 6.824 (2013), lab 2: no view is left before its primary has acknowledged it",
    time_limit=9,
)
class PromoteAnyone(ViewService):
    """A backup is promoted before it has caught up."""

    def able(self, alive: list[str]) -> list[str]:
        """Allow any live server to become the primary, even one that lacks data.

        The correct rule: only a server that has every answered operation may become the primary.
        """
        return alive
