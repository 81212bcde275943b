"""Stateless routers in front of hashed shards, which recognise a repeated request by its session.

The twin's shards keep their sessions only in memory.
"""

import zlib

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System

TRIES = 10


class Router(Node):
    def setup(self):
        self.open = {}

    def serve_any(self, request, operation):
        self.open[request.client] = (request, operation)
        self.when_forward(request.client, request.msg_id, TRIES)

    def when_forward(self, client, number, tries):
        request, operation = self.open.get(client, (None, None))
        if request is None or request.msg_id != number or tries == 0:
            return
        shards = self.of_role("shard")
        shard = shards[zlib.crc32(str(operation["key"]).encode()) % len(shards)]
        self.send(shard, "execute", client=client, number=number, operation=operation)
        self.timer("forward", client, number, tries - 1, delay=0.15)

    def on_result(self, src, client, number, result):
        request, _ = self.open.get(client, (None, None))
        if request is not None and request.msg_id == number:
            del self.open[client]
            self.reply(request, result)


class Shard(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.sessions = {}

    def on_execute(self, src, client, number, operation):
        if self.machine.is_read(operation):
            self.send(src, "result", client=client, number=number, result=self.machine.apply(operation))
            return
        if client not in self.sessions or self.sessions[client][0] < number:
            self.persist("change", client=client, number=number, operation=operation)
        newest, result = self.sessions[client]
        if newest == number:
            self.send(src, "result", client=client, number=number, result=result)

    def wrote_change(self, client, number, operation):
        self.sessions[client] = (number, self.machine.apply(operation))


class ForgetfulShard(Shard):
    def started(self):
        self.sessions = {}


class Good(System):
    name = "routed-shards"
    summary = "routers in front of hashed shards"
    roles = {"router": Role(Router, 2), "shard": Role(Shard, 3, least=2)}
    client = KeyValueRequests()
    workloads = ("kv", "register")
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate", "reorder")
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.router.any and up.shard.all


class Bad(Good):
    name = "routed-shards-bad"
    roles = {"router": Role(Router, 2), "shard": Role(ForgetfulShard, 3, least=2)}
