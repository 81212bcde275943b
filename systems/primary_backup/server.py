"""A storage server, which is the primary, the backup or a spare.

The primary answers an operation when its backup has it on disk too ("two-host resiliency", Alsberg & Day
1976). This includes reads, because only the backup knows whether there is a newer view.

A new backup receives the whole state, and then each operation with its sequence number (`place`). Nothing is
sent before it is durable, so the primary's log contains the backup's, and either can restart safely.
"""

from .. import Heartbeats, Json, KeyValueMachine, Node, Request
from .view_service import View, first_view


class Server(Node):
    """Has a copy of the store, and a role in the newest view that it knows."""

    def setup(self) -> None:
        self.view = first_view(self.of_role("server"))
        self.copied_in = self.view.number  # the view in which the primary gave this server its state
        self.machine = KeyValueMachine()
        self.place = 0  # how many operations led to this state
        self.answers: dict[str, list[Json]] = {}  # each client's last request, and its answer
        self.lacking: dict[int, list[Json]] = {}  # operations that the backup may not have, by place
        self.held: dict[str, int] = {}  # clients that wait until the backup has an operation
        self.heartbeats = Heartbeats(self.settings["patience"])

    def started(self) -> None:
        self.note_role()
        self.timer("ping", delay=0)

    # Views.

    def when_ping(self) -> None:
        """Ping the view service and the backup periodically."""
        self.ping()
        self.ask_backup()
        self.timer("ping", delay=self.settings["ping"])

    def ping(self) -> None:
        """Report the current view to the view service and, as primary, whether the backup responds."""
        paired = self.view.backup in self.heartbeats.alive(self.now)
        self.send(self.of_role("view_service"), "ping", number=self.view.number, paired=paired)

    def on_view(self, src: str, number: int, active: bool, primary: str, backup: str) -> None:
        """Follow a newer view."""
        if (number, active) > self.view[:2]:
            self.persist("view", number=number, active=active, primary=primary, backup=backup)
            self.note_role()
            self.ask_backup()

    def wrote_view(self, number: int, active: bool, primary: str, backup: str) -> None:
        """Enter a view, and discard the heartbeats of the last one."""
        self.view = View(number, active, primary, backup)
        self.heartbeats = Heartbeats(self.settings["patience"])

    def note_role(self) -> None:
        role = {self.view.primary: "primary", self.view.backup: "backup"}.get(self.name, "spare")
        self.note("view", number=self.view.number, active=self.view.active, role=role)

    # The primary.

    def may_answer(self) -> bool:
        """Return whether this server may answer clients: it is the primary of an active view.

        A view becomes active once its backup has received the primary's state.
        """
        return self.view.active and self.view.primary == self.name

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """As primary, log a client's operation and send it to the backup. Otherwise redirect the client."""
        if self.may_answer():
            self.persist("operation", request=request, operation=operation)
            self.ask_backup()
        else:
            self.redirect(request, self.view.primary)

    def wrote_operation(self, request: Request, operation: dict[str, Json]) -> None:
        """Apply a logged operation.

        The primary holds the answer back until the backup has the operation. The backup only caches the
        answer, for a client that retries there later.
        """
        self.place += 1
        answer = self.machine.apply(operation)
        self.answers[request[0]] = [request, answer]
        if self.view.primary == self.name:
            self.lacking[self.place] = [request, operation]
            self.held[request[0]] = self.place
        else:
            self.reply(request, answer)

    def ask_backup(self) -> None:
        """As primary, send the backup the unacknowledged operations, or in a new view the whole state."""
        if self.view.primary != self.name:
            return
        if self.view.active:
            entries = [
                [place, *entry] for place, entry in list(self.lacking.items())[:OPERATIONS_PER_MESSAGE]
            ]
            self.send(self.view.backup, "copy", number=self.view.number, entries=entries)
        else:
            self.send(self.view.backup, "state", number=self.view.number, **self.state())

    def on_copied(self, src: str, number: int, place: int) -> None:
        """Handle the backup's acknowledgement, and answer the clients that waited for it."""
        if number == self.view.number:
            self.heartbeats.hear(src, self.now)
            self.lacking = {at: entry for at, entry in self.lacking.items() if at > place}
            if self.view.active:
                self.release(place)
            else:
                self.ping()

    def release(self, place: int) -> None:
        """Send the answers that were held back, for all operations up to the sequence number `place`."""
        for client, at in list(self.held.items()):
            if at <= place:
                del self.held[client]
                self.reply(*self.answers[client])

    # The backup.

    def on_state(self, src: str, number: int, place: int, values: Json, answers: list[Json]) -> None:
        """Replace the local state by that of a new view's primary, once per view."""
        if number >= self.view.number and number > self.copied_in:
            view = View(number, False, src, self.name)
            state = {"number": number, "place": place, "values": values, "answers": answers}
            self.start_over([("view", view._asdict()), ("state", state)])
            self.note_role()
        self.on_copy(src, number, [])

    def wrote_state(self, number: int, place: int, values: Json, answers: list[Json]) -> None:
        """Replace this server's data and cached answers by those that the primary has sent."""
        self.copied_in = number
        self.place = place
        self.machine.restore(values)
        for request, answer in answers:
            self.answers[request[0]] = [request, answer]
            self.reply(request, answer)

    def state(self) -> dict[str, Json]:
        """Return the state to copy to a new backup: the sequence number, the data and the cached answers."""
        answers = list(self.answers.values())
        return {"place": self.place, "values": self.machine.snapshot(), "answers": answers}

    def on_copy(self, src: str, number: int, entries: list[Json]) -> None:
        """Persist the next operations and acknowledge them. Send an old primary the newer view."""
        if number < self.view.number:
            self.send(src, "view", **self.view._asdict())
        elif number == self.copied_in:
            for place, request, operation in entries:
                if place == self.place + 1:
                    self.persist("operation", request=request, operation=operation)
            self.send(src, "copied", number=number, place=self.place)


OPERATIONS_PER_MESSAGE = 100
"""Operations in one message."""
