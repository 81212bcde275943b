"""A lock server: Raft replicates the locks, and its leader is the master (Burrows 2006, 2.2)."""

from .. import Json, Node, Request
from ..contract import SECOND
from ..raft.node import RaftNode
from .locks import Locks


class LockServer(RaftNode):
    """One replica of the lock service. Only workers may use the locks."""

    machine = Locks
    serve_any = Node.serve_any  # refuses

    def on_ask(self, src: str, session: str, number: int, wish: str, lock: str) -> None:
        """Handle a worker's request about its session or a lock, which is sent to all lock servers.

        Only the Raft leader replicates it, with the current time. Any server denies an `acquire` by a worker
        that has no access to the lock.
        """
        if wish == "acquire" and not self.has_access(src, lock):
            self.send(src, "denied", lock=lock, after=None)
        elif self.leadership is not None:
            now = self.clock.steady
            lease = int(self.settings["lease"] * SECOND)
            times = {"term": self.term, "now": now, "until": now + lease}
            command: dict[str, Json] = {"type": wish, "session": session, "lock": lock, **times}
            self.replicate(self.leadership, Request(session, number, wish), command)

    def has_access(self, worker: str, lock: str) -> bool:
        """Return whether a worker is on the lock's access list, if the lock has one (2.3)."""
        return worker in self.settings["access"].get(lock, [worker])

    def answer_from_session(self, request: Request) -> None:
        """Send a session its newest answer. A session's name begins with its worker's."""
        session = request.client
        (number, answer) = self.sessions[request.client]
        worker = session.partition(".")[0]
        self.send(worker, "told", session=session, number=number, answer=answer, after=None)
