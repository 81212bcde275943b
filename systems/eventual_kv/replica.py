"""Last-writer-wins replication: each replica serves alone, and replicas exchange missed writes.

A write is stamped by the clock of the replica that accepts it, and of two values for a key the higher stamp
wins. A replica's version vector has the newest stamp that it has seen from each writer, which implies all
earlier ones. Replicas use these vectors to find what to send each other (anti-entropy, as in Bayou; Petersen
et al. 1997), and sessions to check that a replica is new enough for them (Terry et al. 1994).
"""

from typing import TypeAlias

from .. import Json, Node, Request

Vector: TypeAlias = dict[str, Json]
"""A version vector: for each replica, the timestamp of its newest write that has been seen."""

Cell: TypeAlias = list[Json]
"""A value with its stamp and its writer, [stamp, writer, value]; the value of a deleted key is null."""


def covers(seen: Vector, other: Vector) -> bool:
    """Return whether the vector `seen` is at least `other` for every writer."""
    # A client may send anything in place of a stamp.
    return all(type(stamp) is int and seen.get(writer, 0) >= stamp for writer, stamp in other.items())


class Replica(Node):
    """Holds the newest value of each key that it knows of."""

    def setup(self) -> None:
        self.cells: dict[str, Cell] = {}
        self.seen: Vector = {}
        self.peers_seen: dict[str, Vector] = {}  # each peer's vector, as of its last news
        self.waiting: list[tuple[Request, str, Vector, Json]] = []

    def started(self) -> None:
        self.timer("exchange", delay=self.settings["interval"])

    # Sessions (Terry et al. 1994).

    def serve_read(self, request: Request, key: str, session: Vector) -> None:
        self.access(request, key, session, None)

    def serve_write(self, request: Request, key: str, value: Json, session: Vector) -> None:
        self.access(request, key, session, value)

    def serve_delete(self, request: Request, key: str, session: Vector) -> None:
        self.access(request, key, session, None)

    def access(self, request: Request, key: str, session: Vector, value: Json) -> None:
        """Serve a read or a write, or queue it until this replica has seen all that the client has seen.

        `session` is the client's version vector. The answer carries this replica's vector.
        """
        if not self.new_enough(session):
            self.waiting.append((request, key, session, value))
        elif request[2] == "read":
            self.answer(request, value=self.cells.get(key, [0, "", None])[2], session=self.seen)
        else:
            stamp = self.next_stamp()
            cell = [stamp, self.name, value]
            self.persist("news", cells={key: cell}, seen={self.name: stamp}, request=request)

    def new_enough(self, session: Vector) -> bool:
        """Return whether this replica has seen every write in a client session's version vector.

        Waiting for that gives all four session guarantees, such as read-your-writes, since a session's writes
        are then ordered after all that it has seen.
        """
        return covers(self.seen, session)

    def end_step(self) -> None:
        """Serve the waiting sessions that this replica has caught up with."""
        if any(self.new_enough(session) for _, _, session, _ in self.waiting):
            waiting, self.waiting = self.waiting, []
            for each in waiting:
                self.access(*each)

    # Last writer wins.

    def next_stamp(self) -> int:
        """Return the timestamp for a new write: the wall clock, but later than every write seen so far."""
        return max(self.clock.wall, 1 + max(self.seen.values(), default=0))

    def wrote_news(self, cells: dict[str, Cell], seen: Vector, request: Request | None) -> None:
        """Apply logged writes, keeping the newest value of each key, and advance the version vector.

        Writes that the vector already covers are skipped, since they may have been replaced or deleted.
        """
        for key, cell in cells.items():
            if cell[0] > self.seen.get(cell[1], 0) and cell[:2] > self.cells.get(key, [0, ""])[:2]:
                self.cells[key] = cell
        self.seen = {**self.seen, **{each: max(seen[each], self.seen.get(each, 0)) for each in seen}}
        if request:
            self.answer(request, session=self.seen)

    # Anti-entropy (Petersen et al. 1997; DeCandia et al. 2007, section 4.7).

    def when_exchange(self) -> None:
        """Ask a random peer for missed writes, whether or not it seems alive."""
        self.forget_deleted()
        self.send(self.random.choice(self.peers), "exchange", seen=self.seen)
        self.timer("exchange", delay=self.settings["interval"])

    def on_exchange(self, src: str, seen: Vector) -> None:
        self.send(src, "news", cells=self.missed(seen), seen=self.seen)

    def missed(self, seen: Vector) -> dict[str, Cell]:
        """Return the writes, by key, that a replica with the version vector `seen` doesn't have yet."""
        return {key: cell for key, cell in self.cells.items() if cell[0] > seen.get(cell[1], 0)}

    def on_news(self, src: str, cells: dict[str, Cell], seen: Vector) -> None:
        if not covers(self.seen, seen):
            self.persist("news", cells=cells, seen=seen, request=None)
            self.note("caught-up", src=src, keys=len(cells))
        self.peers_seen[src] = seen

    # Deletes.

    def forget_deleted(self) -> None:
        """Drop deleted keys that no replica can bring back."""
        for key in [key for key, cell in self.cells.items() if cell[2] is None and self.forgettable(cell)]:
            del self.cells[key]
            self.note("forgot", key=key)

    def forgettable(self, deleted: Cell) -> bool:
        """Return whether every peer has seen a delete, and has sent all that it wrote before."""
        stamp, writer, _ = deleted
        return all(self.peers_seen.get(each, {}).get(writer, 0) >= stamp for each in self.peers)
