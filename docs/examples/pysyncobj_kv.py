"""A key-value store on the unmodified PySyncObj library. docs/bugs/pysyncobj.md has the bug that it finds."""

import pickle

from pysyncobj import SyncObj, SyncObjConf, node, replicated, transport

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Library, Role, System

CONF = {"raftMinTimeout": 0.2, "raftMaxTimeout": 0.5, "appendEntriesPeriod": 0.05, "autoTick": False}


class Store(SyncObj):
    @replicated
    def apply(self, operation):
        return self.machine.apply(operation)


class Server(Library):
    clock_step = 0.005
    connection_timeout = 1.0

    def started(self):
        # PySyncObj iterates over sets of nodes. Numbers hash alike in every process; names don't.
        self.nodes = {each.name: node.Node(number) for number, each in enumerate(self.members)}
        self.wire = transport.Transport(None, None, None)
        self.wire.send = self.send_to
        conf = SyncObjConf(**CONF, useFork=False, logCompactionMinEntries=self.settings["entries"])
        self.store = Store(self.nodes[self.name], self.nodes.values(), conf, transport=self.wire)
        self.store.machine = KeyValueMachine()
        self.when_tick()

    def when_tick(self):
        self.store.doTick()
        self.timer("tick", delay=0.05)

    def send_to(self, peer, message):
        shown = {name: value for name, value in message.items() if isinstance(value, int | None)}
        return self.transmit(self.members[peer.id].name, pickle.dumps(message), message["type"], **shown)

    def received(self, peer, data):
        self.wire._onMessageReceived(self.nodes[peer], pickle.loads(data))
        self.store.doTick()

    def connected(self, peer):
        self.wire._onNodeConnected(self.nodes[peer])

    def disconnected(self, peer):
        self.wire._onNodeDisconnected(self.nodes[peer])

    def serve_any(self, request, operation):
        self.store.apply(operation, callback=lambda result, error: error or self.reply(request, result))


class PySyncObj(System):
    name, summary = "pysyncobj", "a key-value store on PySyncObj's Raft"
    roles = {"server": Role(Server, 3, least=3)}
    client = KeyValueRequests(unrepeatable=("write", "cas", "put", "append", "delete"))
    settings = {"entries": 2}
    tolerates = ("partition", "pause", "slow", "lossy")
