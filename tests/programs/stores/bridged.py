"""A cut between two of three nodes leaves two majorities. The one node that is in both is a standby."""

from dataclasses import replace

from splitbrain.systems import KeyValueRequests
from splitbrain.systems.client import SessionClient
from splitbrain.systems.raft.system import RaftSystem

SERVER = RaftSystem.roles["server"]


class StickyRequests(KeyValueRequests):
    def __call__(self, name, nodes, preferred, settings):
        return SessionClient(name, [preferred], preferred, settings, self)


class Good(RaftSystem):
    """Raft whose clients stay with their node, so that only those of the leader are served."""

    name = "bridged"
    roles = {"server": replace(SERVER, count=3)}
    client = StickyRequests()
    workloads = ("register",)
    bugs = ()


class Anxious(SERVER.node):
    def setup(self):
        super().setup()
        self.last_heard = {}

    def before_message(self, src, body):
        super().before_message(src, body)
        self.last_heard[src] = self.now

    def receive_request(self, client, body):
        peers = set(self.of_role("server")) - {self.name}
        if all(self.now - self.last_heard.get(peer, 0) < 1 for peer in peers):
            super().receive_request(client, body)


class Bad(Good):
    """A leader that misses one follower takes no more requests."""

    roles = {"server": replace(SERVER, node=Anxious, count=3)}
