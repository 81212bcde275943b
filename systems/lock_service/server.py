"""A lock server: Raft replicates the locks, and its leader is the master (Burrows 2006, 2.2)."""

from .. import Json, Node, Request
from ..contract import SECOND
from ..raft.node import RaftNode
from .locks import Locks


class LockServer(RaftNode):
    """One of the replicas. Workers may use the locks, and nobody else."""

    machine = Locks
    serve_any = Node.serve_any  # refuses

    def on_ask(self, src: str, session: str, number: int, wish: str, lock: str) -> None:
        """Replicate what a session wants, and when. All servers are asked, and the master listens."""
        if wish == "acquire" and not self.has_access(src, lock):
            self.send(src, "denied", lock=lock, after=None)
        elif self.leadership is not None:
            now, lease = self.clock.steady, int(self.settings["lease"] * SECOND)
            times = {"term": self.term, "now": now, "until": now + lease}
            command: dict[str, Json] = {"type": wish, "session": session, "lock": lock, **times}
            self.replicate(self.leadership, Request(session, number, wish), command)

    def has_access(self, worker: str, lock: str) -> bool:
        """Give a lock that has an access list to nobody who isn't on it (2.3)."""
        return worker in self.settings["access"].get(lock, [worker])

    def answer_from_session(self, request: Request) -> None:
        """Tell a session the answer to its newest question. It begins with the name of its worker."""
        session, (number, answer) = request.client, self.sessions[request.client]
        worker = session.partition(".")[0]
        self.send(worker, "told", session=session, number=number, answer=answer, after=None)
