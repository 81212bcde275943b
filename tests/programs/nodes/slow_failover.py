"""A primary and a synchronous standby. A monitor changes the view after 8 s of silence, so failover is slow.

A view is [number, primary, standby or None, standby is in sync]. Every operation goes through both logs.
"""

from splitbrain.systems import KeyValueMachine, Node, Role, System

PATIENCE = 8


class Monitor(Node):
    def setup(self):
        self.names = self.of_role("server")
        self.view, self.heard = [1, *self.names, False], {}

    def started(self):
        self.heard = dict.fromkeys(self.names, self.now)

    def wrote_view(self, view):
        self.view = view

    def on_ping(self, src, number, in_sync):
        self.heard[src] = self.now
        mine, primary, standby, synced = self.view
        other = next(n for n in self.names if n != src)
        is_silent = self.now - self.heard[other] > PATIENCE
        if is_silent and ((src == primary and standby) or (src == standby and synced)):
            self.persist("view", view=[mine + 1, src, None, False])
        elif src != primary and not standby:
            self.heard[primary] = self.now
            self.persist("view", view=[mine + 1, primary, src, False])
        elif src == primary and number == mine and in_sync and standby and not synced:
            self.persist("view", view=[mine, primary, standby, True])
        self.send(src, "view", view=self.view)


class Server(Node):
    def setup(self):
        self.view, self.log, self.log_of = [0, None, None, False], [], 0
        self.forget()

    def forget(self):
        self.machine, self.applied, self.copied, self.results = KeyValueMachine(), 0, None, {}

    def started(self):
        self.when_tick()

    def when_tick(self):
        self.send(self.of_role("monitor"), "ping", number=self.view[0], in_sync=self.copied is not None)
        self.ship()
        self.timer("tick", delay=0.25)

    def on_view(self, src, view):
        if view[0] > self.view[0]:
            self.persist("view", view=view)
            self.ship()

    def wrote_view(self, view):
        self.view = view
        self.forget()

    def serve_any(self, request, operation):
        if self.view[1] != self.name:
            self.redirect(request, self.view[1])
            return
        self.persist("entries", number=self.log_of, at=len(self.log), entries=[[list(request), operation]])
        self.ship(len(self.log) - 1)

    def wrote_entries(self, number, at, entries):
        self.log_of, self.log[at:] = number, entries

    def ship(self, at=None):
        number, primary, standby, _ = self.view
        if primary != self.name:
            return
        if not standby:
            self.apply(len(self.log))
        elif self.copied is not None or at is None:
            at = self.copied or 0 if at is None else at
            self.send(standby, "entries", number=number, at=at, entries=self.log[at:])

    def on_entries(self, src, number, at, entries):
        if number != self.view[0] or self.view[2] != self.name:
            return
        if self.log_of != number and at == 0:
            self.persist("entries", number=number, at=0, entries=entries)
        elif self.log_of == number and at <= len(self.log) < at + len(entries):
            self.persist("entries", number=number, at=len(self.log), entries=entries[len(self.log) - at :])
        if self.log_of == number:
            self.send(src, "copied", number=number, count=len(self.log))

    def on_copied(self, src, number, count):
        if number == self.view[0] and self.view[1] == self.name:
            self.copied = max(self.copied or 0, count)
            self.apply(self.copied)

    def apply(self, count):
        while self.applied < count:
            request, operation = self.log[self.applied]
            self.applied += 1
            if tuple(request) not in self.results:
                self.results[tuple(request)] = self.machine.apply(operation)
            self.reply(request, self.results[tuple(request)])


class Good(System):
    name, summary = "standby", "a primary and a standby with slow failover"
    roles = {"server": Role(Server, 2, fixed=True), "monitor": Role(Monitor, 1, fixed=True)}
    recovery = 12


class Empty(Server):
    """A standby that is promoted begins with an empty log, so every failover loses all data."""

    def wrote_view(self, view):
        if view[1] == self.name and self.view[2] == self.name:
            self.log = []
        super().wrote_view(view)


class Bad(Good):
    roles = {**Good.roles, "server": Role(Empty, 2, fixed=True)}
