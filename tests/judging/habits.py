"""Correct systems whose habits resemble an outage. Each claims a `recovery` that it keeps."""

from dataclasses import replace

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Leader, Node, Role, System
from splitbrain.systems.client import SessionClient
from splitbrain.systems.raft import RaftSystem

REFUSED = 12  # a definite error, which clients do not retry


class Restarting(Node):
    """Knows whether it has been restarted, and when."""

    def setup(self):
        self.boots = 0

    def started(self):
        self.since = self.now
        self.was_restarted = self.boots > 0
        self.persist("boot")

    def wrote_boot(self):
        self.boots += 1

    def is_just_back(self, seconds):
        return self.was_restarted and self.now - self.since < seconds


class Store(Restarting):
    """Logs each request, and then answers it."""

    def setup(self):
        super().setup()
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Sound(System):
    name = "sound"
    summary = "one durable node"
    roles = {"store": Role(Store, fixed=True)}
    workloads = ("register",)
    tolerates = ("kill",)
    recovery = 3.0


class BatchingStore(Store):
    def started(self):
        super().started()
        self.waiting = []
        self.when_commit()

    def serve_any(self, request, operation):
        self.waiting.append((request, operation))

    def when_commit(self):
        for request, operation in self.waiting:
            super().serve_any(request, operation)
        self.waiting = []
        self.timer("commit", delay=0.8)


class Batches(Sound):
    """Commits what has arrived every 0.8 s, which is within the usual timeout."""

    roles = {"store": Role(BatchingStore, fixed=True)}


class ColdStore(Store):
    reads = 0

    def serve_any(self, request, operation):
        self.reads += operation["type"] == "read"
        if self.was_restarted and operation["type"] == "read" and self.reads % 3 == 0:
            self.timer("fetched", *request, operation["key"], delay=2.5)
        else:
            super().serve_any(request, operation)

    def when_fetched(self, client, number, kind, key):
        super().serve_any((client, number, kind), {"type": "read", "key": key})


class SlowAfterRestart(Sound):
    """After a restart every third read misses the cache, and takes longer than the usual timeout."""

    roles = {"store": Role(ColdStore, fixed=True)}


class LeasingStore(Store):
    def serve_any(self, request, operation):
        if operation["type"] != "read" and self.is_just_back(2.0):
            self.refuse(request, REFUSED, "the old lease has not run out")
        else:
            super().serve_any(request, operation)


class HoldsALease(Sound):
    """After a restart it changes nothing until the lease of its former self has run out."""

    roles = {"store": Role(LeasingStore, fixed=True)}


class StartingStore(Store):
    def serve_any(self, request, operation):
        if not self.is_just_back(0.3):
            super().serve_any(request, operation)


class LosesRequests(Sound):
    """Drops what arrives just after a restart. Its clients wait for long, and never ask twice."""

    roles = {"store": Role(StartingStore, fixed=True)}
    settings = {"attempt_timeout": 60.0}
    recovery = 2.0
    defaults = {"operation_timeout": 3.0}


class Database(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def on_hello(self, src):
        self.send(src, "welcome")

    def on_operation(self, src, number, operation):
        self.persist("passed", gateway=src, number=number, operation=operation)

    def wrote_passed(self, gateway, number, operation):
        self.send(gateway, "answer", number=number, answer=self.machine.apply(operation))


class Gateway(Restarting):
    def setup(self):
        super().setup()
        self.requests = {}

    def is_ready(self):
        return True

    def serve_any(self, request, operation):
        if not self.is_ready():
            self.refuse(request, REFUSED, "not ready")
            return
        number = self.random.getrandbits(48)
        self.requests[number] = request
        self.send("database", "operation", number=number, operation=operation)

    def on_answer(self, src, number, answer):
        if number in self.requests:
            self.reply(self.requests.pop(number), answer)


class WarmingGateway(Gateway):
    def is_ready(self):
        return self.name != "gateway2" or not self.is_just_back(4.0)


class SlowToReturn(Sound):
    """One of three gateways needs twice the system's `recovery` to come back. The others serve meanwhile."""

    roles = {"gateway": Role(WarmingGateway, 3, fixed=True), "database": Role(Database, fixed=True)}
    client = KeyValueRequests("read", "write", unrepeatable=("write",))
    workloads = ("read-write",)
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.members.all


class BackingOffGateway(Gateway):
    def started(self):
        super().started()
        self.is_connected = False
        self.pause = 0.1
        self.when_hello()

    def is_ready(self):
        return self.is_connected

    def when_hello(self):
        self.send("database", "hello")
        self.timer("silence", delay=0.3)

    def on_welcome(self, src):
        self.is_connected = True
        self.pause = 0.1
        self.timer("silence", delay=0.6)
        self.timer("hello", delay=0.1)

    def when_silence(self):
        self.is_connected = False
        self.timer("hello", delay=self.pause)
        self.pause = min(2 * self.pause, 1.6)


class BacksOff(SlowToReturn):
    """Gateways that have lost the database try again after pauses that double, up to 1.6 s."""

    roles = {"gateway": Role(BackingOffGateway, 3, fixed=True), "database": Role(Database, fixed=True)}
    recovery = 3.0


class Mirror(Node):
    def on_ping(self, src, request, operation, mark):
        self.send(src, "pong", request=request, operation=operation, mark=mark)


class ChattyStore(Store):
    def started(self):
        super().started()
        self.note("elected")

    def serve_any(self, request, operation):
        self.on_pong("mirror", request=request, operation=operation, mark=6)

    def on_pong(self, src, request, operation, mark):
        if mark:  # so many round trips are left
            self.send(src, "ping", request=request, operation=operation, mark=mark - 1)
        else:
            super().serve_any(tuple(request), operation)


class TalksALot(Sound):
    """Its leader asks a mirror six times for a request. Over a slow link, that outlasts the timeout."""

    roles = {"store": Role(ChattyStore, fixed=True), "mirror": Role(Mirror, fixed=True)}
    leaders = {"leader": Leader("elected")}
    tolerates = ("slow",)

    @staticmethod
    def serves(up):
        return up.store.all


class StickyRequests(KeyValueRequests):
    def __call__(self, name, nodes, preferred, settings):
        return SessionClient(name, [preferred], preferred, settings, self)


class KeepsClientsAtOneNode(RaftSystem):
    """Raft whose clients stay with their node, and ask it again until their time is up."""

    name = "sticky"
    roles = {"server": replace(RaftSystem.roles["server"], count=3)}
    client = StickyRequests()
    workloads = ("register",)
    bugs = ()


HABITS = [
    habit.__name__
    for habit in (
        Batches,
        SlowAfterRestart,
        SlowToReturn,
        KeepsClientsAtOneNode,
        BacksOff,
        HoldsALease,
        LosesRequests,
    )
]


# Broken twins of some habits.


class DeafStore(Store):
    def serve_any(self, request, operation):
        if not self.is_just_back(self.settings["deaf"]):
            super().serve_any(request, operation)


class ImpatientStore(ChattyStore):
    def serve_any(self, request, operation):
        self.send("mirror", "ping", request=request, operation=operation, mark=self.now)

    def on_pong(self, src, request, operation, mark):
        if self.now - mark < 0.1:
            super().on_pong(src, request, operation, mark=0)


class NeedsAFastLink(TalksALot):
    """Its leader answers nothing for as long as its link is slow."""

    roles = {**TalksALot.roles, "store": Role(ImpatientStore, fixed=True)}


class StaysDeaf(LosesRequests):
    """Drops requests for longer than it claims."""

    roles = {"store": Role(DeafStore, fixed=True)}
    settings = {**LosesRequests.settings, "deaf": 2.5}
