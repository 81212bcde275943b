"""A worker changes files for its clients, each only while it holds the file's lock (Burrows 2006, 2.4, 2.8).

It works on one file at a time, in these stages, and retries unanswered requests:

    acquire    the lock, which comes with a token
    fetch      the file
    store      the file, after applying the queued operations
    release    the lock; then the clients are answered

The file records which operations were applied, because clients may retry at other workers.
"""

from .. import Json, KeyValueMachine, Node, Request
from ..contract import SECOND
from ..errors import PRECONDITION_FAILED
from ..key_value import canonical


class Worker(Node):
    """A client of the lock service, with clients of its own."""

    def setup(self) -> None:
        self.jobs: dict[str, dict[Request, dict[str, Json]]] = {}  # by file
        self.answers: dict[str, list[Json]] = {}  # the last one to each client, as the file has them
        self.number = self.token = 0
        self.begin_anew()

    def started(self) -> None:
        """Open a session with a unique name."""
        self.session = self.new_id()
        self.lease = 0
        self.when_keep_alive()

    def when_keep_alive(self) -> None:
        """Renew the lease, long before it expires (2.8)."""
        self.ask("keep_alive" if self.lease else "open")
        self.timer("keep_alive", delay=self.settings["lease"] / 6)

    def ask(self, wish: str, lock: str = "") -> None:
        """Send a request, such as "acquire" or "release", to all lock servers.

        The request's number is the time of sending, from which the worker counts its lease.
        """
        self.number = max(self.number + 1, self.clock.steady)
        servers = self.of_role("server")
        session = self.session
        self.send(servers, "ask", session=session, number=self.number, wish=wish, lock=lock)

    def on_told(self, src: str, session: str, number: int, answer: dict[str, Json]) -> None:
        """Handle an answer of the lock service, unless it is stale."""
        if session != self.session:
            return
        if answer.get("code") == PRECONDITION_FAILED and self.lease:
            self.end_session()
        elif answer["type"] in ("open_ok", "keep_alive_ok"):
            self.lease = max(self.lease, number + self.local_lease())
            if answer["type"] == "open_ok":
                self.when_overdue()
        elif answer["type"] == f"{self.stage}_ok" and number > self.began:
            if self.stage == "release":
                self.finish()
            else:
                self.token = answer["token"]
                self.go_on("fetch")

    def on_denied(self, src: str, lock: str) -> None:
        """Handle the refusal of access to a lock by redirecting its waiting clients to another worker.

        This worker will never get that lock (Burrows 2006, 2.3).
        """
        current = lock == next(iter(self.jobs), None)
        for request in self.jobs.pop(lock, ()):
            self.redirect(request)
        if current:
            self.begin_anew()

    def end_session(self) -> None:
        """Open another session. The lock is lost with the old one."""
        self.started()
        self.begin_anew()

    def local_lease(self) -> int:
        """Return how long a lease certainly lasts despite clock drift (2.8)."""
        bound = self.settings["clock_bound"]
        return int(self.settings["lease"] * SECOND * (1 - bound) / (1 + bound))

    def holds_lease(self) -> bool:
        """Return whether the session's lease is still valid by this worker's clock.

        This is checked before each action, since a wait may have taken too long (Burrows 2006, 2.8).
        """
        return self.clock.steady < self.lease

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Queue an operation for its file, which has the name of the key."""
        idle = not self.jobs
        file = canonical(operation.get("key")).removeprefix('"')
        self.jobs.setdefault(file, {})[request] = operation
        if idle:
            self.begin_anew()

    def begin_anew(self) -> None:
        """Return to the acquire stage, and ignore answers to earlier requests."""
        self.began = self.number
        self.go_on("acquire")

    def go_on(self, stage: str, **fields: Json) -> None:
        """Send the request for a `stage` (acquire, fetch, store or release) of the longest-waiting file.

        Without a valid lease, only a release is sent. Even acquiring needs a lease: a session that is not
        known to be open may expire and reopen without its lock.
        """
        self.stage = stage
        self.fields = fields
        if not self.jobs:
            return
        self.timer("overdue", delay=self.settings["retry"])
        file = next(iter(self.jobs))
        if stage != "release" and not self.holds_lease():
            return
        if stage in ("acquire", "release"):
            self.ask(stage, file)
        else:
            self.note("holds", lock=file, token=self.token)
            self.send(self.of_role("resource"), stage, file=file, token=self.token, **fields)

    def when_overdue(self) -> None:
        """Ask again for what was not answered."""
        self.go_on(self.stage, **self.fields)

    def on_fetched(self, src: str, file: str, token: int, content: dict[str, Json]) -> None:
        """Apply the file's queued operations, each at most once."""
        if (self.stage, self.token) != ("fetch", token):
            return
        machine = KeyValueMachine()
        self.answers = dict(content.get("answers", {}))
        machine.restore(content.get("values", {}))
        for (client, msg_id, _), operation in self.jobs[file].items():
            if client not in self.answers or self.answers[client][0] < msg_id:
                self.answers[client] = [msg_id, machine.apply(operation)]
        self.go_on("store", content={"values": machine.snapshot(), "answers": self.answers})

    def on_stored(self, src: str, token: int) -> None:
        if (self.stage, self.token) == ("store", token):
            self.go_on("release")

    def finish(self) -> None:
        """Answer the clients whose operations are now stored in the file, and go on to the next file.

        Operations that arrived too late stay queued until the file's lock is acquired again.
        """
        file = next(iter(self.jobs))
        for request, operation in self.jobs.pop(file).items():
            msg_id, answer = self.answers.get(request.client, (None, {}))
            if msg_id is not None and msg_id >= request.msg_id:
                self.reply(request, answer)
            else:
                self.jobs.setdefault(file, {})[request] = operation
        self.begin_anew()
