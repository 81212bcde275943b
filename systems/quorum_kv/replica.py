"""A multi-writer atomic register for each key, over majority quorums (Attiya, Bar-Noy & Dolev 1995).

Each operation has two rounds. In each, a replica asks all replicas and continues once a majority has
answered:

    1  query the newest value and its version    any majority has seen every completed write
    2  store a value under a version             so that every later operation sees it

A write stores a version higher than all that it found; a read writes back what it found. Versions are
numbers, with the write's unique name as a tie-breaker (Lynch & Shvartsman 1997).
"""

from typing import NamedTuple

from .. import Json, Node, Request, is_majority

MAX_PAUSE_SECONDS = 1.0
"""The backoff ends here, so that a round goes on soon after the network has healed."""


class Round(NamedTuple):
    """A broadcast on behalf of a client's request, and the answers so far."""

    request: Request
    value: Json
    """The value that the client wants to write."""
    question: str
    fields: dict[str, Json]
    answers: dict[str, Json]


class Replica(Node):
    """Stores the newest value of each key, and reads and writes for clients at all replicas."""

    def setup(self) -> None:
        self.stored: dict[str, list[Json]] = {}  # the version of each key's value, and that value
        self.rounds: dict[str, Round] = {}

    # Round 1: what is the newest value?

    def serve_read(self, request: Request, key: str) -> None:
        """Begin a read by asking all replicas for their newest value of the key."""
        self.ask_all("query", request, None, key=key)

    def serve_write(self, request: Request, key: str, value: Json) -> None:
        """Begin a write by asking all replicas for the key's newest version, so as to choose a higher one."""
        self.ask_all("query", request, value, key=key)

    def on_query(self, src: str, name: str, key: str) -> None:
        self.send(src, "found", name=name, newest=self.stored.get(key, [[0, ""], None]))

    def on_found(self, src: str, name: str, newest: list[Json]) -> None:
        """Collect a replica's newest value. Once a majority has answered, begin to store a value.

        A write stores its own value under a higher version, and a read stores the newest value that it found.
        """
        done = self.answered(src, name, newest)
        if done:
            version, value = max(done.answers.values())
            if min(done.answers.values())[0] < version:
                self.note("differed", key=done.fields["key"])
            if done.request.type == "write":
                version = self.next_version(version, name)
                value = done.value
                self.ask_all("store", done.request, value, **done.fields, version=version, value=value)
            else:
                self.write_back(done.request, done.fields["key"], version, value)

    def next_version(self, highest: list[Json], name: str) -> list[Json]:
        """Return a version above all that were found, which no other write has."""
        return [highest[0] + 1, name]

    # Round 2: let a majority store it.

    def write_back(self, request: Request, key: str, version: list[Json], value: Json) -> None:
        """Store what was read before it is returned, or a later read could still find an older value."""
        self.ask_all("store", request, None, key=key, version=version, value=value)

    def on_store(self, src: str, name: str, key: str, version: list[Json], value: Json) -> None:
        """Store a value if its version is higher than the stored one, and acknowledge it in any case."""
        if version > self.stored.get(key, [[0, ""]])[0]:
            self.persist("stored", key=key, version=version, value=value)
        self.send(src, "stored", name=name)

    def wrote_stored(self, key: str, version: list[Json], value: Json) -> None:
        self.stored[key] = [version, value]
        self.note("stored", key=key, version=version)

    def on_stored(self, src: str, name: str) -> None:
        """Answer the client when a majority has stored the value."""
        done = self.answered(src, name, None)
        if done:
            self.answer(done.request, value=done.fields["value"])

    # Rounds ("communicate" in the paper).

    def ask_all(self, question: str, request: Request, value: Json, /, **fields: Json) -> None:
        """Send a "query" or a "store" to all replicas for a client's request, until enough have answered."""
        name = self.new_id()
        self.rounds[name] = Round(request, value, question, fields, {})
        self.when_ask(name, self.settings["retry"])

    def when_ask(self, name: str, pause: float) -> None:
        """Ask the replicas that have not answered, with exponential backoff."""
        if name in self.rounds:
            _, _, question, fields, answers = self.rounds[name]
            silent = [each.name for each in self.members if each.name not in answers]
            self.send(silent, question, name=name, **fields)
            self.timer("ask", name, min(2 * pause, MAX_PAUSE_SECONDS), delay=pause)

    def answered(self, src: str, name: str, answer: Json) -> Round | None:
        """Record a replica's answer to a broadcast. Return its `Round` if a quorum has now answered."""
        if name in self.rounds:
            self.rounds[name].answers[src] = answer
            if self.enough(self.rounds[name]):
                return self.rounds.pop(name)
        return None

    def enough(self, asked: Round) -> bool:
        """Return whether a majority has answered a broadcast.

        Any two majorities share a replica, so an operation sees every one that completed before it.
        """
        return is_majority(asked.answers, self.members)
